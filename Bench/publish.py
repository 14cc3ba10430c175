#!/usr/bin/env python3
"""Generates the results in Docs/performance.md, their chart and the figures in the README from one benchmark run."""
import argparse
import re
import sys
from pathlib import Path

from chart import chart
from headlines import ENTRIES, find, headlines, ours, peer, ratio
from records import CONTROL, CONTROL_VERDICTS, PUBLISHED, ROOT, RUNS, BenchError, Row, Run
from records import control_problem, load, reports, rows_by_name, save, single_origin

PAGE, CHART, README = "Docs/performance.md", "Docs/pictures/performance.svg", "README.md"
BEGIN, END = "<!-- begin: make bench-publish -->\n", "<!-- end: make bench-publish -->\n"
UNPUBLISHED = "No benchmark run is published for this version. `make bench` measures Apus on your host."


def table(header: list[str], rows: list[list[str]]) -> str:
    return "\n".join("| " + " | ".join(cell.replace("|", r"\|") for cell in row) + " |" for row in [header, ["---"] * len(header), *rows])


def cells(title: str, row: Row) -> list[str]:
    outcome = "**missed**" if row.get("outcome") == "missed" else row.get("outcome")
    return [
        title + (f", {row['remark']}" if "remark" in row else ""),
        ours(row),
        peer(row),
        ratio(row),
        row.get("verdict", ""),
        f"{row['goal']}: {outcome}" if "goal" in row else "",
        str(row["runs"]) + (f" (+{row['rejected']} rejected)" if row["rejected"] else ""),
    ]


def results(lines: list[list[str]]) -> str:
    return table(["Measurement", "Apus", "Peer", "Ratio (95% interval)", "Verdict", "Goal", "Samples"], lines)


def score(rows: dict[str, Row]) -> str:
    outcomes: list[str | None] = [rows[entry.name].get("outcome") for entry in ENTRIES if entry.name in rows]
    met, missed, undecided = (outcomes.count(outcome) for outcome in ("met", "missed", "undecided"))
    return f"Of {met + missed + undecided} goals, {met} are met, {missed} are missed, and {undecided} are undecided."


def caveats(run: Run) -> list[str]:
    groups = {
        "These benchmarks failed": [name for name, record in run.items() if record and not record["report"]],
        "These benchmarks were not run": [name for name, record in run.items() if not record],
        "These benchmarks ran more than once, and only the last result counts":
            [name for name, record in run.items() if record and record["attempts"] > 1],
    }
    return [f"{title}: `{'`, `'.join(names)}`." for title, names in groups.items() if names]


def page_paragraphs(run: Run, rows: dict[str, Row], source: str) -> list[str]:
    main = [
        cells(entry.title, rows[entry.name]) if entry.name in rows else [entry.title, "not measured", "", "", "", "", ""]
        for entry in ENTRIES if entry.name in rows or not entry.is_optional
    ]
    shown = {entry.name for entry in ENTRIES} | set(CONTROL_VERDICTS)
    others = [cells(f"`{name}`", row) for name, row in rows.items() if name not in shown]
    same, delayed = (f"{rows[name]['verdict']}, with a ratio of {ratio(rows[name])}" for name in CONTROL_VERDICTS)
    minutes = sum(record["seconds"] for record in run.values() if record) / 60
    return [
        results(main),
        f"{source} The run took {minutes:.0f} minutes. {score(rows)}",
        f"**Controls.** libvirt compared with itself is {same}. With a planted delay of 15%, it is {delayed}.",
        *caveats(run),
        "![Bar chart of where Apus is better and worse than its peers. The table above has the values.](pictures/performance.svg)",
        *([f"<details><summary>Other values of this run</summary>\n\n{results(others)}\n\n</details>"] if others else []),
    ]


def readme_paragraphs(rows: dict[str, Row], source: str) -> list[str]:
    failover = find(rows, "failover-witness-held-first-machine")
    lines = [[title, ours(row), peer(row), ratio(row), row["verdict"]] for title, row in headlines(rows).items()]
    return [
        f"**Performance.** {source}",
        table(["Median", "Apus", "Peer", "Ratio (95% interval)", "Verdict"], lines),
        f"After one of two hosts loses power, its first VM runs again in {ours(failover)}, if the other host holds the witness disk. "
        f"Ceph and NFS [take longer](Docs/failures.md#node-failures). See [all measurements]({PAGE}).",
    ]


def with_section(path: Path, paragraphs: list[str]) -> str:
    """Returns the text of the file, with the paragraphs between its markers."""
    text = path.read_text("utf-8")
    if text.count(BEGIN) != 1 or text.count(END) != 1 or text.index(END) < text.index(BEGIN):
        raise BenchError(f"{path} must contain the lines {BEGIN.strip()} and {END.strip()} once, in this order.")
    return text.partition(BEGIN)[0] + "\n\n".join([BEGIN.strip(), *paragraphs, END]) + text.partition(END)[2]


def generate(root: Path, run: Run) -> dict[str, str]:
    """Returns the content of each generated file."""
    origin = single_origin(run)
    if origin["changes"]:
        raise BenchError("The run measured uncommitted changes. Commit them, and run: make bench")
    if problem := control_problem(run):
        raise BenchError(f"{problem} The measurements cannot be trusted. Repeat the controls with: make bench ONLY={CONTROL}")
    rows = rows_by_name(run)
    notes = "; ".join(sorted({note for report in reports(run).values() for note in report["notes"]}))
    # Stages with different versions of QEMU share the accelerator.
    notes = re.sub(r", (TCG|KVM); QEMU (?=[^;]*\1)", " and ", notes).replace("TCG", "emulated guests (TCG)")
    commit = origin["commit"][:8]
    source = f"These figures are from one run of commit {commit} on {origin['hardware']}, {notes}."
    return {
        PAGE: with_section(root / PAGE, page_paragraphs(run, rows, source)),
        README: with_section(root / README, readme_paragraphs(rows, source)),
        CHART: chart(headlines(rows), f"Commit {commit}, {notes}."),
    }


def newest_run(root: Path) -> Path:
    files = list((root / RUNS).glob("*.json"))
    if not files:
        raise BenchError(f"There is no run in {RUNS}. Run: make bench")
    return max(files, key=lambda file: file.stat().st_mtime)


def publish(root: Path, path: Path | None) -> None:
    path = path or newest_run(root)
    run = load(path)
    files = generate(root, run)
    save(run, root / PUBLISHED)
    for name, content in files.items():
        (root / name).write_text(content, "utf-8")
    print(*caveats(run), f"Published {path}. Commit these files: {PUBLISHED} {' '.join(files)}", sep="\n")


def check(root: Path) -> None:
    if (root / PUBLISHED).exists():
        files = generate(root, load(root / PUBLISHED))
    else:
        files = {name: with_section(root / name, [UNPUBLISHED]) for name in (PAGE, README)}
    for name, content in files.items():
        if not (root / name).exists() or (root / name).read_text("utf-8") != content:
            raise BenchError(f"{name} is out of date. Run: make bench-publish RESULTS={PUBLISHED}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("results", nargs="?", type=Path, help=f"the run to publish (default: the newest file in {RUNS})")
    mode.add_argument("--check", action="store_true", help=f"change nothing, and fail if a file does not match {PUBLISHED}")
    options = parser.parse_args()
    try:
        if options.check:
            check(ROOT)
        else:
            publish(ROOT, options.results)
    except (BenchError, OSError) as error:
        sys.exit(str(error))


if __name__ == "__main__":
    main()

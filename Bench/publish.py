#!/usr/bin/env python3
"""Generates the results in Docs/performance.md, their chart and the figures in the README from one benchmark run."""
import argparse
import sys
from pathlib import Path

from chart import chart
from headlines import OVERLAP_NOTE, find, headlines, number
from records import PUBLISHED, ROOT, RUNS, BenchError, Row, Run, Spread, load, reports, save, single_origin

PAGE, CHART, README = "Docs/performance.md", "Docs/pictures/performance.svg", "README.md"
BEGIN, END = "<!-- begin: make bench-publish -->\n", "<!-- end: make bench-publish -->\n"
HIGH_STEAL_PERCENT = 10


def table(header: list[str], rows: list[list[str]]) -> str:
    return "\n".join("| " + " | ".join(cell.replace("|", r"\|") for cell in row) + " |" for row in [header, ["---"] * len(header), *rows])


def measurement(spread: Spread, unit: str) -> str:
    low, high = number(spread["min"]), number(spread["max"])
    return f"{number(spread['median'])} {unit}" + ("" if low == high else f" ({low}–{high})")


def cells(row: Row) -> list[str]:
    # apus-bench reports a fixed goal as a peer named "limit", which is not a measurement.
    has_peer = row["peer"]["name"] != "limit"
    return [
        f"`{row['name']}`",
        str(row["runs"]),
        measurement(row["ours"], row["unit"]),
        f"{row['peer']['name']}: {measurement(row['peer'], row['unit'])}" if has_peer else "",
        number(row["ratio"]) if has_peer and "ratio" in row else "",
        row.get("goal", "").replace("<=", "≤").replace(">=", "≥"),
        {True: "yes", False: "**no**", None: ""}[row.get("met")],
    ]


def score(rows: list[Row]) -> str:
    goals = [row["met"] for row in rows if "met" in row]
    return f"Apus meets {sum(goals)} of the {len(goals)} performance goals that this run measured."


def caveats(run: Run) -> list[str]:
    groups = {
        "These benchmarks failed": [name for name, record in run.items() if record and not record["report"]],
        "These benchmarks were not run": [name for name, record in run.items() if not record],
        f"Steal time exceeded {HIGH_STEAL_PERCENT}% during these benchmarks":
            [name for name, report in reports(run).items() if report["stealPercent"] > HIGH_STEAL_PERCENT],
    }
    return [f"{title}: `{'`, `'.join(names)}`." for title, names in groups.items() if names]


def page_paragraphs(run: Run, rows: list[Row], source: str) -> list[str]:
    return [
        f"{source} {score(rows)}",
        "![Bar chart of where Apus is better and worse than libvirt. The table below has the values.](pictures/performance.svg)",
        *caveats(run),
        "Each value is a median, with the range in parentheses. The ratio is Apus divided by the peer. "
        "[Benchmarks](#benchmarks) defines the rows.",
        table(["Name", "Runs", "Apus", "Peer", "Ratio", "Goal", "Met"], [cells(row) for row in rows]),
    ]


def readme_paragraphs(rows: list[Row], source: str) -> list[str]:
    lost = find(rows, "live-idle-512M-lost")
    held, taken = (number(find(rows, f"failover-witness-{case}-first-machine")["ours"]["median"]) for case in ("held", "taken"))
    return [
        f"**Performance.** {source}",
        table(["Median", "Apus", "libvirt", "Apus is"], [[item.label, item.ours, item.peer, item.verdict] for item in headlines(rows)]),
        f"{OVERLAP_NOTE} "
        "In the site move, Apus sends only the changes since the last replication, and libvirt copies the whole disk. "
        f"In its worst migration of the idle VM, Apus lost {number(lost['ours']['max'])} datagrams, and libvirt lost "
        f"{number(lost['peer']['max'])}. After a host loses power, its first VM restarts in {held} s, or in {taken} s if that host "
        f"held the witness disk. {score(rows)} See [all measurements]({PAGE}).",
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
    rows = [row for report in reports(run).values() for row in report["rows"]]
    notes = "; ".join(sorted({note for report in reports(run).values() for note in report["notes"]}))
    notes = notes.replace("TCG", "emulated guests (TCG)")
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
    for name, content in generate(root, load(root / PUBLISHED)).items():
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

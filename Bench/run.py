#!/usr/bin/env python3
"""Runs the default benchmarks one at a time, and saves each result. Continues an earlier run of the same commit and host."""
import argparse
import hashlib
import json
import os
import platform
import re
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from records import CONTROL, PUBLISHED, ROOT, RUNS, BenchError, Origin, Record, Run, control_problem, load, reports, save

# The files that can affect a measurement, as Git pathspecs.
INPUTS = ["Package.swift", "Makefile", "Sources", "Lab", "Bench", "PowerShell", "OpenTofu", "Web",
          f":!{PUBLISHED}", f":!{RUNS}", ":!*.md"]


def digest(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()[:12]


def hardware() -> str:
    model = re.search(r"^model name\s*: (.*)", Path("/proc/cpuinfo").read_text(), re.MULTILINE)
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30
    return (f"{len(os.sched_getaffinity(0))} CPUs ({model[1] if model else platform.machine()}), {memory:.0f} GiB of memory, "
            f"{platform.freedesktop_os_release()['PRETTY_NAME']}, Linux {platform.release().split('-')[0]}")


def current_origin(root: Path) -> Origin:
    def git(*arguments: str) -> str:
        return subprocess.check_output(["git", *arguments], cwd=root, text=True, errors="replace", timeout=60).strip()

    untracked = git("ls-files", "-z", "--others", "--exclude-standard", "--", *INPUTS).split("\0")[:-1]
    changes = git("diff", "HEAD", "--", *INPUTS) + git("hash-object", "--", *untracked)
    machine_id = Path("/etc/machine-id")
    host = platform.node() + platform.release() + (machine_id.read_text() if machine_id.exists() else "")
    return Origin(commit=git("rev-parse", "HEAD"), changes=changes and digest(changes), host=digest(host), hardware=hardware())


def measure(program: Path, name: str, runs: int | None, origin: Origin, earlier: Record | None) -> Record:
    """Runs one benchmark in new labs, so that its result does not depend on the benchmarks before it."""
    start = time.monotonic()
    with tempfile.TemporaryDirectory() as directory:
        output = Path(directory, "report.json")
        process = subprocess.Popen([program, "--only", name, "--output", output, *(["--runs", str(runs)] if runs else [])])
        try:
            process.wait()
        finally:
            # After an interruption, apus-bench needs time to remove its labs.
            process.terminate()
            process.wait(timeout=300)
        report = json.loads(output.read_text("utf-8")) if process.returncode == 0 else None
    return Record(origin=origin, seconds=round(time.monotonic() - start), attempts=earlier["attempts"] + 1 if earlier else 1, report=report)


def is_done(run: Run, name: str) -> bool:
    return control_problem(run) is None if name == CONTROL else name in reports(run)


def run_benchmarks(root: Path, program: Path, origin: Origin, only: list[str], skip: list[str], runs: int | None) -> None:
    names, defaults = (subprocess.check_output([program, flag], text=True, timeout=60).split() for flag in ("--list", "--list-defaults"))
    for name in only + skip:
        if name not in names:
            raise BenchError(f'There is no benchmark "{name}". Available benchmarks: {", ".join(names)}.')
    path = root / RUNS / f"{origin['commit'][:8]}-{digest(json.dumps(origin))}.json"
    run: Run = load(path) if path.exists() else dict.fromkeys(defaults)
    pending = [name for name in only or defaults if name not in skip and (only or not is_done(run, name))]
    if origin["changes"]:
        print("Warning: the sources have uncommitted changes, so this run cannot be published.")
    for index, name in enumerate(pending, 1):
        print(f"[{index}/{len(pending)}] {name}", flush=True)
        run[name] = measure(program, name, runs, origin, run.get(name))
        if current_origin(root) != origin:
            raise BenchError(f"The checkout changed, so {name} was not saved. Return to {origin['commit'][:8]} to continue the run.")
        save(run, path)
        if name == CONTROL and (problem := control_problem(run)):
            print(f"{problem} The run cannot be published until the controls pass.", flush=True)
    print(f"{len(reports(run))} of {len(run)} benchmarks have results in {path}.")
    if failed := [name for name in pending if not is_done(run, name)]:
        raise BenchError(f"These benchmarks failed: {', '.join(failed)}. Run the command again to retry them.")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, help="the path of apus-bench")
    parser.add_argument("--commit", required=True, help="the full ID of the commit that the program was built from")
    parser.add_argument("--only", nargs="*", default=[], metavar="NAME", help="run these benchmarks, even if they have results")
    parser.add_argument("--skip", nargs="*", default=[], metavar="NAME", help="do not run these benchmarks")
    parser.add_argument("--runs", type=int, help="the number of pairs or runs, 1 to 100 (default: depends on the benchmark)")
    options = parser.parse_args()
    if options.runs is not None and not 1 <= options.runs <= 100:
        parser.error("--runs must be 1 to 100")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        if os.geteuid() != 0:
            raise BenchError("The labs need root. Use sudo.")
        origin = current_origin(ROOT)
        if origin["commit"] != options.commit:
            raise BenchError("The commit changed during the build. Run make bench again.")
        run_benchmarks(ROOT, options.program.absolute(), origin, options.only, options.skip, options.runs)
    except KeyboardInterrupt:
        sys.exit("The run was interrupted. Run make bench again to continue it.")
    except (BenchError, OSError, subprocess.SubprocessError) as error:
        sys.exit(str(error))


if __name__ == "__main__":
    main()

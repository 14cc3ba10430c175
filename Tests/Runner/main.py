"""Builds and runs the tests. The make targets call this program through Lab/test.sh. Tests/README.md describes it."""

import argparse
import os
import shutil
import subprocess
import sys
import tempfile
import time
from dataclasses import replace
from pathlib import Path

import budget
import ledger
import plan
import qualify
import report
import steps
from execution import Result
from keys import MANUAL, Keys
from scheduler import LIMIT_SECONDS, Cost, cost_of, longest_first, run_steps
from steps import Step, UsageError

ROOT = Path(__file__).resolve().parents[2]
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "apus-tests"


def select(set_name: str, names: list[str]) -> tuple[list[Step], int]:
    """Builds what the named tests need, or the whole set. Returns their steps, and the number of extended tests that are left out."""
    targets = steps.read_targets(ROOT, CACHE)
    commands = [step for step in steps.command_steps(ROOT, targets) if set_name in step.sets]
    selected = [step for step in commands if not names or step.name in names]
    swift_names = [name for name in names if all(step.name != name for step in commands)]
    tests: list[str] = []
    left_out: set[str] = set()
    built = steps.targets_for(ROOT, targets, swift_names)
    # A command can need any program.
    if selected or built:
        subprocess.run(["Lab/build.sh", *(["--build-tests"] if selected else sorted(built))], cwd=ROOT, check=True, timeout=7200)
        tests, tags = steps.list_tests(ROOT)
        wanted = [test for test in tests if not names or any(steps.matches(name, test) for name in swift_names)]
        extended = steps.extended_tests(ROOT, tests, set(targets) if selected else built, targets)
        left_out = extended.intersection(wanted) if set_name == "standard" else set()
        for name in swift_names:
            named = {test for test in wanted if steps.matches(name, test)}
            # A name that selects only extended tests asks for them.
            left_out -= named if named <= extended else set()
        wanted = [test for test in wanted if test not in left_out]
        selected += steps.swift_steps(ROOT, targets, tests, tags, wanted, is_all=set_name == "extended")
    for name in swift_names:
        if not any(steps.matches(name, test) for test in tests):
            raise UsageError(f'No test matches "{name}". Name a target, a suite or a test, such as Migration or FailoverTests/frozen.')
    return selected, len(left_out)


def summary(name: str, result: Result) -> str:
    """Repeats the first messages of a failed step. A CI system may keep only the end of the output."""
    return "\n  ".join([f"{name}: {result.verdict}", *(message[:600] for message in result.messages[:3])])


def test(arguments: argparse.Namespace, logs: Path) -> bool:
    """Runs a set in this checkout."""
    # The hashes come first, so that an edit during the build does not count as tested.
    began, hashes = time.monotonic(), Keys(ROOT)
    selected, left_out = select(arguments.set, arguments.names)
    built = time.monotonic()
    history, recorded = ledger.Ledger(CACHE / "history.json"), budget.read_costs(ROOT)
    earlier = history.read()
    keys = {step.name: hashes.of(step) for step in selected}
    pending = [step for step in selected if not arguments.changed or ledger.state(earlier.get(step.name), keys[step.name]) != "proven"]
    costs = {step.name: cost_of(step, earlier.get(step.name)) for step in pending} | {name: cost for name, (_, cost) in recorded.items()}
    results: dict[str, Result] = {}

    def record(step: Step, result: Result) -> None:
        results[step.name] = result
        history.add(step.name, result)

    def run(part: list[Step], part_costs: dict[str, Cost]) -> dict[str, Result]:
        # With all its cases, a step can take longer on a slow host.
        run_steps(part, part_costs, keys, ROOT, logs, record, step_limit=LIMIT_SECONDS * (1 if arguments.set == "standard" else 3))
        return results

    print(f"Running {len(pending)} steps. The logs are in {logs}.", flush=True)
    budget.run_calibrated(longest_first(pending, costs), costs, recorded, run)

    if os.environ.get("SLOWEST") and results:
        subprocess.run([ROOT / "Lab/slowest.sh", os.environ["SLOWEST"], *logs.glob("*.log")], check=True, timeout=120)
    is_whole_set = arguments.set == "standard" and not arguments.names
    if arguments.record and arguments.set == "standard":
        budget.write_costs(ROOT, selected, results, is_whole_set)
    problems = budget.violations(selected, budget.read_costs(ROOT)) if is_whole_set else []
    if is_whole_set:
        expensive = sorted(results.items(), key=lambda item: -item[1].cpu)[:5]
        print("Most expensive: " + ", ".join(f"{name} {result.cpu:.0f} s" for name, result in expensive))
        total = sum(cost.cpu for _, cost in budget.read_costs(ROOT).values())
        used = sum(result.cpu for result in results.values())
        print(f"CPU time: {used:.0f} s in this run, {total:.0f} s recorded, {budget.BUDGET} s in the budget")
    print(f"Duration: build {built - began:.0f} s, tests {time.monotonic() - built:.0f} s")
    if len(pending) < len(selected):
        print(f"{len(selected) - len(pending)} steps did not run, because they have passed on this host with the same inputs.")
    if left_out:
        print(f"Skipped {left_out} tests of Tests/extended.txt. ALL=1 runs them.")
    problems += [summary(name, result) for name, result in results.items() if result.failed]
    for problem in problems:
        print(problem)
    passed, skipped = sum(result.passed for result in results.values()), sum(result.skipped for result in results.values())
    failed = max(sum(result.failed for result in results.values()), len(problems))
    print(f"{passed} passed, {failed} failed, {skipped + left_out} skipped")
    return not problems and (passed > 0 or len(pending) < len(selected))


def compare_programs(arguments: argparse.Namespace, logs: Path) -> bool:
    """Runs each lab step alone with the debug programs and with others, and prints the costs of both."""
    if not (Path(arguments.compare) / "apusd").is_file():
        raise UsageError(f"{arguments.compare} does not contain apusd. Name the directory of a release build.")
    labs = [step for step in select(arguments.set, arguments.names)[0] if step.has_lab]
    if not labs:
        raise UsageError("None of these tests has a lab. Name a lab suite, such as EverydayTests.")
    variants = [
        replace(step, name=f"{step.name}-{kind}", programs=programs, exclusive=True)
        for step in labs for kind, programs in (("debug", ".build/debug"), ("release", str(Path(arguments.compare).resolve())))]
    results: dict[str, Result] = {}
    costs = {step.name: cost_of(step, None) for step in variants}
    run_steps(variants, costs, {}, ROOT, logs, lambda step, result: results.update({step.name: result}), step_limit=3 * LIMIT_SECONDS)
    print(report.comparison({step.name: (results[f"{step.name}-debug"], results[f"{step.name}-release"]) for step in labs}), end="")
    return all(result.verdict == "passed" for result in results.values())


def prepare_host() -> Path:
    """Returns a new directory for the logs, and deletes all but the ten latest."""
    # The first `ip netns add` on a host mounts over /run/netns. A lab that is running then cannot remove its namespaces, so do it now.
    if os.geteuid() == 0 and subprocess.run(["mountpoint", "--quiet", "/run/netns"], timeout=60).returncode != 0:
        for verb in ("add", "delete"):
            subprocess.run(["ip", "netns", verb, f"apus-test-{os.getpid()}"], check=True, timeout=60)
    for old in sorted(CACHE.glob("run-*"))[:-10]:
        shutil.rmtree(old)
    return Path(tempfile.mkdtemp(prefix=time.strftime("run-%Y%m%d-%H%M%S-"), dir=CACHE))


def main() -> int:
    parser = argparse.ArgumentParser(prog="Lab/test.sh", description="Build and run the tests. Continues after a failure.")
    parser.add_argument("names", nargs="*", metavar="NAME", help="run only these targets, suites, tests or steps")
    parser.add_argument("--changed", action="store_true", help="skip the steps that have passed on this host with the same inputs")
    parser.add_argument("--record", action="store_true", help=f"write the measured costs to {budget.COSTS}, or those of a report")
    parser.add_argument("--minutes", type=float, default=60, help="end the qualification or the soak test after this time (default: 60)")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--qualify", metavar="COMMIT", help="continue the qualification of a commit")
    mode.add_argument("--soak", metavar="COMMIT", help="run the other release checks, starting with those that have not run for longest")
    mode.add_argument("--report", action="store_true", help="list the state of each release check, and the minutes of each stage")
    mode.add_argument("--compare", metavar="DIRECTORY", help="measure what the programs in this directory save in the named labs")
    mode.add_argument("--check-plan", action="store_true", help=f"check {plan.PLAN} against the built tests, and print its minutes")
    mode.add_argument("--check-manual", action="store_true", help=f"check that {MANUAL} has the current results")
    parser.set_defaults(set="extended" if os.environ.get("ALL") else "standard")
    arguments = parser.parse_args()
    if not arguments.minutes > 0:
        parser.error("MINUTES must be a positive number")
    if not (os.environ.get("JOBS") or "1").isdigit() or os.environ.get("JOBS") == "0":
        parser.error("JOBS must be a positive number")
    # Unprivileged users in the lab must be able to read the files of the tests.
    os.umask(0o022)
    CACHE.mkdir(parents=True, exist_ok=True)
    try:
        if arguments.check_manual:
            if report.manual(ROOT) != (ROOT / MANUAL).read_text():
                raise UsageError(f"The test coverage in {MANUAL} is out of date. Run: make qualify-report")
            return 0
        if arguments.check_plan:
            print(report.planned_minutes(budget.ReleaseBudget(ROOT, plan.load(ROOT, CACHE))))
            return 0
        if arguments.report:
            subprocess.run(["Lab/build.sh", "--build-tests"], cwd=ROOT, check=True, timeout=7200)
            return 0 if report.report(ROOT, plan.load(ROOT, CACHE), arguments.record) else 1
        if arguments.qualify or arguments.soak:
            with qualify.export(ROOT, arguments.qualify or arguments.soak) as checkout:
                run = qualify.Run(ROOT, checkout, CACHE, prepare_host(), arguments.minutes)
                return 0 if (run.qualify if arguments.qualify else run.soak)(arguments.names) else 1
        if arguments.compare:
            return 0 if compare_programs(arguments, prepare_host()) else 1
        return 0 if test(arguments, prepare_host()) else 1
    except (UsageError, subprocess.SubprocessError) as error:
        print(f"Lab/test.sh: {error}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130


if __name__ == "__main__":
    sys.exit(main())

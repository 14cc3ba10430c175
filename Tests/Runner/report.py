"""Reports what the results of the release checks prove, and how long the stages took."""

import time
from collections import Counter
from pathlib import Path

import budget
import ledger
import plan
from execution import Result
from keys import COVERAGE, LEDGER, MANUAL, RELEASE_COSTS, Keys, contains, git, tracked_keys
from plan import Plan
from steps import Step, UsageError, replace_file


def state(step: Step, results: dict[str, Result], keys: Keys) -> str:
    return ledger.state(results.get(step.name), keys.of(step), keys.of_scope(step))


def minutes(results: list[Result]) -> float:
    """Returns the time during which at least one of these attempts ran. The pauses between the pieces of a run do not count."""
    total, end = 0.0, 0.0
    for result in sorted(results, key=lambda result: result.started):
        total += max(0, result.started + result.seconds - max(end, result.started))
        end = max(end, result.started + result.seconds)
    return total / 60


def count(states: list[str], order: list[str]) -> str:
    counts = Counter(states)
    return ", ".join(f"{counts[name]} {name}" for name in order if counts[name]) or "not run"


def count_verdicts(results: list[Result]) -> str:
    return count([result.verdict for result in results], ["passed", "failed", "flaky", "inconclusive", "skipped", "not run"])


def commits(results: list[Result]) -> str:
    """Lists the commits in the order of their first result."""
    return ", ".join(dict.fromkeys(result.commit for result in sorted(results, key=lambda result: result.started) if result.commit))


def manual(root: Path) -> str:
    """Returns the text of Tests/qualification.md with the latest result of each step, at the commit where that step ran."""
    tables, results = plan.read(root), ledger.Ledger(root / LEDGER).read().values()
    lines = ["| Stage | Checks | Latest results of the steps | Minutes | Commits |", "|---|---|---|---|---|"]
    for name, table in [*tables["stages"].items(), (plan.SOAK, tables[plan.SOAK])]:
        members = [result for result in results if result.stage == name]
        lines.append(f"| `{name}` | {table['title']} | {count_verdicts(members)} | {minutes(members):.0f} | {commits(members)} |")
    text, matches = COVERAGE.subn(lambda _: "\n".join(lines) + "\n", (root / MANUAL).read_text())
    if matches != 1:
        raise UsageError(f"{MANUAL} lacks the lines <!-- qualification --> and <!-- /qualification -->.")
    return text


def update_manual(root: Path) -> None:
    replace_file(root / MANUAL, manual(root))


def planned_minutes(limits: budget.ReleaseBudget) -> str:
    stages = limits.minutes()
    parts = ", ".join(f"{name} {value:.1f}" for name, value in stages.items())
    return f"Planned minutes: {parts}. The total is {sum(stages.values()):.1f} of {budget.RELEASE_MINUTES}."


def summary(release: Plan, results: dict[str, Result], keys: Keys, limits: budget.ReleaseBudget) -> str:
    """Returns one line for each stage, with the minutes of its latest results and those of its records."""
    planned, total = limits.minutes(), 0.0
    lines = [f"{'Stage':10}{'Minutes':>8}{'Planned':>8}  Steps"]
    for stage in release.stages:
        members = [results[step.name] for step in stage.steps if step.name in results]
        total += minutes(members) if stage.is_counted else 0
        states = count([state(step, results, keys) for step in stage.steps], ledger.STATES)
        figure = f"{planned[stage.name]:.1f}" if stage.is_counted else "-"
        origin = f", at {commits(members)}" if commits(members) else ""
        slowest = max((result.slowdown for result in members), default=0)
        origin += f", on a host that was up to {slowest} times slower" if slowest > budget.RECORDING_SLOWDOWN else ""
        lines.append(f"{stage.name:10}{minutes(members):8.1f}{figure:>8}  {states}{origin}")
    lines.append(f"{'Total':10}{total:8.1f}{sum(planned.values()):8.1f}  The budget is {budget.RELEASE_MINUTES} planned minutes.")
    members = [results.get(step.name, Result("not run")) for step in release.soak]
    lines.append(f"{plan.SOAK:10}{minutes(members):8.1f}{'-':>8}  {count_verdicts(members)}")
    return "\n".join(lines) + "\n"


def describe(step: Step, result: Result, current: str, changes: list[str]) -> str:
    """Returns the line of a step. `changes` are the files that differ from the commit of its result."""
    detail = ""
    if result.commit:
        detail = f"at {result.commit} on {time.strftime('%Y-%m-%d', time.gmtime(result.started))}, {result.seconds:.0f} s"
        detail += f", {result.skipped} tests skipped" if result.skipped else ""
    if current == "stale":
        inputs = step.scope if step.scope is not None and result.verdict == "passed" else step.inputs
        changed = [path for path in changes if contains(inputs, path) and path not in (LEDGER, MANUAL, RELEASE_COSTS)]
        cause = changed[0] + (f" and {len(changed) - 1} more" if changed[1:] else "") if changed else "its command, tools or variables"
        detail = f"{result.verdict} {detail}; changed: {cause}"
    return f"{step.stage:9} {current:13} {step.name}  {detail}".rstrip()


def report(root: Path, release: Plan, records_costs: bool) -> bool:
    """Prints the state of each step for the files of this checkout. Returns whether they can be released."""
    keys, results, limits = tracked_keys(root), ledger.Ledger(root / LEDGER).read(), budget.ReleaseBudget(root, release)
    if records_costs:
        limits.record(results)
    # The commits of a ledger can be missing from a shallow clone.
    recorded = {result.commit for result in results.values() if result.commit}
    known = [commit for commit in recorded if git(root, "rev-parse", "--revs-only", commit)]
    changes = {commit: git(root, "diff", "--name-only", commit).splitlines() for commit in known}
    for step in release.all_steps:
        result = results.get(step.name, Result("not run"))
        current = result.verdict if step.stage == plan.SOAK else state(step, results, keys)
        print(describe(step, result, current, changes.get(result.commit, [])))
    print("\n" + summary(release, results, keys, limits))
    update_manual(root)

    problems = [
        f"{step.name} has failed in the soak test. After the fix, run: make soak ONLY={step.name}"
        for step in release.soak if ledger.has_failed(results.get(step.name))]
    if open_steps := sum(state(step, results, keys) != "proven" for step in release.qualification):
        problems.append(f"{open_steps} of {len(release.qualification)} steps of the qualification are not proven.")
    if unmeasured := limits.unmeasured():
        problems.append(
            f"Steps without a current record of their cost: {len(unmeasured)}, starting with {unmeasured[0]}. "
            f"After they have passed on a host that is at most {budget.RECORDING_SLOWDOWN} times slower than the records, "
            "run: make qualify-report RECORD=1")
    problems += limits.excess()
    print("\n".join(problems) or "This commit is qualified.")
    return not problems


def comparison(pairs: dict[str, tuple[Result, Result]]) -> str:
    """Returns a table of the costs with debug and with release programs. It omits a step unless both attempts have passed."""
    rows = {
        name: [debug.seconds, release.seconds, debug.cpu, release.cpu]
        for name, (debug, release) in pairs.items() if debug.verdict == release.verdict == "passed"}
    rows["Total"] = [sum(row[column] for row in rows.values()) for column in range(4)]

    def cells(debug: float, release: float) -> str:
        return f"{debug:.0f} | {release:.0f} | {1 - release / debug if debug else 0:.0%}"

    lines = ["| Step | Seconds, debug | Seconds, release | Saved | CPU seconds, debug | CPU seconds, release | Saved |", "|---" * 7 + "|"]
    return "\n".join(lines + [f"| {name} | {cells(*row[:2])} | {cells(*row[2:])} |" for name, row in rows.items()]) + "\n"

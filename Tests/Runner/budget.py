"""The recorded costs of the steps, and the budgets of `make test` and `make qualify`."""

import statistics
from collections.abc import Callable
from pathlib import Path

from execution import Result
from keys import RELEASE_COSTS
from plan import Plan
from scheduler import Cost, cost_of, duration
from steps import Step, replace_file

# The CPU seconds that the recorded steps may use together. Two cores need a little over 15 minutes for that.
BUDGET = 1600
COSTS = "Tests/costs.txt"
HEADER = "# Each step of `make test` on two cores: tests, seconds, CPU seconds and name. `make test RECORD=1` writes this file.\n"

# The duration of a qualification on this number of CPUs.
RELEASE_MINUTES, RELEASE_CPUS = 180, 2
RELEASE_HEADER = (
    "# The other steps of `make qualify` and `make soak` on two cores: tests, seconds, CPU seconds and name.\n"
    "# `make qualify-report RECORD=1` writes this file, and replaces each row marked as an estimate with a measurement.\n")
ESTIMATE = "estimate"
# The times of a host that needs more than this multiple of the recorded CPU time can only lower a record.
RECORDING_SLOWDOWN = 1.5


def read_rows(path: Path) -> list[list[str]]:
    return [line.split() for line in path.read_text().splitlines() if not line.startswith("#")]


def read_costs(root: Path, file: str = COSTS) -> dict[str, tuple[int, Cost]]:
    """Returns the number of tests and the cost of each step."""
    return {name: (int(tests), Cost(float(seconds), float(cpu))) for tests, seconds, cpu, name, *_ in read_rows(root / file)}


def format_row(name: str, tests: int, cost: Cost, is_estimate: bool = False) -> str:
    return f"{tests:4} {cost.seconds:6.1f} {cost.cpu:6.1f}  {name}{f'  {ESTIMATE}' if is_estimate else ''}\n"


def probes(steps: list[Step], costs: dict[str, tuple[int, Cost]]) -> list[Step]:
    """Returns the short steps without a lab, whose CPU time shows the speed of the host. A few of them would show too little."""
    short = [step for step in steps if not step.has_lab and step.name in costs and 1 <= costs[step.name][1].cpu <= 6]
    return short if len(short) >= 10 else []


def slowdown(results: dict[str, Result], costs: dict[str, tuple[int, Cost]]) -> float:
    """Returns how many times the recorded CPU time this host needs, and at least 1. The median ignores a suite that has grown."""
    ratios = [result.cpu / costs[name][1].cpu for name, result in results.items() if result.verdict == "passed"]
    return max(1, statistics.median(ratios or [1]))


def run_calibrated(
    steps: list[Step], costs: dict[str, Cost], recorded: dict[str, tuple[int, Cost]],
    run: Callable[[list[Step], dict[str, Cost]], dict[str, Result]],
) -> None:
    """Runs the probes, and then the other steps with their recorded costs scaled to the speed of this host."""
    first = probes(steps, recorded)
    factor = slowdown(run(first, costs), recorded)
    if first:
        print(f"This host needs {factor:.1f} times the recorded CPU time.", flush=True)
    run([step for step in steps if step not in first], costs | {name: cost.slowed(factor) for name, (_, cost) in recorded.items()})


def write_costs(root: Path, steps: list[Step], results: dict[str, Result], is_whole_set: bool) -> None:
    """Records the steps that passed. After a run of the whole set, it also drops the steps that no longer exist."""
    costs = {name: row for name, row in read_costs(root).items() if not is_whole_set or any(step.name == name for step in steps)}
    for step in steps:
        if (result := results.get(step.name)) and result.verdict == "passed":
            costs[step.name] = len(step.tests), Cost(result.seconds, result.cpu)
    lines = [format_row(name, tests, cost) for name, (tests, cost) in sorted(costs.items())]
    replace_file(root / COSTS, HEADER + "".join(lines))


def violations(steps: list[Step], costs: dict[str, tuple[int, Cost]]) -> list[str]:
    """Checks the records against the budget. It uses no measurement of this run, so a slow host cannot fail it."""
    problems = [
        f"{COSTS} has no current record of {step.name}. Run: make test ONLY={step.name} RECORD=1"
        for step in steps if step.name not in costs or step.has_lab and costs[step.name][0] != len(step.tests)]
    total = sum(costs[step.name][1].cpu for step in steps if step.name in costs)
    if total > BUDGET:
        problems.append(f"The standard set needs {total:.0f} s of CPU time, but its budget is {BUDGET} s. Replace or shorten a test.")
    return problems


class ReleaseBudget:
    """The recorded costs of the release checks. Like `violations`, it uses no measurement of the current run."""

    def __init__(self, root: Path, plan: Plan) -> None:
        self.root, self.plan = root, plan
        self.rows = read_costs(root) | read_costs(root, RELEASE_COSTS)
        self.estimates = {row[3] for row in read_rows(root / RELEASE_COSTS) if row[4:] == [ESTIMATE]}

    def costs(self) -> dict[str, Cost]:
        """Returns the cost of each step. One without a row has its expected duration, or a default."""
        return {step.name: self.rows[step.name][1] if step.name in self.rows else cost_of(step, None) for step in self.plan.all_steps}

    def minutes(self) -> dict[str, float]:
        """Returns the duration of each stage that counts toward the budget."""
        costs = self.costs()
        return {stage.name: duration(stage.steps, costs, RELEASE_CPUS) / 60 for stage in self.plan.stages if stage.is_counted}

    def excess(self) -> list[str]:
        """Returns a message if the stages exceed the budget."""
        total = sum(self.minutes().values())
        message = f"The qualification needs {total:.1f} minutes, but its budget is {RELEASE_MINUTES}. Move a step to `make soak`."
        return [message] if total > RELEASE_MINUTES else []

    def unmeasured(self) -> list[str]:
        """Returns the counted steps that have no record, an estimate, or a record of another number of lab tests."""
        return [
            step.name for stage in self.plan.stages if stage.is_counted for step in stage.steps
            if step.name not in self.rows or step.name in self.estimates or step.has_lab and self.rows[step.name][0] != len(step.tests)]

    def record(self, results: dict[str, Result]) -> None:
        """Stores the costs of the steps that passed.

        The time of a slow host is an upper bound, so it can only lower a record. The record of a build only grows, because the
        result can be an incremental one.
        """
        lines = []
        for step in sorted((step for step in self.plan.all_steps if "standard" not in step.sets), key=lambda step: step.name):
            if (result := results.get(step.name)) and result.verdict == "passed":
                is_faster = step.name in self.rows and result.seconds < self.rows[step.name][1].seconds
                is_exact = result.slowdown <= RECORDING_SLOWDOWN
                replaces_record = not step.resumable if is_faster else is_exact
                if replaces_record:
                    self.rows[step.name] = len(step.tests), Cost(result.seconds, result.cpu)
                if replaces_record or is_exact:
                    self.estimates.discard(step.name)
            if step.name in self.rows:
                lines.append(format_row(step.name, *self.rows[step.name], step.name in self.estimates))
        replace_file(self.root / RELEASE_COSTS, RELEASE_HEADER + "".join(lines))

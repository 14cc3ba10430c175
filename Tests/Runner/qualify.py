"""Runs the release checks of a commit in a separate checkout: `make qualify` and `make soak`."""

import contextlib
import fcntl
import os
import time
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import budget
import ledger
import plan
import report
import steps
from execution import Result
from keys import LEDGER, MANUAL, git, tracked_keys
from plan import Plan
from scheduler import LIMIT_SECONDS, SETTLING_SECONDS, Cost, longest_first, run_steps
from steps import Step, UsageError


@contextlib.contextmanager
def export(root: Path, revision: str) -> Iterator[Path]:
    """Checks a commit out in a directory that later runs reuse, with their builds, and locks that directory."""
    commit = git(root, "rev-parse", "--verify", revision + "^{commit}")
    directory = Path(os.environ.get("APUS_BUILD_CACHE", "/var/cache/apus-build")).resolve() / "qualify"
    directory.mkdir(parents=True, exist_ok=True)
    lock = os.open(directory, os.O_RDONLY)
    try:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise UsageError(f"Another qualification or soak test uses {directory}. Wait until it ends.") from None
        # A killed run can leave the lock of git behind.
        (directory / ".git/index.lock").unlink(missing_ok=True)
        git(directory, "init", "--quiet")
        git(directory, "fetch", "--quiet", "--update-shallow", str(root), commit)
        git(directory, "checkout", "--quiet", "--force", "--detach", commit)
        git(directory, "clean", "--quiet", "--force", "-d")
        yield directory
    finally:
        os.close(lock)


def named(candidates: list[Step], names: list[str]) -> list[Step]:
    """Returns the steps whose names start with one of these texts."""
    for name in names:
        if not any(step.name.startswith(name) for step in candidates):
            raise UsageError(f'This target has no step that starts with "{name}". `make qualify-report` lists the steps.')
    return [step for step in candidates if step.name.startswith(tuple(names))]


class Run:
    """One piece of a qualification or a soak test. The steps run in `checkout`, and their results go into the ledger of `root`."""

    def __init__(self, root: Path, checkout: Path, cache: Path, logs: Path, minutes: float) -> None:
        self.deadline = time.monotonic() + minutes * 60
        self.root, self.checkout, self.cache, self.logs = root, checkout, cache, logs
        self.commit, self.keys = git(checkout, "rev-parse", "--short=8", "HEAD"), tracked_keys(checkout)
        self.ledger = ledger.Ledger(root / LEDGER)
        # The products of a build exist only in this checkout, whatever the ledger says.
        self.products = ledger.Ledger(checkout / ".build-products.json")
        self.results: dict[str, Result] = {}
        """The latest attempt of each step in this run."""
        self.slowdown = 1.0

    def qualify(self, only: list[str]) -> bool:
        """Runs the open steps of all stages, or of those that `only` names. Another name repeats the steps that start with it.

        Returns false if a step does not pass, or if the plan exceeds its budget.
        """
        if not (release := self.prepare()):
            return self.finish(None)
        earlier, limits = self.ledger.read(), budget.ReleaseBudget(self.checkout, release)
        stages = {stage.name for stage in release.stages}.intersection(only)
        pending = named(release.qualification, [name for name in only if name not in stages])
        pending += [step for step in release.qualification if (step.stage in stages or not only) and self.is_open(step, earlier)]
        names = {step.name for step in self.with_builds(self.runnable(pending), release)}
        print(f"Qualifying {self.commit}: {len(names)} of {len(release.qualification)} steps are left. The logs are in {self.logs}.")
        costs = self.costs(limits, earlier)
        for stage in release.stages:
            # The order of the builds is the declared one. Elsewhere, earlier failures come first.
            part = [step for step in stage.steps if step.name in names]
            if not any(step.resumable for step in part):
                part = sorted(longest_first(part, costs), key=lambda step: not ledger.has_failed(earlier.get(step.name)))
            if not (part := self.startable(part, release)):
                continue
            print(f"Stage: {stage.name}", flush=True)
            self.run(part, costs, 0 if stage.name == plan.STANDARD else SETTLING_SECONDS)
        has_passed = self.finish(release)
        for problem in limits.excess():
            print(problem)
        return has_passed and not limits.excess()

    def soak(self, only: list[str]) -> bool:
        """Runs each step at most once: fixed failures first, and then those that have not run for longest. Returns whether all pass."""
        if not (release := self.prepare()):
            return self.finish(None)
        earlier, limits = self.ledger.read(), budget.ReleaseBudget(self.checkout, release)
        # With the same inputs, a pass could only show that a failed step is flaky.
        pending = named(release.soak, only) or [step for step in release.soak if self.state(step, earlier) not in ("failed", "flaky")]
        pending.sort(key=lambda step: (not ledger.has_failed(earlier[step.name]), earlier[step.name].started, step.name in limits.rows))
        print(f"Soak test of {self.commit}. The logs are in {self.logs}.", flush=True)
        # With all its cases, a step can take longer on a slow host.
        self.run(self.with_builds(self.runnable(pending), release), self.costs(limits, earlier), SETTLING_SECONDS, 3 * LIMIT_SECONDS)
        return self.finish(release)

    def prepare(self) -> Plan | None:
        """Builds the tests, and enters each step into the ledger. Returns None if the build fails or needs more time."""
        builds = {step.name: step for step in steps.command_steps(self.checkout, steps.read_targets(self.checkout, self.cache))}
        # A build of other sources overwrites the products, even if it is killed.
        products = self.products.read().items()
        self.products.write({name: result for name, result in products if name in builds and result.key == self.keys.of(builds[name])})
        build = builds[plan.TEST_BUILD]
        build.stage = next(name for name, table in plan.read(self.checkout)["stages"].items() if build.name in table.get("steps", {}))
        if not self.is_built(build) or self.is_open(build, self.ledger.read()):
            print(f"Building the tests of {self.commit}. The logs are in {self.logs}.", flush=True)
            self.run([build], {build.name: Cost(0, 0)})
        if not self.is_built(build):
            return None
        release, results = plan.load(self.checkout, self.cache), self.ledger.read()
        self.measure_host(release)
        if build.name in self.results:
            results[build.name].slowdown = self.slowdown
        self.ledger.write({step.name: replace(results.get(step.name, Result("not run")), stage=step.stage) for step in release.all_steps})
        report.update_manual(self.root)
        return release

    def measure_host(self, release: Plan) -> None:
        """Runs the shortest probes. Their CPU time scales the expected costs and the time limits of this run."""
        recorded = budget.read_costs(self.checkout)
        costs = {name: cost for name, (_, cost) in recorded.items()}
        probes = sorted(budget.probes(release.qualification, recorded), key=lambda step: costs[step.name].seconds)[:10]
        results: dict[str, Result] = {}
        run_steps(probes, costs, {}, self.checkout, self.logs, lambda step, result: results.update({step.name: result}), self.deadline)
        self.slowdown = round(budget.slowdown(results, recorded), 1)
        print(f"This host needs {self.slowdown} times the recorded CPU time.", flush=True)

    def state(self, step: Step, results: dict[str, Result]) -> str:
        return report.state(step, results, self.keys)

    def is_open(self, step: Step, results: dict[str, Result]) -> bool:
        """Whether a step has to run. A failed build always does, because a download can fail."""
        return self.state(step, results) not in (("proven",) if step.resumable else ("proven", "failed", "flaky"))

    def is_built(self, build: Step) -> bool:
        return self.state(build, self.products.read()) == "proven"

    def runnable(self, pending: list[Step]) -> list[Step]:
        """Drops the steps that lack their variable."""
        missing = [step for step in pending if step.requires and not os.environ.get(step.requires)]
        for step in missing:
            print(f"Skipping {step.name}, because {step.requires} is not set.")
        return [step for step in pending if step not in missing]

    def with_builds(self, pending: list[Step], release: Plan) -> list[Step]:
        """Inserts each missing build before the first step that needs it."""
        missing = {step.name: step for step in release.qualification if step.resumable and not self.is_built(step)}
        return [each for step in pending for each in [*(missing.pop(name) for name in step.needs if name in missing), step]]

    def startable(self, part: list[Step], release: Plan) -> list[Step]:
        """Drops the steps that need a build of an earlier stage, if that build is incomplete."""
        missing = {step.name for step in release.qualification if step.resumable and step not in part and not self.is_built(step)}
        return [step for step in part if not missing.intersection(step.needs)]

    def costs(self, limits: budget.ReleaseBudget, earlier: dict[str, Result]) -> dict[str, Cost]:
        """Returns the expected costs on this host. The latest pass of a step is more current than its record."""
        measured = {name: result for name, result in earlier.items() if result.verdict == "passed"}
        return {name: cost.slowed(self.slowdown) for name, cost in limits.costs().items()} | {
            name: Cost(result.seconds, result.cpu).slowed(self.slowdown / max(result.slowdown, 1)) for name, result in measured.items()}

    def run(self, part: list[Step], costs: dict[str, Cost], settling_seconds: float = 0, limit: int = LIMIT_SECONDS) -> None:
        """Runs steps until the deadline."""
        keys = {step.name: self.keys.of(step) for step in part}
        run_steps(part, costs, keys, self.checkout, self.logs, self.record, self.deadline, limit, settling_seconds, self.slowdown)

    def record(self, step: Step, result: Result) -> None:
        result = replace(result, commit=self.commit, stage=step.stage, scope_key=self.keys.of_scope(step), messages=[])
        result.slowdown = self.slowdown
        last = (self.products if step.resumable else self.ledger).read().get(step.name)
        if last and last.verdict == "unfinished":
            result.seconds, result.cpu = round(last.seconds + result.seconds, 1), round(last.cpu + result.cpu, 1)
        result.started = round(time.time() - result.seconds)
        self.results[step.name] = result
        if step.resumable:
            self.products.write(self.products.read() | {step.name: result})
            if result.verdict != "unfinished":
                self.ledger.write(self.ledger.read() | {step.name: result})
        # An open step of the soak test does not block a release, so only a pass may replace its failure.
        elif not (step.stage == plan.SOAK and ledger.has_failed(last) and result.verdict in ("skipped", "inconclusive")):
            self.ledger.add(step.name, result)
        report.update_manual(self.root)

    def finish(self, release: Plan | None) -> bool:
        """Prints the summary. Returns whether no step of this run has failed."""
        if release:
            print(report.summary(release, self.ledger.read(), self.keys, budget.ReleaseBudget(self.checkout, release)), end="")
        else:
            print("The build of the tests is incomplete. The next run continues it.")
        problems = {name: result for name, result in self.results.items() if result.verdict in ("failed", "inconclusive")}
        for name, result in problems.items():
            print(f"{name}: {result.verdict}")
        print(f"Commit {LEDGER} and {MANUAL}.")
        return not problems

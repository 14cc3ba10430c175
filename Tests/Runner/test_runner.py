"""Tests of the verdicts, the schedule, the keys and the ledger. The tests of `execute` run real processes."""

import contextlib
import os
import random
import signal
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path
from typing import Any
from unittest import mock

import budget
import ledger
import scheduler
import steps
from execution import Result, execute, judge
from host import StallDetector
from keys import Keys
from scheduler import Cost, next_step
from steps import Step, Target

TEST = "ATests.Suite/one()"
DEADLINE = "Caught error: Missed deadline: the VM did not start"


def event(kind: str, second: float, text: str = "", test: str = TEST + "/A.swift:1:2") -> dict[str, Any]:
    return {"kind": kind, "testID": test, "instant": {"since1970": second}, "messages": [{"text": text}], "issue": {"isKnown": False}}


def run_with(*issues: str) -> list[dict[str, Any]]:
    """The events of a test that starts at second 100, and has these issues at second 130."""
    recorded = [event("issueRecorded", 130, text) for text in issues]
    return [event("testStarted", 100), *recorded, event("testEnded", 131), event("runEnded", 132)]


def shell(name: str, script: str = ":", **fields: Any) -> Step:
    return Step(name, ["sh", "-c", script], [], [], **fields)


class VerdictTests(unittest.TestCase):
    def test_only_a_missed_deadline_during_a_stall_is_inconclusive(self) -> None:
        lost, during = "Expectation failed: journal.good", [(110.0, 112.0)]
        cases: list[tuple[list[str], int, list[tuple[float, float]], str]] = [
            ([], 0, during, "passed"),
            ([DEADLINE], 1, during, "inconclusive"),
            (["Expectation failed: try await eventually(within: 3) { isUp }"], 1, during, "inconclusive"),
            (["Expectation failed: try await !eventually(within: 3) { runsTwice }"], 1, during, "failed"),
            ([DEADLINE], 1, [], "failed"),
            ([DEADLINE], 1, [(90.0, 99.0), (130.5, 133.0)], "failed"),
            ([lost], 1, during, "failed"),
            ([DEADLINE, lost], 1, during, "failed"),
            ([DEADLINE], 139, during, "failed"),
            ([], 139, [], "failed"),
            ([lost], 0, [], "failed"),
        ]
        for issues, code, stalls, verdict in cases:
            with self.subTest(issues=issues, code=code, stalls=stalls):
                self.assertEqual(judge([TEST], code, run_with(*issues), stalls).verdict, verdict)

    def test_a_test_that_did_not_run_is_no_pass(self) -> None:
        self.assertEqual(judge([TEST, "ATests.Suite/two()"], 0, run_with(), []).verdict, "failed")
        self.assertEqual(judge([TEST], 0, run_with()[:-1], []).verdict, "failed")
        self.assertEqual(judge([TEST], 0, [event("testSkipped", 1, test="ATests.Suite"), event("runEnded", 2)], []).verdict, "skipped")


class ScheduleTests(unittest.TestCase):
    def test_random_schedules_keep_the_limits_and_finish(self) -> None:
        for seed in range(200):
            dice = random.Random(seed)
            waiting = [shell(str(n), exclusive=dice.random() < 0.1, needs=[str(dice.randrange(n))] if n > 14 else []) for n in range(20)]
            costs = {step.name: Cost(10, dice.uniform(0, 20)) for step in waiting}
            running: list[Step] = []
            done: set[str] = set()
            while waiting or running:
                if step := next_step(waiting, running, costs, 2, 1000):
                    waiting.remove(step)
                    running.append(step)
                    self.assertLessEqual(set(step.needs), done, seed)
                    fits = sum(costs[each.name].load for each in running) <= 2 * scheduler.LOAD_LIMIT
                    self.assertTrue(len(running) == 1 or fits and not any(each.exclusive for each in running), seed)
                else:
                    done.add(running.pop(dice.randrange(len(running))).name)

    def test_no_step_starts_that_cannot_finish(self) -> None:
        long, short = shell("long"), shell("short")
        self.assertIs(next_step([long, short], [], {"long": Cost(600, 1), "short": Cost(10, 1)}, 2, 100), short)

    def test_no_step_overtakes_an_exclusive_one(self) -> None:
        running, alone, later = shell("running"), shell("alone", exclusive=True), shell("later")
        costs = {step.name: Cost(10, 1) for step in (running, alone, later)}
        self.assertIsNone(next_step([alone, later], [running], costs, 2, 1000))
        self.assertIs(next_step([later, alone], [running], costs, 2, 1000), later)

    def test_the_planned_duration_follows_the_overlap(self) -> None:
        labs, alone = [shell(name, has_lab=True) for name in "abcd"], shell("alone", exclusive=True)
        for cpu, seconds in [(10, 100), (80, 200), (100, 400)]:
            costs = {step.name: Cost(100, cpu) for step in labs} | {"alone": Cost(50, 1)}
            self.assertEqual(scheduler.duration([alone, *labs], costs, 2), seconds + 50, cpu)
        # The scheduler admits more load than the CPUs have.
        self.assertGreater(scheduler.duration([shell("a"), shell("b")], {"a": Cost(100, 110), "b": Cost(100, 110)}, 2), 110)

    def test_two_cpus_take_two_steps_of_unknown_cost(self) -> None:
        unknown = [shell(name) for name in "abc"]
        costs = {step.name: scheduler.cost_of(step, None) for step in unknown}
        self.assertIs(next_step(unknown[1:], unknown[:1], costs, 2, 1000), unknown[1])
        self.assertIsNone(next_step(unknown[2:], unknown[:2], costs, 2, 1000))

    def test_a_short_pause_of_a_busy_host_starts_no_further_step(self) -> None:
        def gate(settling_seconds: float, pressures: list[float]) -> scheduler.PressureGate:
            result = scheduler.PressureGate(2, settling_seconds)
            for second in range(len(pressures) + 1):
                result.observe(second, sum(pressures[:second]))
            return result

        busy, pause, calm = [0.9] * 60, [0.9] * 59 + [0.1], [0.9] * 40 + [0.1] * 20
        self.assertTrue(gate(20, busy).is_open(60, []))
        self.assertFalse(gate(20, busy).is_open(60, [0]))
        self.assertTrue(gate(20, pause).is_open(60, [0]))
        self.assertFalse(gate(20, pause).is_open(60, [0, 0]))
        self.assertTrue(gate(0, pause).is_open(60, [0, 59]))
        self.assertTrue(gate(20, calm).is_open(60, [0, 40]))
        self.assertFalse(gate(20, calm).is_open(60, [0, 41]))

    def attempts(self, *verdicts: str) -> list[str]:
        """Runs a step that gets these verdicts, and a step that needs it."""
        seen: list[str] = []
        with mock.patch("scheduler.execute", side_effect=[Result(verdict) for verdict in verdicts]), mock.patch("host.StallDetector"):
            scheduler.run_steps(
                [shell("a"), shell("b", needs=["a"])], {"a": Cost(1, 1), "b": Cost(1, 1)}, {}, Path(), Path(),
                lambda step, result: seen.append(f"{step.name} {result.verdict}"))
        return seen

    def test_only_an_inconclusive_step_runs_again_and_only_once(self) -> None:
        self.assertEqual(self.attempts("failed"), ["a failed"])
        self.assertEqual(self.attempts("unfinished"), ["a failed"])
        self.assertEqual(self.attempts("inconclusive", "inconclusive"), ["a inconclusive", "a inconclusive"])
        self.assertEqual(self.attempts("inconclusive", "passed", "passed"), ["a inconclusive", "a passed", "b passed"])

    def test_the_time_limit_follows_the_expected_duration(self) -> None:
        cases = [shell("a"), shell("a", minutes=3), shell("a", minutes=18), shell("a", resumable=True)]
        self.assertEqual([scheduler.limit_of(step, 1200) for step in cases], [1200, 1200, 2160, 3600])

    def test_a_slow_host_runs_fewer_labs_at_once(self) -> None:
        short = [shell(f"unit{number}") for number in range(10)]
        labs = [shell(name, has_lab=True) for name in ("console", "migration")]
        recorded = {step.name: (1, Cost(2, 2)) for step in short} | {"console": (1, Cost(290, 200)), "migration": (1, Cost(215, 130))}
        self.assertEqual(budget.probes(short + labs, recorded), short)
        self.assertEqual(budget.probes(short[1:] + labs, recorded), [])
        for cpu, expected, fits in [(1, 1, True), (2, 1, True), (6, 3, False)]:
            results = {step.name: Result("passed", cpu=cpu) for step in short} | {"unit0": Result("passed", cpu=60)}
            factor = budget.slowdown(results, recorded)
            self.assertEqual(factor, expected)
            self.assertEqual(scheduler.fit(labs, {name: cost.slowed(factor) for name, (_, cost) in recorded.items()}, 2), fits)

    def test_the_budget_needs_current_records(self) -> None:
        lab = shell("lab", tests=[TEST], has_lab=True)
        self.assertEqual(budget.violations([lab], {"lab": (1, Cost(1, budget.BUDGET))}), [])
        for costs in [{"other": (1, Cost(1, 1))}, {"lab": (2, Cost(1, 1))}, {"lab": (1, Cost(1, budget.BUDGET + 1))}]:
            self.assertEqual(len(budget.violations([lab], costs)), 1, costs)


class DirectoryTests(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write(self, path: str, text: str) -> None:
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text)

    def execute(self, step: Step, limit: int = 60) -> Result:
        return execute(step, self.root, self.root / "log", limit, mock.Mock(StallDetector, stalls=[]))

    def assert_daemon_is_gone(self) -> None:
        self.assertFalse(Path("/proc", (self.root / "pid").read_text().strip()).exists())

    DAEMON = "setsid --fork sh -c 'echo $$ >pid.new; mv pid.new pid; exec sleep 600'; until [ -e pid ]; do sleep 0.01; done"

    def test_a_step_leaves_no_process(self) -> None:
        self.assertEqual(self.execute(shell("a", self.DAEMON + "; exit 3", cleanup="echo >>cleaned")).verdict, "failed")
        self.assert_daemon_is_gone()
        self.assertEqual((self.root / "cleaned").read_text(), "\n\n")

    def test_a_step_ends_at_its_limit(self) -> None:
        self.assertEqual(self.execute(shell("a", "sleep 600"), limit=1).verdict, "unfinished")

    def test_an_interrupted_build_can_save_its_progress(self) -> None:
        build = "ln -s /bin/sleep swift-frontend; ./swift-frontend 600 || { sleep 0.3; touch saved; }"
        self.assertEqual(self.execute(shell("a", build, resumable=True), limit=2).verdict, "unfinished")
        self.assertTrue((self.root / "saved").exists())

    def test_cpu_time_includes_daemons(self) -> None:
        spin = "import time\nwhile time.process_time() < 0.5: pass\nopen('done', 'w')\ntime.sleep(600)"
        result = self.execute(shell("a", f'setsid --fork {sys.executable} -c "{spin}"; until [ -e done ]; do sleep 0.1; done'))
        self.assertGreaterEqual(result.cpu, 0.5)

    def test_a_killed_runner_leaves_no_process(self) -> None:
        supervisor = [sys.executable, str(Path(__file__).with_name("supervise.py")), "60", "0"]
        supervisor += ["sh", "-c", self.DAEMON + "; echo; sleep 600"]
        with subprocess.Popen(["sh", "-c", '"$@" & wait', "sh", *supervisor], cwd=self.root, stdout=subprocess.PIPE) as runner:
            assert runner.stdout
            runner.stdout.readline()
            runner.kill()
            # All processes have this pipe open.
            runner.communicate(timeout=50)
        self.assert_daemon_is_gone()

    def test_a_stall_is_recorded(self) -> None:
        script = "import host, time\nd = host.StallDetector()\ntime.sleep(0.2)\nprint(flush=True)\nwhile not d.stalls: time.sleep(0.05)"
        with subprocess.Popen([sys.executable, "-B", "-c", script], cwd=Path(__file__).parent, stdout=subprocess.PIPE) as process:
            self.addCleanup(process.kill)
            assert process.stdout
            process.stdout.readline()
            process.send_signal(signal.SIGSTOP)
            time.sleep(0.7)
            process.send_signal(signal.SIGCONT)
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(timeout=50)
            process.kill()
        self.assertEqual(process.returncode, 0)

    def test_a_key_follows_only_its_inputs(self) -> None:
        self.write("Lab/setup.sh", "#!/bin/sh\n")
        (self.root / "Lab/setup.sh").chmod(0o755)
        self.write("Tests/A/a.swift", 'Checkout.url("Tests/qualification.md")')
        page = "{}<!-- qualification -->\n{}<!-- /qualification -->"
        self.write("Tests/qualification.md", page.format("", ""))
        targets = {"A": Target("Tests/A", True, ["B"]), "B": Target("Sources/B", False, [])}
        step = Step("a", [], steps.inputs_of(self.root, targets, "A"), [])
        self.enterContext(mock.patch.dict(os.environ, SWIFT="echo"))
        for path, text, is_input in [
            ("Sources/B/b.swift", "1", True), ("Sources/B/b.swift", "1", False), ("Sources/B2/b.swift", "1", False),
            ("Tests/qualification.md", page.format("", "results"), False), ("Tests/qualification.md", page.format("text", ""), True),
            ("Docs/other.md", "1", False), ("Lab/setup.sh", "#!/bin/sh\necho qemu 8", True),
        ]:
            before = Keys(self.root).of(step)
            self.write(path, text)
            self.assertEqual(Keys(self.root).of(step) != before, is_input, (path, text))

    def test_a_pass_after_a_failure_is_flaky_until_the_inputs_change(self) -> None:
        book = ledger.Ledger(self.root / "ledger.json")
        for verdict, key, expected in [
            ("inconclusive", "1", "inconclusive"), ("passed", "1", "proven"), ("failed", "1", "failed"), ("inconclusive", "1", "failed"),
            ("passed", "1", "flaky"), ("passed", "1", "flaky"), ("skipped", "2", "not run"), ("passed", "2", "proven"),
        ]:
            book.add("a", Result(verdict, key=key))
            self.assertEqual(ledger.state(book.read()["a"], key), expected, (verdict, key))
        self.assertEqual(ledger.state(book.read()["a"], "3"), "stale")

    def test_each_test_belongs_to_one_step(self) -> None:
        targets = {
            "ATests": Target("Tests/A", True, []), "BLabTests": Target("Tests/B", True, ["LabTesting"]),
            "LabTesting": Target("Tests/L", False, []), "PackagedPrograms": Target("Sources/P", False, [])}
        tests = ["ATests.S/a()", "ATests.T/a()", "ATests.free()", "BLabTests.S/N/a()", "BLabTests.S/a()", "BLabTests.S2/a(x:)"]
        tags = {"ATests.T": [".exclusive"], "BLabTests.S2": [".stepPerTest"]}
        tags |= {suite: [] for suite in ("ATests.S", "BLabTests.S", "BLabTests.S/N")}
        for is_all, names in [
            (False, ["ATests", "ATests.T", "BLabTests.S", "BLabTests.S2"]),
            (True, ["all/ATests", "all/ATests.T", "all/BLabTests.S/N", "all/BLabTests.S", "all/BLabTests.S2/a"]),
        ]:
            found = steps.swift_steps(self.root, targets, tests, tags, tests, is_all)
            self.assertEqual([step.name for step in found], names)
            self.assertEqual(sorted(test for step in found for test in step.tests), tests)
            self.assertEqual([step.tests for step in found if step.exclusive], [["ATests.T/a()"]])
        for name, count in [("B", 3), ("S", 3), ("BLabTests.S", 2), ("S/N", 1), ("S2/a", 1), ("BLab.S", 0), ("AT", 0)]:
            self.assertEqual(sum(steps.matches(name, test) for test in tests), count, name)

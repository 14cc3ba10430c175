"""Tests of `make qualify` and `make soak` in a small git repository. Its steps only report a verdict and a duration."""

import contextlib
import io
import os
import tempfile
import unittest
from pathlib import Path
from typing import Any
from unittest import mock

import budget
import ledger
import plan
import qualify
import report
from execution import Result
from keys import LEDGER, MANUAL, RELEASE_COSTS, git
from steps import Step, Target, UsageError

TARGETS = {
    "Log": Target("Sources/Log", False, []), "Backup": Target("Sources/Backup", False, []), "Sites": Target("Sources/Sites", False, []),
    "PackagedPrograms": Target("Sources/Programs", False, ["Log", "Backup", "Sites"]), "LabTesting": Target("Tests/LabTesting", False, []),
    "LogTests": Target("Tests/LogTests", True, ["Log"]), "VMTests": Target("Tests/VMTests", True, ["LabTesting"])}
TESTS = [
    "LogTests.Log/append(size:)", "VMTests.Fast/start()", "VMTests.Matrix/fault(phase:)", "VMTests.Shared/Backup/restore()",
    "VMTests.Shared/Sites/move()", "VMTests.Slow/month()"]
FILES = {
    "ARCHITECTURE.md": "# Design\n## Invariants\n| **One writer.** | |\n| **No loss**, mostly. | |\n## End\n| **No.** |\n",
    "Lab/setup.sh": "#!/bin/sh\n", ".gitignore": ".build*\n", "Docs/page.md": "", "Sources/Log/Log.swift": "", "Sources/Log/Text.swift": "",
    "Sources/Backup/Backup.swift": "", "Sources/Sites/Sites.swift": "", "Tests/VMTests/Tests.swift": "",
    "Tests/extended.txt": "VMTests.Shared\nVMTests.Slow\n", MANUAL: "<!-- qualification -->\n<!-- /qualification -->\n",
    budget.COSTS: "1 60 1 LogTests\n1 60 1 VMTests.Fast\n1 60 1 VMTests.Matrix\n0 60 1 check/lint\n",
    RELEASE_COSTS: "0 600 600 build/tests\n0 1200 1200 build/packages estimate\n0 600 1 hosts/sites\n2 60 1 labs/VMTests.Shared\n",
    "Tests/steps.toml": """
        "check/lint" = { command = ":", inputs = ["."], sets = ["standard"] }
        "build/tests" = { command = ":", inputs = ["Sources", "Tests"], exclusive = true, resumable = true }
        "build/packages" = { command = ":", inputs = ["Sources"], exclusive = true, resumable = true }
        "hosts/{}" = { each = ["sites", "rare"], command = ":", inputs = ["Sources"], exclusive = true, needs = ["build/packages"] }
        "storm/long" = { command = ":", inputs = ["Sources"], exclusive = true, minutes = 30 }
        """,
    plan.PLAN: """
        repeat_all = { log = ["Log", "!Log/Text.swift"] }
        soak = { title = "Soak" }
        invariants = { "One writer" = ["hosts/sites"], "No loss" = ["Shared/Backup", "LogTests"] }
        main_paths = { "Start a VM" = ["Fast/start"] }
        [stages]
        builds = { title = "Builds", steps = { "build/tests" = [], "build/packages" = [] } }
        hosts = { title = "Hosts", steps = { "hosts/sites" = ["Sites", "./Lab/setup.sh"] } }
        labs = { title = "Labs", uses_release_programs = true, steps = { "Shared/Backup" = ["Backup"], "Shared/Sites" = ["Sites"] } }
        standard = { title = "Standard" }
        """}
BUILDS, HOST, LAB = ["build/tests", "build/packages"], "hosts/sites", "labs/VMTests.Shared"
STANDARD = {"check/lint", "LogTests", "VMTests.Fast", "VMTests.Matrix"}


class RepositoryTests(unittest.TestCase):
    def setUp(self) -> None:
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.root = self.directory / "root"
        for name, text in FILES.items():
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text(text)
        (self.root / "Lab/setup.sh").chmod(0o755)
        self.enterContext(mock.patch("steps.read_targets", return_value=TARGETS))
        self.enterContext(mock.patch("steps.list_tests", return_value=(TESTS, {test.split("/")[0]: [] for test in TESTS})))

    def plan(self) -> plan.Plan:
        return plan.load(self.root, self.directory)


class PlanTests(RepositoryTests):
    def test_the_soak_test_has_the_other_steps_and_cases(self) -> None:
        release = self.plan()
        self.assertEqual({step.name for step in release.qualification}, {*BUILDS, HOST, LAB, *STANDARD})
        self.assertEqual([step.name for step in release.soak], ["hosts/rare", "storm/long", "all/VMTests.Matrix", "all/VMTests.Slow"])
        shared, = release.stages[2].steps
        self.assertEqual((shared.tests, shared.programs, shared.needs), (TESTS[3:5], plan.RELEASE_PROGRAMS, ["build/packages"]))

    def test_each_mistake_is_named(self) -> None:
        for file, old, new, message in [
            (plan.PLAN, '["Backup"]', '["Backups"]', "Package.swift has no module Backups"),
            (plan.PLAN, '["Backup"]', '["Backup/Plans"]', "there is no Sources/Backup/Plans"),
            (plan.PLAN, '["Backup"]', "[]", "Shared/Backup declares no module"),
            (plan.PLAN, "./Lab/setup.sh", "./Lab/other.sh", "there is no Lab/other.sh"),
            (plan.PLAN, "!Log/Text.swift", "!Log", "there is no file Sources/Log"),
            (plan.PLAN, '"Shared/Sites" =', '"Fast" =', "Fast is neither a step"),
            (plan.PLAN, '"Shared/Sites" =', '"hosts/sites" =', "hosts/sites is in the qualification twice"),
            (plan.PLAN, ', "build/packages" = []', "", "hosts/sites needs build/packages"),
            (plan.PLAN, '["hosts/sites"]', '["hosts/rare"]', '"One writer" names hosts/rare, which the qualification does not run'),
            (plan.PLAN, '["hosts/sites"]', "[]", '"One writer" names no test'),
            (plan.PLAN, '["Fast/start"]', '["Slow/month"]', '"Start a VM" names Slow/month'),
            ("ARCHITECTURE.md", "## End", "| **One owner.** |\n## End", 'The invariant "One owner" has no entry'),
            ("ARCHITECTURE.md", "| **One writer.**", "", 'ARCHITECTURE.md has no invariant "One writer"'),
        ]:
            with self.subTest(message):
                (self.root / file).write_text(FILES[file].replace(old, new))
                self.assertRaisesRegex(UsageError, message, self.plan)
                (self.root / file).write_text(FILES[file])

    def test_the_budget_applies_to_the_records(self) -> None:
        limits = budget.ReleaseBudget(self.root, self.plan())
        self.assertEqual(limits.minutes(), {"builds": 30, "hosts": 10, "labs": 1, "standard": 1})
        self.assertEqual(limits.unmeasured(), ["build/packages"])
        for minutes, problems in [(148, 0), (149, 1)]:
            limits.record({HOST: Result("passed", seconds=minutes * 60), LAB: Result("failed", seconds=9999)})
            self.assertEqual(len(budget.ReleaseBudget(self.root, self.plan()).excess()), problems)

    def test_a_slow_host_can_only_lower_a_record(self) -> None:
        limits = budget.ReleaseBudget(self.root, self.plan())
        for seconds, minutes in (1200, 10), (300, 5):
            limits.record({HOST: Result("passed", seconds=seconds, slowdown=3)})
            self.assertEqual(limits.minutes()["hosts"], minutes)

    def test_an_incremental_build_does_not_lower_its_record(self) -> None:
        results = {BUILDS[0]: Result("passed", seconds=5), BUILDS[1]: Result("passed", seconds=1800)}
        budget.ReleaseBudget(self.root, self.plan()).record(results)
        limits = budget.ReleaseBudget(self.root, self.plan())
        self.assertEqual((limits.minutes()["builds"], limits.unmeasured()), (40, []))

    def test_minutes_count_overlaps_once_and_no_pauses(self) -> None:
        attempts = [(1000, 120), (1030, 30), (1060, 120), (9000, 60)]
        self.assertEqual(report.minutes([Result("passed", started=started, seconds=seconds) for started, seconds in attempts]), 4)

    def test_a_comparison_omits_a_failed_step(self) -> None:
        debug, release = Result("passed", seconds=100, cpu=80), Result("passed", seconds=75, cpu=40)
        table = report.comparison({"a": (debug, release), "b": (debug, Result("failed", seconds=1))})
        self.assertEqual(table.splitlines()[2:], [f"| {name} | 100 | 75 | 25% | 80 | 40 | 50% |" for name in ("a", "Total")])


class RunTests(RepositoryTests):
    def setUp(self) -> None:
        super().setUp()
        self.verdicts: dict[str, str] = {}
        self.attempts: list[str] = []
        self.limits: dict[str, int] = {}
        self.now = 1e9
        variables = {"SWIFT": "echo", "JOBS": "2", "APUS_BUILD_CACHE": str(self.directory / "cache"), "PATH": os.environ["PATH"]}
        self.enterContext(mock.patch.dict(os.environ, variables, clear=True))
        self.enterContext(mock.patch("scheduler.execute", self.execute))
        self.enterContext(mock.patch("scheduler.PressureGate.is_open", lambda gate, now, start_times: not start_times))
        self.enterContext(mock.patch("host.StallDetector"))
        for clock in ("time.time", "time.monotonic"):
            self.enterContext(mock.patch(clock, lambda: self.now))
        self.output = self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        git(self.root, "init", "--quiet")
        self.commit()

    def execute(self, step: Step, root: Path, log: Path, limit: int, detector: Any, key: str) -> Result:
        """A build takes ten minutes unless it is a continuation, and each other step takes one."""
        seconds = 600 if step.resumable and not self.verdicts.pop("is continued", "") else 60
        self.attempts.append(step.name)
        self.limits[step.name] = limit
        self.now += min(seconds, limit)
        return Result("unfinished" if seconds > limit else self.verdicts.get(step.name, "passed"), seconds=min(seconds, limit), key=key)

    def commit(self, changed: str = "Docs/page.md") -> str:
        with (self.root / changed).open("a") as file:
            file.write("\n")
        git(self.root, "add", ".")
        git(self.root, "-c", "user.name=Test", "-c", "user.email=test@localhost", "commit", "--quiet", "--message", "Change")
        return git(self.root, "rev-parse", "--short=8", "HEAD")

    def piece(self, *only: str, minutes: float = 999, is_soak: bool = False, succeeds: bool = True) -> list[str]:
        """Returns the names of the steps that ran."""
        self.attempts = []
        with qualify.export(self.root, "HEAD") as checkout:
            run = qualify.Run(self.root, checkout, self.directory, self.directory, minutes)
            self.assertEqual((run.soak if is_soak else run.qualify)(list(only)), succeeds)
        return self.attempts

    def is_qualified(self) -> bool:
        return report.report(self.root, self.plan(), records_costs=True)

    def results(self) -> dict[str, Result]:
        return ledger.Ledger(self.root / LEDGER).read()

    def test_pieces_run_each_step_once_with_hosts_first(self) -> None:
        self.assertEqual(self.piece(minutes=14), BUILDS)
        self.assertFalse(self.is_qualified())
        self.verdicts["is continued"] = "yes"
        attempts = self.piece()
        self.assertEqual((attempts[:3], sorted(attempts[3:])), ([BUILDS[1], HOST, LAB], sorted(STANDARD)))
        self.assertIn("| `builds` | Builds | 2 passed | 15 |", (self.root / MANUAL).read_text())
        # The results themselves change no key.
        git(self.root, "add", ".")
        git(self.root, "-c", "user.name=Test", "-c", "user.email=test@localhost", "commit", "--quiet", "--message", "Results")
        self.assertEqual(self.piece(), [])
        self.assertTrue(self.is_qualified())

    def test_a_change_repeats_the_standard_tests_and_the_steps_that_declare_it(self) -> None:
        self.piece()
        cases: list[tuple[str, list[str]]] = [
            ("Docs/page.md", []), ("Sources/Log/Text.swift", []), ("Sources/Backup/Backup.swift", [LAB]),
            ("Tests/VMTests/Tests.swift", [LAB]), ("Sources/Log/Log.swift", [HOST, LAB]),
        ]
        for path, repeated in cases:
            with self.subTest(path):
                self.commit(path)
                self.assertEqual(set(self.piece()) - set(BUILDS), STANDARD.union(repeated))

    def test_a_fix_in_any_module_repeats_the_failed_step(self) -> None:
        self.verdicts[HOST] = "failed"
        self.piece(succeeds=False)
        first = self.results()[HOST].commit
        self.assertEqual(self.piece(), [])
        self.assertFalse(self.is_qualified())
        del self.verdicts[HOST]
        fix = self.commit("Sources/Log/Text.swift")
        self.assertEqual(self.piece("hosts", "labs"), [*BUILDS, HOST])
        self.assertEqual(set(self.piece()), STANDARD)
        self.assertTrue(self.is_qualified())
        self.assertIn(f"proven        {HOST}  at {fix}", self.output.getvalue())
        self.assertIn(f"proven        {LAB}  at {first}", self.output.getvalue())

    def test_a_pass_without_a_fix_is_flaky(self) -> None:
        self.verdicts[HOST] = "failed"
        self.piece(succeeds=False)
        del self.verdicts[HOST]
        self.assertEqual(self.piece(HOST), [HOST])
        self.assertEqual(self.results()[HOST].verdict, "flaky")
        self.assertFalse(self.is_qualified())

    def test_no_step_uses_the_products_of_a_failed_build(self) -> None:
        self.verdicts[BUILDS[1]] = "failed"
        self.assertEqual(set(self.piece(succeeds=False)), {*BUILDS, *STANDARD})
        del self.verdicts[BUILDS[1]]
        self.assertEqual(self.piece(), [BUILDS[1], HOST, LAB])
        self.assertTrue(self.is_qualified())

    def test_a_slow_host_gets_longer_limits_and_records_no_build(self) -> None:
        with mock.patch("budget.slowdown", return_value=3):
            self.piece()
        self.assertEqual((self.limits[HOST], self.limits[BUILDS[1]]), (3 * 1200, 3 * 3600))
        self.assertEqual({self.results()[name].slowdown for name in [*BUILDS, HOST]}, {3})
        self.assertFalse(self.is_qualified())
        self.assertIn("up to 3 times slower", self.output.getvalue())
        limits = budget.ReleaseBudget(self.root, self.plan())
        self.assertEqual(limits.unmeasured(), [BUILDS[1]])

    def test_a_plan_over_the_budget_fails(self) -> None:
        (self.root / RELEASE_COSTS).write_text(FILES[RELEASE_COSTS].replace("600 1 hosts", "60000 1 hosts"))
        self.commit()
        self.piece("builds", succeeds=False)
        self.assertIn("but its budget is 180", self.output.getvalue())

    def test_the_soak_test_starts_with_the_oldest_step(self) -> None:
        names = [step.name for step in self.plan().soak]
        self.assertEqual(self.piece(is_soak=True), [*BUILDS, *names])
        self.piece(names[0], names[2], is_soak=True)
        self.assertEqual(self.piece(is_soak=True, minutes=3), [names[1], names[3], names[0]])
        self.assertEqual(self.piece(is_soak=True, minutes=1), [names[2]])

    def test_only_a_failure_of_the_soak_test_blocks_a_release(self) -> None:
        slow = "all/VMTests.Slow"
        self.piece()
        self.verdicts[slow] = "failed"
        self.piece(slow, is_soak=True, succeeds=False)
        self.assertFalse(self.is_qualified())
        self.assertNotIn(slow, self.piece(is_soak=True, minutes=20))
        self.commit("Sources/Backup/Backup.swift")
        self.piece()
        self.verdicts[slow] = "inconclusive"
        self.piece(slow, is_soak=True, succeeds=False)
        self.assertFalse(self.is_qualified())
        del self.verdicts[slow]
        self.assertEqual(self.piece(is_soak=True, minutes=5)[0], slow)
        self.assertEqual(self.results()["storm/long"].verdict, "not run")
        self.assertTrue(self.is_qualified())

"""Divides the steps of a checkout between the stages of `make qualify` and `make soak`, as Tests/release.toml declares."""

import re
import tomllib
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import steps
from steps import Step, Target, UsageError

PLAN = "Tests/release.toml"
# The stage that consists of the steps of `make test`, and the name of the group of all steps outside the stages.
STANDARD, SOAK = "standard", "soak"
# The first build is necessary to list the tests. The second one links its programs to RELEASE_PROGRAMS.
TEST_BUILD, PACKAGE_BUILD = "build/tests", "build/packages"
RELEASE_PROGRAMS = ".build-programs"


@dataclass
class Stage:
    """Steps that run before those of the next stage."""

    name: str
    steps: list[Step]
    is_counted: bool
    """Whether its duration counts toward the budget."""


@dataclass
class Plan:
    """The release checks. Each command and each Swift test is in a stage, or else in `soak`."""

    stages: list[Stage]
    soak: list[Step]

    @property
    def qualification(self) -> list[Step]:
        return [step for stage in self.stages for step in stage.steps]

    @property
    def all_steps(self) -> list[Step]:
        return self.qualification + self.soak


def read(root: Path) -> dict[str, Any]:
    """Returns the tables of Tests/release.toml."""
    return tomllib.loads((root / PLAN).read_text())


def load(root: Path, cache: Path) -> Plan:
    """Returns the plan of a checkout whose tests are built. Raises `UsageError` with all mistakes in the declarations."""
    return Planner(root, steps.read_targets(root, cache), *steps.list_tests(root)).plan()


def invariants(root: Path) -> list[str]:
    """Returns the bold sentences in the table of invariants, without their periods."""
    section = (root / "ARCHITECTURE.md").read_text().partition("\n## Invariants\n")[2].partition("\n## ")[0]
    return re.findall(r"^\| \*\*(.+?)\.?\*\*", section, re.MULTILINE)


class Planner:
    """Resolves the names in Tests/release.toml, and collects those that are wrong."""

    def __init__(self, root: Path, targets: dict[str, Target], tests: list[str], tags: dict[str, list[str]]) -> None:
        self.root, self.targets, self.tests, self.tags = root, targets, tests, tags
        self.tables = read(root)
        self.commands = {step.name: step for step in steps.command_steps(root, targets)}
        self.extended = steps.extended_tests(root, tests, set(targets), targets)
        self.problems: list[str] = []
        self.critical = [path for name, modules in self.tables["repeat_all"].items() for path in self.paths(modules, f"repeat_all.{name}")]

    def plan(self) -> Plan:
        stages = [self.stage(name, table) for name, table in self.tables["stages"].items()]
        chosen = [step for stage in stages for step in stage.steps]
        names, tests = [step.name for step in chosen], {test for step in chosen for test in step.tests}
        self.problems += [f"{name} is in the qualification twice." for name in sorted(set(names)) if names.count(name) > 1]
        self.check_needs(chosen)
        self.check_coverage(set(names), tests)
        if self.problems:
            raise UsageError(f"{PLAN} has mistakes:\n  " + "\n  ".join(self.problems))
        # Only a lab test with arguments can have more cases than the qualification runs.
        suites = [
            step for step in self.swift_steps(self.tests, is_all=True)
            if any(test not in tests or step.has_lab and not test.endswith("()") for test in step.tests)]
        commands = [step for step in self.commands.values() if step.name not in names and not step.resumable]
        return Plan(stages, [replace(step, stage=SOAK) for step in commands + suites])

    def stage(self, name: str, table: dict[str, Any]) -> Stage:
        members = self.standard_steps() if name == STANDARD else self.declared_steps(name, table["steps"])
        for step in members:
            step.stage = name
            if table.get("uses_release_programs"):
                step.programs, step.needs = RELEASE_PROGRAMS, [*step.needs, PACKAGE_BUILD]
        return Stage(name, members, table.get("is_counted", True))

    def standard_steps(self) -> list[Step]:
        """Returns the steps of `make test`, which any change repeats."""
        commands = [step for step in self.commands.values() if STANDARD in step.sets]
        suites = self.swift_steps([test for test in self.tests if test not in self.extended])
        return [replace(step, inputs=["."]) for step in commands + suites]

    def declared_steps(self, stage: str, declarations: dict[str, list[str]]) -> list[Step]:
        """Returns the named commands, and one step for the named tests of each suite, so that nested suites share their lab."""
        found = []
        paths_of_tests: dict[str, list[str]] = {}
        for name, modules in declarations.items():
            paths = self.paths(modules, name)
            if name in self.commands:
                found.append(self.with_scope(self.commands[name], paths) if modules else replace(self.commands[name]))
            elif not (tests := [test for test in self.extended if steps.matches(name, test)]):
                self.problems.append(f"{name} is neither a step of Tests/steps.toml nor a test of Tests/extended.txt.")
            elif not modules:
                self.problems.append(f"{name} declares no module.")
            else:
                for test in tests:
                    paths_of_tests.setdefault(test, [self.targets[test.split(".")[0]].path]).extend(paths)
        for step in self.swift_steps(sorted(paths_of_tests)):
            paths = sorted({path for test in step.tests for path in paths_of_tests[test]})
            found.append(self.with_scope(replace(step, name=f"{stage}/{step.name}", sets=[]), paths))
        return found

    def with_scope(self, step: Step, paths: list[str]) -> Step:
        scope = paths + self.critical
        return replace(step, scope=scope, inputs=step.inputs + [path for path in scope if not path.startswith("!")])

    def swift_steps(self, selected: list[str], is_all: bool = False) -> list[Step]:
        return steps.swift_steps(self.root, self.targets, self.tests, self.tags, selected, is_all)

    def paths(self, modules: list[str], owner: str) -> list[str]:
        """Resolves `Module`, `Module/PATH` and `./PATH`. A leading `!` stays, and excludes a file."""
        paths = []
        for entry in modules:
            module, _, rest = entry.removeprefix("!").partition("/")
            if module != "." and module not in self.targets:
                self.problems.append(f"{owner} declares {entry}, but Package.swift has no module {module}.")
                continue
            path = Path(self.targets[module].path if module != "." else ".", rest)
            is_excluded = entry.startswith("!")
            if not ((self.root / path).is_file() if is_excluded else (self.root / path).exists()):
                self.problems.append(f"{owner} declares {entry}, but there is no {'file ' if is_excluded else ''}{path}.")
            paths.append(f"!{path}" if is_excluded else str(path))
        return paths

    def check_needs(self, chosen: list[Step]) -> None:
        earlier: set[str] = set()
        for step in chosen:
            self.problems += [f"{step.name} needs {name}, which no earlier step builds." for name in step.needs if name not in earlier]
            earlier |= {step.name} if step.resumable else set()

    def check_coverage(self, names: set[str], tests: set[str]) -> None:
        """Checks that the qualification runs each test that an invariant or a main path names, and that each invariant names one."""
        documented, mapped = invariants(self.root), self.tables["invariants"]
        self.problems += [f'The invariant "{title}" has no entry.' for title in documented if title not in mapped]
        self.problems += [f'ARCHITECTURE.md has no invariant "{title}".' for title in mapped if title not in documented]
        for title, checks in [*mapped.items(), *self.tables["main_paths"].items()]:
            if not checks:
                self.problems.append(f'"{title}" names no test.')
            self.problems += [
                f'"{title}" names {name}, which the qualification does not run.'
                for name in checks if name not in names and not any(steps.matches(name, test) for test in tests)]

"""Finds the steps of a checkout: the commands in Tests/steps.toml, and the suites of the Swift test bundle."""

import json
import os
import re
import subprocess
import tempfile
import tomllib
from collections import defaultdict
from dataclasses import dataclass, field
from pathlib import Path

BUNDLE = [".build/debug/apusPackageTests.xctest", "--testing-library", "swift-testing"]
# The inputs of every lab, besides the sources of the programs.
LAB_INPUTS = ["Lab", "Web", "Packaging"]


class UsageError(Exception):
    """A problem that the user must correct before any step can run."""


@dataclass
class Step:
    """One process with a verdict. Tests/steps.toml describes the fields of a command."""

    name: str
    command: list[str]
    inputs: list[str]
    sets: list[str] = field(default_factory=list)
    tests: list[str] = field(default_factory=list)
    """The IDs of the Swift tests that the process must run. Empty for other commands."""
    has_lab: bool = False
    exclusive: bool = False
    minutes: float | None = None
    needs: list[str] = field(default_factory=list)
    resumable: bool = False
    requires: str | None = None
    cleanup: str | None = None
    stage: str = ""
    """The stage of the qualification, or `soak`. Empty in `make test`."""
    scope: list[str] | None = None
    """The paths whose change repeats the step in a qualification after it has passed. None stands for all its inputs."""
    programs: str | None = None
    """The directory of the programs that its labs start, relative to the checkout. None stands for the debug build."""


@dataclass
class Target:
    """A target of Package.swift. Its dependencies include the indirect ones."""

    path: str
    is_test: bool
    dependencies: list[str]


def read_targets(root: Path, cache: Path) -> dict[str, Target]:
    """Returns the targets of Package.swift. SwiftPM needs seconds for that, so `cache` keeps its last answer."""
    manifest, file = (root / "Package.swift").read_text(), cache / "package.json"
    saved = json.loads(file.read_text()) if file.exists() else {}
    if saved.get("manifest") != manifest:
        command = [os.environ.get("SWIFT", "swift"), "package", "--scratch-path", str(cache / "package"), "dump-package"]
        output = subprocess.run(command, cwd=root, stdout=subprocess.PIPE, check=True, timeout=600).stdout
        saved = {"manifest": manifest, "targets": json.loads(output)["targets"]}
        replace_file(file, json.dumps(saved))
    return {
        target["name"]: Target(
            target.get("path") or f"Tests/{target['name']}", target["type"] == "test",
            [entry["byName"][0] for entry in target["dependencies"] if "byName" in entry])
        for target in saved["targets"]
    }


def replace_file(path: Path, text: str) -> None:
    """Writes a file so that a killed process leaves either the old or the new content."""
    temporary = path.with_name(f".{path.name}.{os.getpid()}")
    temporary.write_text(text)
    temporary.replace(path)


def inputs_of(root: Path, targets: dict[str, Target], name: str) -> list[str]:
    """Returns the paths that a target depends on: sources, the lab, and the arguments of `Checkout.url`."""
    names = {name, *targets[name].dependencies}
    if "LabTesting" in names:
        names.update(targets["PackagedPrograms"].dependencies)
    paths = {targets[each].path for each in names}
    for directory in [path for path in paths if path.startswith("Tests/")]:
        for source in (root / directory).rglob("*.swift"):
            paths.update(re.findall(r'Checkout\.url\(\s*"([^"]+)"', source.read_text()))
    return sorted({*paths, "Package.swift", "Lab/build.sh", "Tests/XCTMain.swift", *(LAB_INPUTS if "Lab" in names else [])})


def command_steps(root: Path, targets: dict[str, Target]) -> list[Step]:
    """Reads Tests/steps.toml."""
    steps = []
    for name, table in tomllib.loads((root / "Tests/steps.toml").read_text()).items():
        command, values, paths = table.pop("command"), table.pop("each", [""]), table.pop("inputs")
        inputs = [path for entry in paths for path in (inputs_of(root, targets, entry[1:]) if entry.startswith("@") else [entry])]
        for value in values:
            script = ["bash", "-euo", "pipefail", "-c", command.replace("{}", str(value)) if value else command]
            steps.append(Step(name.replace("{}", str(value)), script, inputs, **table))
    return steps


def list_tests(root: Path) -> tuple[list[str], dict[str, list[str]]]:
    """Returns the IDs of the tests in the bundle, such as `Target.Suite/test()`, and the tags of each suite."""
    if not (root / BUNDLE[0]).exists():
        raise UsageError(f"{root / BUNDLE[0]} does not exist. Run: make build-tests")
    with tempfile.NamedTemporaryFile("r") as stream:
        options = ["--list-tests", "--event-stream-version", "0", "--event-stream-output-path", stream.name]
        subprocess.run(BUNDLE + options, cwd=root, stdout=subprocess.DEVNULL, check=True, timeout=300)
        records = [json.loads(line)["payload"] for line in stream]
    tests = sorted(without_location(record["id"]) for record in records if record["kind"] == "function")
    return tests, {record["id"]: record.get("_tags", []) for record in records if record["kind"] == "suite"}


def without_location(test_id: str) -> str:
    return re.sub(r"/[^/]+\.swift:\d+:\d+$", "", test_id)


def matches(name: str, test_id: str) -> bool:
    """Whether a name selects a test. The name can omit the target, or the suffix `Tests` or `LabTests` of the target."""
    target, rest = test_id.split(".", 1)
    return target in (name + "Tests", name + "LabTests") or any(
        text.startswith(name) and text[len(name):len(name) + 1] in ("", ".", "/", "(") for text in (test_id, rest))


def targets_for(root: Path, targets: dict[str, Target], names: list[str]) -> set[str]:
    """Returns the test targets that can have tests with these names, without a build."""
    tests = {name: target.path for name, target in targets.items() if target.is_test and name.endswith("Tests")}
    found = set()
    for word in (re.split(r"[./]", name)[0] for name in names):
        declaration = re.compile(rf"^(struct|enum|final class) {re.escape(word)}\b", re.MULTILINE)
        found |= {word, word + "Tests", word + "LabTests"} & tests.keys() or {
            name for name, path in tests.items() if any(declaration.search(file.read_text()) for file in (root / path).rglob("*.swift"))}
    return found


def extended_tests(root: Path, tests: list[str], built: set[str], targets: dict[str, Target]) -> set[str]:
    """Returns the tests that Tests/extended.txt names."""
    found: set[str] = set()
    for name in re.findall(r"^[^#\s]+", (root / "Tests/extended.txt").read_text(), re.MULTILINE):
        target = name.split(".")[0]
        selected = [test for test in tests if test.startswith(name) and matches(name, test)]
        if not selected and (target in built or target not in targets):
            raise UsageError(f'No test matches "{name}". Correct or remove that line of Tests/extended.txt.')
        found.update(selected)
    return found


def swift_steps(
    root: Path, targets: dict[str, Target], tests: list[str], tags: dict[str, list[str]], selected: list[str], is_all: bool
) -> list[Step]:
    """Groups the selected tests into steps: one for each suite that has a lab or a tag, and one for the rest of each target.

    With all cases (`is_all`), nested suites are steps too, so that each step fits into 20 minutes.
    """
    groups: dict[str, list[str]] = defaultdict(list)
    for test in selected:
        target, suite = test.split(".")[0], test.split("/")[0]
        if ".commandStep" in tags.get(suite, []):
            continue
        if is_all and ".stepPerTest" in tags.get(suite, []):
            groups[test.split("(")[0]].append(test)
        elif suite in tags and (tags[suite] or "LabTesting" in targets[target].dependencies):
            groups[test.rsplit("/", 1)[0] if is_all else suite].append(test)
        else:
            groups[target].append(test)
    inputs = {target: inputs_of(root, targets, target) for target in {name.split(".")[0] for name in groups}}
    steps = []
    for name, members in groups.items():
        target = name.split(".")[0]
        others = [test for test in tests if test.startswith(name) and test not in members]
        # Each expression costs start-up time, so take the shorter list.
        if len(members) < len(others):
            options = [word for test in members for word in ("--filter", "^" + re.escape(test))]
        else:
            options = ["--filter", "^" + re.escape(name)] + [word for test in others for word in ("--skip", "^" + re.escape(test))]
        steps.append(Step(
            f"all/{name}" if is_all else name, ["env", f"ALL={'1' if is_all else ''}", *BUNDLE, "--no-parallel", *options],
            inputs[target], ["extended" if is_all else "standard"], members, has_lab="LabTesting" in targets[target].dependencies,
            exclusive=".exclusive" in tags.get(name.split("/")[0], [])))
    return steps

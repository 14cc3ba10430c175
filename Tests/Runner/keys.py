"""Hashes the inputs of steps. A result applies as long as the key of its step is the same."""

import hashlib
import os
import re
import subprocess
from pathlib import Path

from steps import Step

LEDGER = "Tests/qualification.json"
MANUAL = "Tests/qualification.md"
RELEASE_COSTS = "Tests/release-costs.txt"
# The part of that page that is generated from the ledger. A result must not change the key of any step.
COVERAGE = re.compile(r"(?<=<!-- qualification -->\n).*?(?=<!-- /qualification -->)", re.DOTALL)
IGNORED = re.compile(r"\.git|\.build.*|build-packages|build-repository|__pycache__|Package\.resolved")


def contains(inputs: list[str], path: str) -> bool:
    """Whether a file is one of the inputs, or is in one of them. The entry `!FILE` excludes a file."""
    return "!" + path not in inputs and ("." in inputs or (path + "/").startswith(tuple(entry + "/" for entry in inputs)))


class Keys:
    """The content of a checkout and the versions of the tools, at one moment."""

    def __init__(self, root: Path, paths: list[Path] | None = None) -> None:
        """Reads these files of the checkout, or all except the products of builds."""
        versions = f"{os.environ.get('SWIFT', 'swift')} --version 2>&1 && Lab/setup.sh --versions browser"
        self.tools = subprocess.run(["sh", "-c", versions], cwd=root, stdout=subprocess.PIPE, text=True, check=True, timeout=120).stdout
        # These variables select seeds, cases and programs.
        self.variables = sorted(
            f"{name}={value}" for name, value in os.environ.items()
            if name.startswith("APUS_") and name not in ("APUS_BUILD_CACHE", "APUS_HOSTS_SLOWDOWN", "APUS_RELEASES"))
        if paths is None:
            paths = []
            for directory, subdirectories, names in os.walk(root):
                subdirectories[:] = [name for name in subdirectories if not IGNORED.fullmatch(name)]
                paths += [Path(directory, name) for name in names if not IGNORED.fullmatch(name)]
        self.files = {}
        for path in sorted(path for path in paths if path.is_file()):
            name = str(path.relative_to(root))
            content = COVERAGE.sub("", path.read_text()).encode() if name == MANUAL else path.read_bytes()
            if name not in (LEDGER, RELEASE_COSTS):
                self.files[name] = f"{name} {path.stat().st_mode & 0o100} {hashlib.sha256(content).hexdigest()}"

    def of(self, step: Step) -> str:
        """Returns the hash of all inputs of a step."""
        return self._hash(step, step.inputs)

    def of_scope(self, step: Step) -> str:
        """Returns the hash of the inputs whose change repeats a step that has passed."""
        return self._hash(step, step.inputs if step.scope is None else step.scope)

    def _hash(self, step: Step, inputs: list[str]) -> str:
        lines = [line for name, line in self.files.items() if contains(inputs, name)]
        command = step.command + ([step.programs] if step.programs else [])
        return hashlib.sha256("\n".join([self.tools, *self.variables, *command, *lines]).encode()).hexdigest()[:16]


def git(directory: Path, *arguments: str) -> str:
    return subprocess.run(["git", *arguments], cwd=directory, stdout=subprocess.PIPE, text=True, check=True, timeout=600).stdout.strip()


def tracked_keys(root: Path) -> Keys:
    """Reads only the files that git tracks, so that all checkouts of a commit have the same keys."""
    return Keys(root, [root / name for name in git(root, "ls-files", "-z").split("\0")])

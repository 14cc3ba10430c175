"""Stores the latest result of each step, and decides what it proves."""

import json
from dataclasses import asdict, replace
from pathlib import Path

from execution import Result
from steps import replace_file

STATES = ["proven", "stale", "failed", "flaky", "inconclusive", "not run"]


class Ledger:
    """A JSON file with one line for each step."""

    def __init__(self, path: Path) -> None:
        self.path = path

    def read(self) -> dict[str, Result]:
        return {name: Result(**entry) for name, entry in json.loads(self.path.read_text()).items()} if self.path.exists() else {}

    def write(self, results: dict[str, Result]) -> None:
        entries = {name: {field: value for field, value in asdict(result).items() if value} for name, result in sorted(results.items())}
        replace_file(self.path, "{\n" + ",\n".join(f"{json.dumps(name)}: {json.dumps(entry)}" for name, entry in entries.items()) + "\n}\n")

    def add(self, name: str, result: Result) -> None:
        """Records an attempt. A step that passes after it failed with the same inputs is flaky until its inputs change."""
        results = self.read()
        last, result = results.get(name), replace(result, messages=[])
        if last and last.key == result.key and last.verdict in ("failed", "flaky") and result.verdict != "failed":
            result.verdict = "flaky" if result.verdict == "passed" else last.verdict
        self.write({**results, name: result})


def state(result: Result | None, key: str, scope_key: str = "") -> str:
    """Returns what a result says about a step that now has these keys.

    A pass applies until the scope changes. A failure applies only until any input changes, because its fix can be in any module.
    """
    if result is None or result.verdict in ("not run", "skipped"):
        return "not run"
    if result.verdict == "passed":
        return "proven" if result.key == key or scope_key and result.scope_key == scope_key else "stale"
    return result.verdict if result.key == key else "stale"


def has_failed(result: Result | None) -> bool:
    """Whether the latest verdict of a step is a failure, with any inputs."""
    return result is not None and result.verdict in ("failed", "flaky")

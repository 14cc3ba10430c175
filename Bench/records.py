"""The file format of a benchmark run. A row has the fields of Sources/Testing/Bench/Results/Row.swift."""
import json
import os
from pathlib import Path
from typing import Literal, NotRequired, TypedDict

ROOT = Path(__file__).resolve().parent.parent
RUNS = "Bench/runs"
PUBLISHED = "Bench/published.json"
# The benchmark that checks the instrument, and the verdict that each of its rows must have.
CONTROL = "control"
CONTROL_VERDICTS = {"control-same": "level", "control-delayed": "behind"}


class BenchError(Exception):
    """An error whose message names the cause and the remedy."""


class Peer(TypedDict):
    name: str
    median: float


class Row(TypedDict):
    """apus-bench computes all statistics. The scripts only format them."""
    name: str
    unit: str
    runs: int
    rejected: int
    ours: float
    peer: NotRequired[Peer]
    ratio: NotRequired[float]
    interval: NotRequired[list[float]]
    better: NotRequired[Literal["lower", "higher"]]
    verdict: NotRequired[Literal["ahead", "level", "behind", "noisy"]]
    goal: NotRequired[str]
    outcome: NotRequired[Literal["met", "missed", "undecided"]]
    remark: NotRequired[str]


class Origin(TypedDict):
    """The code and the host that produced a measurement."""
    commit: str
    changes: str  # A digest of the uncommitted changes, or empty.
    host: str  # A digest, so that a published file does not name the host.
    hardware: str


class Report(TypedDict):
    """The output of apus-bench."""
    rows: list[Row]
    notes: list[str]
    stealPercent: float


class Record(TypedDict):
    origin: Origin
    seconds: int
    attempts: int  # How often the benchmark has run. Only the last result is kept.
    report: Report | None  # None if the benchmark failed.


# The default benchmarks, and any others that were requested, by name. The value is None until the benchmark has run.
Run = dict[str, Record | None]


def load(path: Path) -> Run:
    try:
        run = json.loads(path.read_text("utf-8"))
    except ValueError as error:
        raise BenchError(f"{path} is not valid JSON: {error}. Restore or delete the file.") from error
    fields = set(Record.__annotations__)
    if not isinstance(run, dict) or not all(item is None or isinstance(item, dict) and set(item) == fields for item in run.values()):
        raise BenchError(f"{path} is not a benchmark run. Use a file that make bench wrote to {RUNS}.")
    return run


def save(run: Run, path: Path) -> None:
    """Replaces the file atomically, so that a crash keeps the earlier results."""
    path.parent.mkdir(parents=True, exist_ok=True)
    temporary = path.with_suffix(".tmp")
    with temporary.open("w", encoding="utf-8") as file:
        print(json.dumps(run, indent=1), file=file, flush=True)
        os.fsync(file)
    temporary.replace(path)


def reports(run: Run) -> dict[str, Report]:
    """Returns the reports of the benchmarks that succeeded."""
    return {name: record["report"] for name, record in run.items() if record and record["report"]}


def rows_by_name(run: Run) -> dict[str, Row]:
    return {row["name"]: row for report in reports(run).values() for row in report["rows"]}


def control_problem(run: Run) -> str | None:
    """Returns why the controls do not validate the run, or None if they do."""
    rows = rows_by_name(run)
    for name, expected in CONTROL_VERDICTS.items():
        if name not in rows:
            return f"The run lacks the control {name}."
        if rows[name].get("verdict") != expected:
            return f"The control {name} is {rows[name].get('verdict')}, but must be {expected}."
    return None


def single_origin(run: Run) -> Origin:
    """Returns the origin that all records share, and refuses a mixture."""
    origins = [(name, record["origin"]) for name, record in run.items() if record]
    if not origins:
        raise BenchError("The run has no results. Run: make bench")
    first, origin = origins[0]
    for name, other in origins:
        if other != origin:
            raise BenchError(f"{first} and {name} are from different commits or hosts: {origin} and {other}. Run: make bench")
    return origin

"""Runs one step and decides its verdict."""

import json
import os
import re
import subprocess
import sys
import time
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import host
from steps import Step, without_location
from supervise import TIMED_OUT

# The messages of `MissedDeadline`, of an expectation on `eventually`, and of a lab or a test that ran out of time.
MISSED_DEADLINE = re.compile(
    r"Caught error: (Missed deadline: |.*\b(did not respond within|timed out after) \d)|Time limit was exceeded"
    r"|Expectation failed: try await eventually\(")
# A stall explains a missed deadline only within the longest wait of a test.
LONGEST_WAIT_SECONDS = 150
# How long an interrupted build may take to save its progress.
GRACE_SECONDS = 60


@dataclass
class Result:
    """One attempt of a step. The verdict is passed, failed, inconclusive, skipped or unfinished. The ledger adds flaky and not run."""

    verdict: str
    passed: int = 0
    failed: int = 0
    skipped: int = 0
    seconds: float = 0
    cpu: float = 0
    steal: float = 0
    pressure: float = 0
    stalls: int = 0
    key: str = ""
    """The hash of all inputs of the step."""
    scope_key: str = ""
    """The hash of the step's scope. Only the release checks set this field and the next four."""
    commit: str = ""
    stage: str = ""
    started: int = 0
    """In seconds since 1970."""
    slowdown: float = 0
    """How many times the recorded CPU time its host needed."""
    messages: list[str] = field(default_factory=list)


def judge(expected: list[str], exit_code: int, events: list[dict[str, Any]], stalls: list[tuple[float, float]]) -> Result:
    """Decides the verdict of a Swift test process.

    The verdict is inconclusive only if the process ended normally, and each failure is a missed deadline after a stall during its test.
    """
    result, ended, skipped, failed = Result("passed"), set[str](), set[str](), set[str]()
    started: dict[str, float] = {}
    is_explained = True
    for event in events:
        test, now = without_location(event.get("testID", "")), event["instant"]["since1970"]
        text = "\n    ".join(message["text"] for message in event["messages"])
        if event["kind"] in ("testStarted", "testCaseStarted"):
            started[test] = now
        elif event["kind"] == "testEnded":
            ended.add(test)
        elif event["kind"] == "testSkipped":
            if affected := {each for each in expected if each == test or each.startswith(test + "/")} - skipped:
                skipped |= affected
                result.messages.append(text)
        elif event["kind"] == "issueRecorded" and event["issue"].get("isFailure", not event["issue"]["isKnown"]):
            failed.add(test)
            place = event["issue"].get("sourceLocation", {})
            result.messages.append(f"{test} at {place.get('fileID')}:{place.get('line')}: {text[:3000]}")
            since = max(started.get(test, 0), now - LONGEST_WAIT_SECONDS)
            is_explained &= bool(MISSED_DEADLINE.match(text)) and any(start < now and end > since for start, end in stalls)
    # A suite whose lab failed to start has an issue instead of tests.
    missing = [
        test for test in expected
        if test not in ended | skipped | failed and not any(test.startswith(suite + "/") for suite in failed)]
    is_complete = any(event["kind"] == "runEnded" for event in events) and not missing and exit_code == (1 if failed else 0)
    if not is_complete:
        result.messages.append(f"The process ended with code {exit_code}, and {len(missing)} of {len(expected)} tests did not finish.")
    result.passed, result.skipped = len(ended.intersection(expected) - failed), len(skipped)
    if failed or not is_complete:
        result.verdict, result.failed = "inconclusive" if is_complete and is_explained else "failed", max(len(failed), 1)
    elif not result.passed:
        result.verdict = "skipped"
    return result


def execute(step: Step, root: Path, log: Path, limit: int, detector: host.StallDetector, key: str = "") -> Result:
    """Runs a step for at most `limit` seconds. Its verdict is unfinished if it needs longer."""
    stream = log.with_name(log.name + ".events")
    options = ["--event-stream-version", "0", "--event-stream-output-path", str(stream)] if step.tests else []
    environment = {**os.environ, "APUS_CHECKOUT": str(root), "APUS_LAB": str(root / "Lab")}
    if step.programs:
        environment["APUS_PROGRAMS"] = str(root / step.programs)
    with log.open("w") as output:
        def run(command: list[str], seconds: int, grace: int = 0) -> tuple[int, float]:
            supervisor = [sys.executable, "-S", str(Path(__file__).with_name("supervise.py")), str(seconds), str(grace)]
            # Linux shares the CPUs between sessions, and each QEMU has its own. In one session, all steps together would get one share.
            process = subprocess.Popen(
                supervisor + command, cwd=root, env=environment, stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                start_new_session=True)
            _, status, usage = os.wait4(process.pid, 0)
            process.returncode = os.waitstatus_to_exitcode(status)
            return process.returncode, usage.ru_utime + usage.ru_stime

        def clean_up() -> int:
            return run(["bash", "-ec", step.cleanup], 120)[0] if step.cleanup else 0

        # A killed run cannot clean up, so the next one does it first.
        cleanup_code = clean_up()
        began, steal, pressure, stall_count = time.monotonic(), host.steal_seconds(), host.pressure_seconds(), len(detector.stalls)
        code, cpu = run(step.command + options, limit, GRACE_SECONDS if step.resumable else 0)
        seconds = time.monotonic() - began
        cleanup_code = clean_up() or cleanup_code

    stalls, lines = detector.stalls[stall_count:], log.read_text(errors="replace").splitlines()
    if code == TIMED_OUT and seconds >= limit:
        result = Result("unfinished", messages=[f"The step did not finish in {limit} s.", *lines[-20:]])
        # A failure that occurred before the interruption still counts.
        if any(re.match(r"✘ Test .* recorded an issue", line) for line in lines):
            result.verdict, result.failed = "failed", 1
    elif step.tests:
        # A crash can cut the last line.
        records = [json.loads(line) for line in stream.read_text(errors="replace").split("\n")[:-1]] if stream.exists() else []
        result = judge(step.tests, code, [record["payload"] for record in records if record["kind"] == "event"], stalls)
        if result.failed:
            result.messages += [line for line in lines if "Lab logs of" in line] + (lines[-30:] if code > 1 else [])
    elif code or cleanup_code:
        result = Result("failed", failed=1, messages=[*lines[-40:], f"Exit code {code}, and {cleanup_code} from the cleanup."])
    else:
        result = Result("passed", passed=1)
    stream.unlink(missing_ok=True)
    result.seconds, result.cpu, result.stalls, result.key = round(seconds, 1), round(cpu, 1), len(stalls), key
    result.steal, result.pressure = round(host.steal_seconds() - steal, 1), round(host.pressure_seconds() - pressure, 1)
    return result

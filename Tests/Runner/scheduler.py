"""Runs steps in parallel, as far as their recorded CPU use fits the host."""

import os
import queue
import threading
import time
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import host
from execution import Result, execute
from steps import Step

# The time limit of a step, and that of a build, which loses the modules in progress at each interruption.
LIMIT_SECONDS, BUILD_LIMIT_SECONDS = 20 * 60, 60 * 60
# The expected load of the running labs, and of all running steps, as a share of the CPUs. Steps without a lab fill the gaps between the
# bursts of the labs. They cannot starve a lab, because the kernel gives such a step one share of the CPUs, and a lab one for each daemon.
LAB_LIMIT, LOAD_LIMIT = 0.8, 1.15
# No step starts while processes wait for a CPU for more than this share of the time, whoever causes that load.
PRESSURE_LIMIT = 0.7
# How long a qualification observes a busy host before it adds a step. A lab needs that long to reach its load.
SETTLING_SECONDS = 20
# The share of the CPUs that overlapping steps use at best, as measured with `make test`.
UTILIZATION = 0.87


@dataclass(frozen=True)
class Cost:
    """The recorded duration and CPU time of a step, in seconds."""

    seconds: float
    cpu: float

    @property
    def load(self) -> float:
        return self.cpu / max(self.seconds, 1)

    def slowed(self, factor: float) -> "Cost":
        """The cost on a host that needs `factor` times the CPU time. Waits keep their length, and two CPUs share the additional work."""
        return Cost(self.seconds + (factor - 1) * self.cpu / 2, factor * self.cpu)


def cost_of(step: Step, last: Result | None) -> Cost:
    """Estimates a cost from the last result. The duration of a failed attempt says nothing about a complete one."""
    if last and last.verdict == "passed" and not step.resumable:
        return Cost(last.seconds, last.cpu)
    # At most two steps of unknown cost share two CPUs. A lab that first downloads a system shows no pressure until it is too late.
    return Cost(step.minutes * 60, step.minutes * 60) if step.minutes else Cost(300, 240)


def limit_of(step: Step, default: int, slowdown: float = 1) -> int:
    """Returns the time limit of a step in seconds, on a host that needs `slowdown` times the recorded CPU time."""
    return int(slowdown * (BUILD_LIMIT_SECONDS if step.resumable else max(default, 2 * 60 * (step.minutes or 0))))


def fit(steps: list[Step], costs: dict[str, Cost], cpus: float) -> bool:
    """Whether these steps may run at the same time."""
    return (
        not any(step.exclusive for step in steps) and sum(costs[step.name].load for step in steps) <= cpus * LOAD_LIMIT
        and sum(costs[step.name].load for step in steps if step.has_lab) <= cpus * LAB_LIMIT)


def next_step(waiting: list[Step], running: list[Step], costs: dict[str, Cost], cpus: float, seconds_left: float) -> Step | None:
    """Returns the first step that can start now. An idle host takes any step that can finish in time.

    No step overtakes an exclusive one, which would otherwise wait for all others.
    """
    unfinished = {step.name for step in waiting + running}
    for step in waiting:
        cost = costs[step.name]
        if unfinished.intersection(step.needs) or (60 if step.resumable else cost.seconds) > seconds_left:
            continue
        if not running or fit([step, *running], costs, cpus):
            return step
        if step.exclusive:
            break
    return None


def longest_first(steps: list[Step], costs: dict[str, Cost]) -> list[Step]:
    """Sorts steps so that they overlap well. Those that run alone come last."""
    return sorted(steps, key=lambda step: (step.exclusive, -costs[step.name].seconds))


def duration(steps: list[Step], costs: dict[str, Cost], cpus: float) -> float:
    """Returns the seconds that the steps need together if each has its recorded cost."""
    waiting, now = longest_first(steps, costs), 0.0
    running: list[Step] = []
    ends: dict[str, float] = {}
    while waiting or running:
        if step := next_step(waiting, running, costs, cpus, float("inf")):
            waiting.remove(step)
            running.append(step)
            ends[step.name] = now + costs[step.name].seconds
        else:
            step = min(running, key=lambda step: ends[step.name])
            running.remove(step)
            now = ends[step.name]
    alone = sum(costs[step.name].seconds for step in steps if step.exclusive)
    return max(now, alone + sum(costs[step.name].cpu for step in steps if not step.exclusive) / (cpus * UTILIZATION))


class PressureGate:
    """Decides from the measured CPU pressure whether the host can take another step.

    A load that was recorded on a busy host is too low, because the duration includes the time spent waiting for a CPU.
    """

    def __init__(self, cpus: float, settling_seconds: float) -> None:
        self.cpus, self.settling_seconds = cpus, settling_seconds
        self.samples: deque[tuple[float, float]] = deque()

    def observe(self, now: float, pressure_seconds: float) -> None:
        """Records the host's total of waiting time, at most once a second."""
        if not self.samples or now - self.samples[-1][0] >= 1:
            self.samples.append((now, pressure_seconds))
        while len(self.samples) > 2 and now - self.samples[1][0] >= self.settling_seconds:
            self.samples.popleft()

    def is_open(self, now: float, start_times: list[float]) -> bool:
        """Whether a step may start beside the steps that started at these times."""
        if not start_times:
            return True
        if len(start_times) < self.cpus:
            return self._is_calm(since=-2)
        return now - max(start_times) >= self.settling_seconds and self._is_calm(since=-2) and self._is_calm(since=0)

    def _is_calm(self, since: int) -> bool:
        if len(self.samples) < 2:
            return True
        (start, before), (end, after) = self.samples[since], self.samples[-1]
        return (after - before) / (end - start) < PRESSURE_LIMIT


def run_steps(
    steps: list[Step], costs: dict[str, Cost], keys: dict[str, str], root: Path, logs: Path, record: Callable[[Step, Result], None],
    deadline: float = float("inf"), step_limit: int = LIMIT_SECONDS, settling_seconds: float = 0, slowdown: float = 1,
) -> None:
    """Runs the steps in this order of priority, and records each attempt. The monotonic `deadline` interrupts the running steps.

    Only a build has a record of an interrupted attempt, because only a build continues it.
    """
    waiting, detector, repeated, total = list(steps), host.StallDetector(), set(), len(steps)
    running: list[Step] = []
    finished: queue.Queue[tuple[Step, Path, int, Result | Exception]] = queue.Queue()
    cpus = float(os.environ.get("JOBS") or len(os.sched_getaffinity(0)))

    def work(step: Step, limit: int) -> None:
        log = logs / f"{step.name.replace('/', '_')}{'.again' if step.name in repeated else ''}.log"
        try:
            finished.put((step, log, limit, execute(step, root, log, limit, detector, keys.get(step.name, ""))))
        except Exception as error:
            finished.put((step, log, limit, error))

    gate, printed = PressureGate(cpus, settling_seconds), time.monotonic()
    started: dict[str, float] = {}
    while True:
        now = time.monotonic()
        gate.observe(now, host.pressure_seconds())
        is_open = gate.is_open(now, [started[step.name] for step in running])
        if is_open and (step := next_step(waiting, running, costs, cpus, deadline - now)):
            waiting.remove(step)
            running.append(step)
            started[step.name] = now
            limit = max(1, int(min(limit_of(step, step_limit, slowdown), deadline - now)))
            threading.Thread(target=work, args=[step, limit], daemon=True).start()
        if not running:
            return
        if now - printed > 120:
            print(f"Running: {', '.join(step.name for step in running)}", flush=True)
            printed = now
        try:
            step, log, limit, result = finished.get(timeout=1)
        except queue.Empty:
            continue
        if isinstance(result, Exception):
            raise result
        running.remove(step)
        if result.verdict == "unfinished" and not step.resumable and limit == limit_of(step, step_limit, slowdown):
            result.verdict, result.failed = "failed", 1
        if result.verdict == "unfinished" and step.resumable or result.verdict == "inconclusive" and step.name not in repeated:
            repeated.add(step.name)
            waiting.insert(0, step)
        elif result.verdict != "passed":
            waiting = [each for each in waiting if step.name not in each.needs]
        print(f"[{total - len(waiting) - len(running):3}/{total}] {result.verdict:8} {step.name}: {describe(result)}", flush=True)
        printed = time.monotonic()
        if result.verdict != "unfinished":
            for message in result.messages[:60] + ([f"Log: {log}"] if result.failed else []):
                print(f"  {message}", flush=True)
        if result.verdict != "unfinished" or step.resumable:
            record(step, result)


def describe(result: Result) -> str:
    stalls = f", {result.stalls} stalls of the host" if result.stalls else ""
    return f"{result.seconds:.0f} s, {result.cpu:.0f} s of CPU time{stalls}"

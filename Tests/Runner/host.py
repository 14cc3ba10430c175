"""Observes the host: its stalls, its steal time and its CPU pressure."""

import os
import threading
import time
from pathlib import Path

# Half of Corosync's default token timeout.
STALL_SECONDS = 0.5


class StallDetector:
    """Wakes a thread on each CPU every 20 ms, and records when one wakes much too late."""

    def __init__(self) -> None:
        self.stalls: list[tuple[float, float]] = []
        """The start and end of each stall, in seconds since 1970."""
        # Many threads would cost more than they find, and a large host rarely starves a lab.
        for cpu in sorted(os.sched_getaffinity(0))[:4]:
            threading.Thread(target=self.watch, args=[cpu], daemon=True).start()

    def watch(self, cpu: int) -> None:
        os.sched_setaffinity(0, {cpu})
        last = time.monotonic()
        while True:
            time.sleep(0.02)
            now = time.monotonic()
            if now - last > STALL_SECONDS:
                self.stalls.append((time.time() - (now - last), time.time()))
            last = now


def steal_seconds() -> float:
    """The time since boot for which the hypervisor withheld the CPUs."""
    return int(Path("/proc/stat").read_text().split()[8]) / os.sysconf("SC_CLK_TCK")


def pressure_seconds() -> float:
    """The time since boot for which a process waited for a CPU. Zero if the kernel does not measure it."""
    try:
        return int(Path("/proc/pressure/cpu").read_text().split()[4].removeprefix("total=")) / 1e6
    except OSError:
        return 0

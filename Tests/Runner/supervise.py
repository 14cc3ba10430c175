"""supervise.py SECONDS GRACE COMMAND... - runs a command, and then kills everything that it left behind. Exits 124 after SECONDS.

GRACE is the time in seconds that an interrupted build gets to save its progress.

This process adopts the daemons of the command's labs. Their CPU time therefore counts as its own, and they end when the runner is killed.
"""

import contextlib
import ctypes
import os
import signal
import sys
import time
from collections.abc import Callable
from pathlib import Path
from types import FrameType

PR_SET_PDEATHSIG, PR_SET_CHILD_SUBREAPER = 1, 36
TIMED_OUT = 124


def kill_matching(matches: Callable[[bytes, int, int], bool]) -> None:
    """Kills the processes whose name, parent and session match."""
    for file in Path("/proc").glob("[0-9]*/stat"):
        # A process can exit during the search.
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            name, fields = file.read_bytes().split(b"(", 1)[1].rsplit(b")", 1)
            _, parent, _, session = fields.split()[:4]
            if matches(name, int(parent), int(session)):
                os.kill(int(file.parent.name), signal.SIGKILL)


def kill_descendants() -> None:
    """Kills the children, and then the orphans that they leave, until none remains."""
    with contextlib.suppress(ChildProcessError):
        while True:
            kill_matching(lambda name, parent, session: parent == os.getpid())
            os.wait()


def fail_build(seconds: int) -> None:
    """Kills the compilers until no child remains. SwiftPM saves its progress after a compiler has failed, but not after a signal."""
    deadline = time.monotonic() + seconds
    with contextlib.suppress(ChildProcessError):
        while time.monotonic() < deadline:
            kill_matching(lambda name, parent, session: session == os.getpid() and name.startswith((b"swift-frontend", b"clang")))
            if os.waitpid(-1, os.WNOHANG)[0] == 0:
                time.sleep(0.1)


def stop(number: int, _: FrameType | None) -> None:
    grace = int(sys.argv[2])
    # A process in uninterruptible sleep must not block the run.
    signal.signal(signal.SIGALRM, signal.SIG_DFL)
    signal.alarm(grace + 30)
    fail_build(grace)
    kill_descendants()
    os._exit(TIMED_OUT if number == signal.SIGALRM else 128 + number)


def main() -> int:
    for number in (signal.SIGALRM, signal.SIGTERM):
        signal.signal(number, stop)
    for option, value in ((PR_SET_PDEATHSIG, signal.SIGTERM), (PR_SET_CHILD_SUBREAPER, 1)):
        if ctypes.CDLL(None, use_errno=True).prctl(option, value, 0, 0, 0) != 0:
            raise OSError(ctypes.get_errno(), "prctl failed")
    signal.alarm(int(sys.argv[1]))
    # Python ignores these signals, and the command would inherit that.
    command = os.posix_spawnp(sys.argv[3], sys.argv[3:], os.environ, setsigdef=[signal.SIGPIPE, signal.SIGXFSZ])
    while (ended := os.wait())[0] != command:
        pass
    if not os.environ.get("KEEP"):
        kill_descendants()
    code = os.waitstatus_to_exitcode(ended[1])
    return code if code >= 0 else 128 - code


if __name__ == "__main__":
    sys.exit(main())

"""supervise.py SECONDS COMMAND... - runs a command, and then kills everything that it left behind. Exits 124 after SECONDS.

This process adopts the daemons of the command's labs. Their CPU time therefore counts as its own, and they end when the runner is killed.
"""

import contextlib
import ctypes
import os
import signal
import sys
from pathlib import Path
from types import FrameType

PR_SET_PDEATHSIG, PR_SET_CHILD_SUBREAPER = 1, 36
TIMED_OUT = 124


def kill_descendants() -> None:
    """Kills the children, and then the orphans that they leave, until none remains."""
    with contextlib.suppress(ChildProcessError):
        while True:
            for file in Path("/proc").glob("[0-9]*/stat"):
                # A process can exit during the search.
                with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                    if int(file.read_bytes().rsplit(b")", 1)[1].split()[1]) == os.getpid():
                        os.kill(int(file.parent.name), signal.SIGKILL)
            os.wait()


def stop(number: int, _: FrameType | None) -> None:
    # A process in uninterruptible sleep must not block the run.
    signal.signal(signal.SIGALRM, signal.SIG_DFL)
    signal.alarm(30)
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
    command = os.posix_spawnp(sys.argv[2], sys.argv[2:], os.environ, setsigdef=[signal.SIGPIPE, signal.SIGXFSZ])
    while (ended := os.wait())[0] != command:
        pass
    if not os.environ.get("KEEP"):
        kill_descendants()
    code = os.waitstatus_to_exitcode(ended[1])
    return code if code >= 0 else 128 - code


if __name__ == "__main__":
    sys.exit(main())

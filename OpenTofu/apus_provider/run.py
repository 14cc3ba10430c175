"""Coordinates the requests of one plan or one apply.

OpenTofu sends a separate request for each resource, and sends those of unrelated resources in any order. A change can depend on another
one, as when a new network takes the VLAN of a deleted one. Such a request waits until the other one arrives, or until no more arrive.
"""

import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from enum import Enum
from typing import TypeVar

from .client import ApusError, pause
from .command import Command

# The seconds without a request after which OpenTofu has sent all that do not depend on the waiting ones.
QUIET_TIME = 3.0
POLL_INTERVAL = 0.05

Result = TypeVar("Result")


class Fate(Enum):
    """What a run does with an object in its state."""

    # OpenTofu has not planned the object yet, or has tainted it.
    UNDECIDED = 0
    KEPT = 1
    REPLACED = 2
    DELETED = 3


class Run:
    """The requests in progress, and what they have planned."""

    def __init__(self, command: Command, stopping: threading.Event) -> None:
        self.command = command
        # By kind and ID.
        self.fates: dict[tuple[str, str], Fate] = {}
        # The exclusive values, such as a VLAN, that the planned changes free.
        self.released: set[str] = set()
        self._claims: dict[str, object] = {}
        self._stopping = stopping
        self._lock = threading.Lock()
        self._requests = self._waiting = self._changes = self._quiet_periods = 0
        self._last_activity = time.monotonic()

    @contextmanager
    def request(self) -> Iterator[None]:
        """Counts a request while it is in progress."""
        with self._lock:
            self._requests += 1
        try:
            yield
        finally:
            with self._lock:
                self._requests -= 1
                self._last_activity = time.monotonic()

    def identities(self, kind: str, *fates: Fate) -> list[str]:
        """Returns the IDs of the objects that have one of these fates."""
        return sorted(key[1] for key, fate in self.fates.copy().items() if key[0] == kind and fate in fates)

    def claim(self, value: str, owner: object) -> bool:
        """Reserves an exclusive value for a resource. Returns False if another resource has it."""
        with self._lock:
            return self._claims.setdefault(value, owner) == owner

    def wait(self, condition: Callable[[], bool], share: float = 1) -> bool | None:
        """Waits until other requests make a condition true. Returns False if they have all ended without doing so.

        Returns None if this request cannot wait, because OpenTofu could then send no other.
        A request that has an alternative waits only for a `share` of the quiet time, because the other waiting ones might depend on it.
        """
        if condition():
            return True
        with self._lock:
            if self._waiting + 1 >= self.command.parallelism:
                return None
            self._waiting += 1
            self._last_activity, period = time.monotonic(), self._quiet_periods
        try:
            while not condition():
                with self._lock:
                    is_quiet = self._requests <= self._waiting and time.monotonic() - self._last_activity >= QUIET_TIME * share
                    if is_quiet and share == 1:
                        self._quiet_periods += 1
                    if is_quiet or share == 1 and self._quiet_periods != period:
                        return condition()
                pause(self._stopping, POLL_INTERVAL)
            return True
        finally:
            with self._lock:
                self._waiting -= 1

    def count_change(self) -> None:
        """Records that a request has changed the cluster."""
        with self._lock:
            self._changes += 1

    def retry(self, action: Callable[[], Result], loss_share: float = 1) -> Result:
        """Repeats an action that a node has rejected whenever another request has changed the cluster.

        `loss_share` is the share of the quiet time to wait if the action would lower a protection.
        """
        shares = {"refused": 1, "loss-not-accepted": loss_share}
        while True:
            changes = self._changes
            try:
                return action()
            except ApusError as error:
                if error.code not in shares or not self.wait(lambda: self._changes != changes, shares[error.code]):
                    raise

"""Prints the order in which an interface leaves its bridge, changes its traffic control filters, and joins another bridge.

Usage: port-events.py READY_FILE BRIDGE

The script creates READY_FILE when it listens, and exits when an interface joins BRIDGE. One netlink socket receives all events, so they
have the kernel's order.
"""

import itertools
import socket
import struct
import sys
from collections.abc import Iterator
from pathlib import Path

RTMGRP_LINK, RTMGRP_TC = 1, 8
RTM_NEWLINK, RTM_DELLINK, RTM_NEWTFILTER, RTM_DELTFILTER = 16, 17, 44, 45


def events(listener: socket.socket, bridge: str) -> Iterator[tuple[int, str]]:
    """Yields the index of an interface and its event."""
    master = struct.pack("=HHI", 8, 10, socket.if_nametoindex(bridge))  # IFLA_MASTER
    while True:
        message = listener.recv(65536)
        kind, family, index = struct.unpack_from("=4xH10xB3xi", message)
        if kind in (RTM_NEWTFILTER, RTM_DELTFILTER):
            yield index, "filter"
        elif family == socket.AF_BRIDGE and kind == RTM_DELLINK:
            yield index, "left"
        elif family == socket.AF_BRIDGE and kind == RTM_NEWLINK and master in message:
            yield index, "joined"


def main() -> None:
    """Prints the events of the interface that joins the bridge, without repetitions."""
    ready, bridge = sys.argv[1:]
    history: dict[int, list[str]] = {}
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, socket.NETLINK_ROUTE) as listener:
        listener.bind((0, RTMGRP_LINK | RTMGRP_TC))
        Path(ready).touch()
        for index, event in events(listener, bridge):
            history.setdefault(index, []).append(event)
            if event == "joined" and "left" in history[index]:
                print("\n".join(name for name, _ in itertools.groupby(history[index])))
                return


if __name__ == "__main__":
    main()

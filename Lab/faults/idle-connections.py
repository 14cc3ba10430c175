"""Checks that a guest's firewall keeps idle connections to its echo port.

Usage: idle-connections.py DIRECTORY ADDRESS...

The script opens a TCP connection to each address and creates DIRECTORY/ready. Then it opens a new UDP flow every few milliseconds until
DIRECTORY/stop exists, and creates DIRECTORY/stopped. When DIRECTORY/check exists, the firewall must drop new connections, and each earlier
connection must still get a reply.
"""

import itertools
import socket
import sys
import time
from pathlib import Path

ECHO_PORT = 7
# Below the ephemeral ports, which other probes use.
FIRST_PORT, LAST_PORT = 10_000, 32_000


def is_answered(address: str, port: int, timeout: float) -> bool:
    """Sends one datagram from a port, and waits for its echo."""
    with socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_DGRAM) as udp:
        udp.bind(("", port))
        udp.settimeout(timeout)
        udp.sendto(b"ping", (address, ECHO_PORT))
        try:
            return udp.recv(16) == b"ping"
        except TimeoutError:
            return False


def main(signals: Path, addresses: list[str]) -> None:
    """Runs the check, and exits with a message if it fails."""
    streams = [socket.create_connection((address, ECHO_PORT), timeout=30) for address in addresses]
    (signals / "ready").touch()
    flows: list[tuple[str, int]] = []
    for address, port in zip(itertools.cycle(addresses), range(FIRST_PORT, LAST_PORT)):
        if (signals / "stop").exists():
            break
        if not is_answered(address, port, 30):
            sys.exit(f"The first datagram from port {port} to {address} was lost.")
        flows.append((address, port))
        time.sleep(0.005)
    (signals / "stopped").touch()
    while not (signals / "check").exists():
        time.sleep(0.05)
    for stream in streams:
        stream.sendall(b"!")
        if stream.recv(1) != b"!":
            sys.exit("An idle TCP connection was closed.")
    for address, port in flows:
        if not is_answered(address, port, 10):
            sys.exit(f"The flow from port {port} to {address} was lost ({len(flows)} flows).")
    if any(is_answered(address, LAST_PORT, 1) for address in addresses):
        sys.exit("The firewall accepts new connections, so the check proves nothing.")


if __name__ == "__main__":
    main(Path(sys.argv[1]), sys.argv[2:])

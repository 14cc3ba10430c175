"""Administers the Ceph cluster of a lab over one connection. cluster.sh runs it, and the lab limits its time."""

import json
import os
import signal
import subprocess
import sys
import threading
import time

import rados

POOL = "apus"
PLACEMENT_GROUPS = 8
# With these settings, Ceph detects a lost host in seconds.
TIMEOUTS = """[global]
mon_lease = 1
mon_election_timeout = 1
mon_tick_interval = 1
paxos_propose_interval = 0.1
mon_client_ping_interval = 1
mon_client_ping_timeout = 2
mon_client_hunt_interval = 1
osd_heartbeat_interval = 1
osd_heartbeat_grace = 4
osd_mon_report_interval = 1
mon_osd_adjust_heartbeat_grace = false
"""


def command(prefix, data="", **fields):
    status, output, message = cluster.mon_command(json.dumps({"prefix": prefix, "format": "json", **fields}), data.encode())
    if status != 0:
        sys.exit(f"ceph {prefix} failed: {message}")
    return output


def wait_until(description, condition):
    print(f"Waiting until {description}.", flush=True)
    while not condition():
        time.sleep(0.2)


def add_osd(number, uuid):
    command("osd new", uuid=uuid, id=int(number))


def initialize():
    command("config assimilate-conf", TIMEOUTS)
    command("osd pool create", pool=POOL, pg_num=PLACEMENT_GROUPS)
    command("osd pool application enable", pool=POOL, app="rbd")


def print_states():
    """Prints the state of each placement group. The OSDs answer the query, so it works without a manager."""
    cluster.wait_for_latest_osdmap()
    for number in range(PLACEMENT_GROUPS):
        group = f"{cluster.pool_lookup(POOL)}.{number:x}"
        status, output, _ = cluster.pg_command(group, json.dumps({"prefix": "query", "pgid": group, "format": "json"}), b"")
        print(json.loads(output)["state"] if status == 0 else "unknown")


def wait(osd_count):
    """Waits for that many OSDs, and for the pool. If no OSD is missing, the pool must also have recovered."""
    def osds():
        return json.loads(command("osd stat"))

    def is_ready():
        # A query to an OSD that restarts can get lost or crash librados, so a child process sends it.
        query = subprocess.run(["timeout", "--signal=KILL", "5", sys.executable, __file__, "print-states"], stdout=subprocess.PIPE)
        if query.returncode != 0:
            print(f"The query of the placement groups ended with status {query.returncode}.", flush=True)
            return False
        return all(states <= set(state.split("+")) for state in query.stdout.decode().split())

    wait_until(f"{osd_count} OSDs are up", lambda: osds()["num_up_osds"] == int(osd_count))
    replicas = json.loads(command("osd pool get", pool=POOL, var="size"))["size"]
    states = {"active", "clean"} if replicas <= osds()["num_osds"] == int(osd_count) else {"active"}
    wait_until(f"all placement groups are {'+'.join(sorted(states))}", is_ready)


def wait_for_manager():
    def is_reporting():
        states = json.loads(command("status"))["pgmap"].get("pgs_by_state", [])
        return [state["state_name"] for state in states] == ["active+clean"]

    # The manager of Debian 13 cannot load its Python modules. The lab needs none of them.
    command("health mute", code="MGR_MODULE_DEPENDENCY", sticky=True)
    wait_until("the manager reports clean placement groups", is_reporting)


def measure_stall():
    """Writes to several objects until SIGTERM, and prints the longest time between two completed rounds in seconds."""
    stop = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stop.set())
    pool = cluster.open_ioctx(POOL)
    longest, last = 0.0, time.monotonic()
    while not stop.is_set():
        time.sleep(0.2)
        for write in [pool.aio_write_full(f"probe{number}", b"x") for number in range(2 * PLACEMENT_GROUPS)]:
            write.wait_for_complete()
            if write.get_return_value() < 0:
                sys.exit(f"A write failed: {os.strerror(-write.get_return_value())}")
        longest, last = max(longest, time.monotonic() - last), time.monotonic()
    print(longest)


with rados.Rados(conffile=os.environ["CEPH_CONF"]) as cluster:
    actions = {action.__name__: action for action in (add_osd, initialize, print_states, wait, wait_for_manager, measure_stall)}
    actions[sys.argv[1].replace("-", "_")](*sys.argv[2:])

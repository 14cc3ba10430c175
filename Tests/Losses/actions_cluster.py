"""Requests for nodes, networks, users and the settings of the cluster. None of them names a loss."""

import base64
import hmac
import time

from actions_vms import definition_of, is_stopped
from node_api import Json
from oracle import name_of
from session import Session, sends

PASSWORD = "correct horse battery staple"


@sends("pauseNode", "resumeNode", slow=True)
def drain_node(session: Session) -> None:
    node = session.pick(["n1", "n2"])
    session.send("pauseNode", node, body={"drain": True})
    session.send("resumeNode", node, body={"failback": False})


@sends("shutDownCluster", "saveCluster", "resumeNode", slow=True, weight=2)
def shut_down(session: Session) -> None:
    session.send("saveCluster" if session.sent["saveCluster"] < session.sent["shutDownCluster"] else "shutDownCluster")
    for node in session.nodes["hq"]:
        session.send("resumeNode", node, body={"failback": False})


def vacate_second_node(session: Session) -> None:
    """Drains n2, and moves the VMs that a drain leaves there."""
    session.send("pauseNode", "n2", body={"drain": True})
    for vm in [vm for vm in session.state.vms if vm["owner"] == "n2"]:
        if not is_stopped(vm):
            session.send("stopMachine", name_of(vm), body={"force": True})
        session.send("moveMachine", name_of(vm), body={"node": "n1"})


@sends("pauseNode", "stopNode", "startNode", "resumeNode", slow=True)
def stop_node(session: Session) -> None:
    """The check follows the start, because the snapshots of a VM cannot be listed while its owner is down."""
    vacate_second_node(session)
    if session.send("stopNode", "n2", body={"force": False}, node="n1", settles=False):
        session.require("startNode", "n2", node="n2", settles=False)
    session.send("resumeNode", "n2", body={"failback": False}, node="n1")


@sends("evictNode", "makeToken", "addNode", "pauseNode", "resumeNode", slow=True)
def replace_node(session: Session) -> None:
    vacate_second_node(session)
    if session.send("evictNode", "n2", body={"force": False}, node="n1") is None:
        session.send("resumeNode", "n2", body={"failback": False}, node="n1")
        return
    token = session.require("makeToken", body={"lifetimeSeconds": 600}, node="n2")["token"]
    session.require("addNode", body={"token": token, "validation": {}}, node="n1")


@sends("confirmNodeOff", "fenceNode", "forceQuorum", "destroyCluster", "setUpSingleServer", slow=True, refused=True)
def misuse_healthy_cluster(session: Session) -> None:
    """These requests are for failed nodes, lost quorums, standalone hosts, and a cluster with another name."""
    session.send("confirmNodeOff", "n2", node="n1")
    session.send("fenceNode", "n2", node="n1")
    session.send("forceQuorum", body={"reason": "test"})
    session.send("destroyCluster", body={"name": "dr", "localOnly": False, "force": session.chance(0.5)})
    session.send("setUpSingleServer", body={"path": str(session.directory / "single")})


@sends("setWitness", slow=True)
def set_witness(session: Session) -> None:
    session.send("setWitness", body={"witness": "none", "force": False})
    session.require("setWitness", body={"witness": "auto", "force": True})


@sends("setQuorum", "setMemory", "setBalancing", "setFencingOrder", "setFenceDevice", "setSignOn", "noteEvent", slow=True)
def change_settings(session: Session) -> None:
    session.send("setQuorum", body={"secondsUntilStop": session.pick([60, 120])})
    session.send("setMemory", body={"percent": session.pick([100, 150])})
    session.send("setBalancing", body={"cpuPercent": session.pick([80, 90])})
    session.send("setFencingOrder", body={"order": ["reservations", "agent"]})
    session.send("setFenceDevice", "n2", body={})
    session.send("setSignOn", body={})
    session.send("noteEvent", body={"sentence": "A note."})


@sends(
    "whatIf", "auditLog", "searchEvents", "startOutlook", "previewChange", "hashGuestPassword", "traceFirewall", "changeHostNetwork",
    slow=True)
def query(session: Session) -> None:
    """These requests use POST, but must change nothing."""
    vm = session.vm(lambda vm: definition_of(vm)["interfaces"])
    packet = {"direction": "in", "ipProtocol": 6, "source": "10.77.0.1", "destination": "10.77.0.2", "port": 22}
    session.send("whatIf", body={"nodes": ["n1"]})
    session.send("auditLog", body={"limit": 5})
    session.send("searchEvents", body={"limit": 10})
    session.send("previewChange", definition_of(vm)["name"], body={"definition": definition_of(vm) | {"description": "Preview"}})
    session.send("startOutlook", body=definition_of(vm) | {"tags": None})
    session.send("hashGuestPassword", body={"password": PASSWORD})
    session.send("traceFirewall", name_of(vm), body={"packet": packet})
    session.send("changeHostNetwork", body={"isPlan": True})


@sends("acknowledgeWarning", "withdrawAcknowledgment", slow=True)
def acknowledge(session: Session) -> None:
    report = session.get("/v1/cluster/protection")
    warning = session.pick([problem["id"] for problem in report["problems"] + report.get("notices", []) if problem.get("canAcknowledge")])
    if session.send("acknowledgeWarning", warning, body={"reason": "test"}):
        session.send("withdrawAcknowledgment", warning)


@sends("setNetwork", "removeNetwork", "setDeviceMapping", "removeDeviceMapping", slow=True)
def add_and_remove_objects(session: Session) -> None:
    session.send("setNetwork", body={"name": "private", "isIsolated": session.chance(0.5)})
    session.send("removeNetwork", "private")
    session.send("setDeviceMapping", body={"name": "gpu", "kind": "pci", "entries": []})
    session.send("removeDeviceMapping", "gpu")


@sends("setReceiver", "testReceiver", "removeReceiver", slow=True)
def notify(session: Session) -> None:
    """The webhook is a closed port on the lab's SAN host."""
    receiver: Json = {"name": "hook", "leastSeverity": "error", "channel": {"webhook": {"url": "http://10.72.0.254:9/"}}}
    session.send("setReceiver", body={"receiver": receiver})
    session.send("testReceiver", "hook")
    session.send("removeReceiver", "hook")


def one_time_code(key: bytes) -> str:
    """Returns the current TOTP code (RFC 6238)."""
    digest = hmac.digest(key, int(time.time() // 30).to_bytes(8), "sha1")
    return f"{(int.from_bytes(digest[digest[-1] & 15:][:4]) & 0x7FFF_FFFF) % 1_000_000:06}"


@sends("setUser", "makeAccessToken", "removeAccessToken", "setSecondFactor", "removeSecondFactor", "removeUser", slow=True)
def manage_user(session: Session) -> None:
    key = session.random.randbytes(20)
    session.send("setUser", "anna", body={"role": "operator", "password": PASSWORD, "tags": ["web"]})
    session.send("makeAccessToken", "anna", body={"label": "script"})
    session.send("removeAccessToken", "anna", "script")
    session.send("setSecondFactor", "anna", body={"key": base64.b32encode(key).decode(), "code": one_time_code(key)})
    session.send("removeSecondFactor", "anna")
    session.send("removeUser", "anna")


@sends("startValidation", "cancelValidation", slow=True)
def validate(session: Session) -> None:
    """The storage tests are offered the disks that hold the VMs."""
    disks = [volume["id"] for volume in session.state.volumes if volume["extents"]]
    request = {"nodes": ["n1", "n2"], "tokens": [], "tests": ["storage"], "skip": [], "disks": disks, "shares": []}
    session.send("startValidation", body=request)
    if started := session.send("startValidation", body=request | {"tests": [], "disks": []}, node="n1", settles=False):
        session.send("cancelValidation", started["id"], node="n1")

"""The routes and fields of the Apus API that the provider uses.

The client accepts only these routes, and mypy allows only these fields. A test compares both with the OpenAPI document.
"""

from dataclasses import dataclass
from typing import Any, Generic, NotRequired, TypedDict, TypeVar


class APIError(TypedDict):
    code: str
    message: str


class Task(TypedDict):
    id: str
    outcome: NotRequired[str]
    problem: NotRequired[str]
    step: NotRequired[str]
    fraction: NotRequired[float]
    completedBytes: NotRequired[int]


class TaskReport(TypedDict):
    task: Task
    result: NotRequired[Any]
    error: NotRequired[APIError]


class ClusterStatus(TypedDict):
    isOpen: bool


class File(TypedDict):
    name: str
    text: str


class ApplyRequest(TypedDict):
    files: list[File]
    isPlan: bool
    restart: bool
    force: bool


class Step(TypedDict):
    action: str
    name: str
    summary: str
    changes: list[str]
    outcome: str
    source: NotRequired[str]
    after: NotRequired[str]
    error: NotRequired[str]


class ProtectionLoss(TypedDict):
    vm: NotRequired[str]
    protection: str
    message: str


class ApplyReport(TypedDict):
    steps: list[Step]
    notices: list[str]
    losses: NotRequired[list[ProtectionLoss]]


class Adapter(TypedDict):
    name: str
    mac: str
    network: NotRequired[str]
    ruleSets: NotRequired[list[str]]


class Definition(TypedDict):
    id: str
    name: str
    displayName: NotRequired[str]
    interfaces: list[Adapter]
    isTemplate: NotRequired[bool]


class Machine(TypedDict):
    definition: Definition
    isIncomplete: NotRequired[bool]


class GuestInterface(TypedDict):
    addresses: list[str]
    mac: NotRequired[str]


class Guest(TypedDict):
    interfaces: list[GuestInterface]


class Replication(TypedDict):
    role: str
    site: str


class VMStatus(TypedDict):
    machine: Machine
    state: str
    planned: NotRequired[Definition]
    guest: NotRequired[Guest]
    replication: NotRequired[Replication]
    failoverSource: NotRequired[str]


class RelocatedVM(TypedDict):
    id: str
    site: str
    hasLeft: bool


class StopRequest(TypedDict):
    force: bool


class NodeFacts(TypedDict):
    apusVersion: str
    memoryTotalMiB: int
    bridges: list[str]


class Node(TypedDict):
    name: str
    address: str
    state: NotRequired[str]
    facts: NotRequired[NodeFacts]


class Volume(TypedDict):
    label: str


class DiskContent(TypedDict):
    clusterSharedVolume: NotRequired[Volume]


class Disk(TypedDict):
    content: DiskContent
    byteCount: int
    freeByteCount: NotRequired[int]
    volumeState: NotRequired[str]


class Image(TypedDict):
    name: str
    displayName: NotRequired[str]
    volume: str
    byteCount: int
    digest: NotRequired[str]


Body = TypeVar("Body")
Reply = TypeVar("Reply")


@dataclass
class Route(Generic[Body, Reply]):
    """An endpoint. The path has at most one parameter."""

    method: str
    path: str


APPLY = Route[ApplyRequest, ApplyReport]("POST", "/v1/apply")
CLUSTER = Route[None, ClusterStatus]("GET", "/v1/cluster")
DISKS = Route[None, list[Disk]]("GET", "/v1/disks")
EXPORT = Route[None, list[File]]("GET", "/v1/export")
IMAGES = Route[None, list[Image]]("GET", "/v1/images")
NODES = Route[None, list[Node]]("GET", "/v1/nodes")
RELOCATED_VMS = Route[None, list[RelocatedVM]]("GET", "/v1/relocated-machines")
STOP_VM = Route[StopRequest, Any]("POST", "/v1/machines/{name}/stop")
VM = Route[None, VMStatus]("GET", "/v1/machines/{name}")
VMS = Route[None, list[VMStatus]]("GET", "/v1/machines")
WAIT_FOR_TASK = Route[None, TaskReport]("GET", "/v1/tasks/{id}/wait")

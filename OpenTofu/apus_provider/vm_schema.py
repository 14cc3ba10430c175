"""The attributes of apus_vm. Those of the VM definition come from vm_settings.json, which is generated from `VMSettings`."""

import json
from pathlib import Path
from typing import Any

from .schema import Attribute, Attributes

TABLES = json.loads((Path(__file__).parent / "vm_settings.json").read_text(encoding="utf-8"))
# The table of each section. Any other section is a string that contains YAML or JSON.
SECTIONS = {"disks": "disk", "networks": "adapter", "cloudInit": "cloudInit"}
SECRETS = ("passwordHash", "userData")


def _table(name: str) -> Attributes:
    # The provider chooses the UUID, and exports it as `id`.
    return tuple(_attribute(setting) for setting in TABLES[name] if setting["key"] != "uuid")


def _attribute(setting: dict[str, Any]) -> Attribute:
    key, description = setting["key"], setting["description"]
    if key in SECTIONS:
        return Attribute(key, "object", description, collection=None if key == "cloudInit" else "list", children=_table(SECTIONS[key]))
    return Attribute(
        key, "yaml" if key == "firmware" or setting["type"] == "section" else setting["type"], description,
        role="required" if setting["isRequired"] else "setting", collection="list" if setting["isList"] else None,
        default=None if setting["isList"] else setting.get("default"), is_sensitive=key in SECRETS)


DEFINITION = _table("vm")

POLICY = Attribute(
    "policy", "object", "High availability policy. If it is omitted, the policy does not change.",
    children=(
        Attribute("start", "string", "Whether the VM restarts after a node failure: auto or manual."),
        Attribute("priority", "string", "Priority: high, normal or low."),
        Attribute("after", "string", "VMs that must be ready before this VM starts.", collection="list"),
        Attribute("ready", "string", "Readiness check: running, agent, port:NUMBER or a time."),
        Attribute("readyTimeout", "string", "How long dependent VMs wait for the readiness check."),
        Attribute("balance", "bool", "Whether load balancing can migrate the VM."),
        Attribute("owners", "string", "The only nodes that can run the VM.", collection="list"),
        Attribute("prefer", "string", "Preferred nodes, in order of preference.", collection="list"),
        Attribute("apart", "string", "Anti-affinity group."),
        Attribute("together", "string", "Affinity group."),
        Attribute("failures", "string", "Failover limit, such as 3/6h."),
        Attribute("failback", "string", "When the VM returns to a preferred node: never, always, or hours such as 22-6."),
        Attribute("drain", "string", "How the VM leaves a node that is drained: live, quick, stop or save."),
        Attribute("drainDowntime", "string", "Longest pause when a drain retries a migration."),
    ))

# The fields of the document that the node does not export.
STATE = Attribute("state", "string", "Power state: running or stopped. If it is omitted, the provider neither starts nor stops the VM.")
SOURCES = (
    Attribute("from", "string", "Template whose disks a new VM copies. A change replaces the VM."),
    Attribute("image", "yaml", "Image for the first disk of a new VM, or jsonencode({ DISK = IMAGE }). A change replaces the VM."),
    Attribute("volume", "string", "Volume of a new VM. The default is the volume with the most free space."),
)

OPTIONS = (
    Attribute("restart", "bool", "Whether to restart a running VM for changes that need it.", "option"),
    Attribute("addressTimeout", "number", "Seconds to wait for the guest agent to report an address after a start.", "option"),
    Attribute("forceStop", "bool", "Whether a destroy powers off the VM. The default is to do so if a shutdown fails.", "option"),
)
OUTPUTS = (
    Attribute("id", "string", "UUID of the VM.", "output"),
    Attribute("addresses", "string", "IP addresses that the guest agent has last reported, with IPv4 first.", "output", "list"),
    Attribute("macAddresses", "string", "MAC address of each network adapter.", "output", "map"),
    Attribute("restartRequired", "bool", "Whether changes are waiting for the next start.", "output"),
    Attribute("changes", "string", "In a plan, the steps that the cluster will run.", "output", "list"),
)

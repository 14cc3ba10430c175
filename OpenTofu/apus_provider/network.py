"""The resource apus_network."""

from . import api
from .attachable import Attachable
from .messages import Rejection
from .resource import Instance, Plan
from .schema import UNKNOWN, Attribute, Values


class Network(Attachable):
    kind = "network"
    noun = "network"
    description = "A VM network."
    settings = (
        Attribute("name", "string", "Name of the network. A change replaces the network, which no VM may use.", "required"),
        Attribute("uplink", "string", "Interface that connects the network on every node. Without it, the network is local to each node."),
        Attribute("vlan", "number", "VLAN ID on the uplink."),
        Attribute("isolated", "bool", "Whether the VMs on the network are isolated from each other."),
        Attribute("note", "string", "Description of the network."),
    )
    others = (Attribute("id", "string", "Name of the network.", "output"),)

    def plan_update(self, config: Values, prior: Instance) -> Plan:
        # Two networks cannot have the same VLAN, so the old one must be deleted first.
        is_renamed = config["name"] is UNKNOWN or config["name"].lower() != prior.values["id"]
        plan = Plan({**config, "id": UNKNOWN}, ["name"]) if is_renamed else super().plan_update(config, prior)
        kept = [] if is_renamed else self.exclusive_values(config)
        self.run.released.update(value for value in self.exclusive_values(prior.snapshot) if value not in kept)
        return plan

    def is_named_by(self, adapter: api.Adapter, name: str) -> bool:
        return adapter.get("network") == name

    def exclusive_values(self, values: Values) -> list[str]:
        if values["uplink"] in (None, "", UNKNOWN) or values["vlan"] is UNKNOWN:
            return []
        return [f"the untagged traffic of {values['uplink']}" if values["vlan"] is None else f"VLAN {values['vlan']} on {values['uplink']}"]

    def is_resolved_by_plan(self, error: Rejection, config: Values) -> bool:
        if error.code != "refused" or any(problem.attribute != "vlan" for problem in error.problems):
            return False
        outcome = self.run.wait(lambda: self.run.released.issuperset(self.exclusive_values(config)))
        if outcome is None:
            self.warn(config["name"], "the apply fails unless this plan frees its VLAN", str(error))
        return outcome is not False

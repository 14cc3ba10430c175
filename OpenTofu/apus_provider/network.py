"""The resource apus_network."""

from .resource import Instance, Resource
from .schema import Attribute


class Network(Resource):
    kind = "network"
    noun = "network"
    description = "A VM network."
    settings = (
        Attribute("name", "string", "Name of the network. A change replaces the network.", "required"),
        Attribute("uplink", "string", "Interface that connects the network on every node. Without it, the network is local to each node."),
        Attribute("vlan", "number", "VLAN ID on the uplink."),
        Attribute("isolated", "bool", "Whether the VMs on the network are isolated from each other."),
        Attribute("note", "string", "Description of the network."),
    )
    others = (Attribute("id", "string", "Name of the network.", "output"),)

    def tolerates_refusal(self, prior: Instance | None) -> bool:
        # A new network can take the VLAN of one that the same plan deletes.
        return prior is None

"""The resource apus_rule_set."""

from . import api
from .attachable import Attachable
from .schema import Attribute


class RuleSet(Attachable):
    kind = "rule-set"
    noun = "rule set"
    description = "A firewall rule set."
    settings = (
        Attribute("name", "string", "Name of the rule set. It cannot change while an adapter lists it.", "required"),
        Attribute("description", "string", "Description of the rule set."),
        Attribute("priority", "number", "Rule sets with a lower number are evaluated first. The default is 100."),
        Attribute("tags", "string", "The rule set applies to the VMs that have one of these tags.", collection="list"),
        Attribute("rules", "string", "Rules in the order of evaluation, such as `in accept tcp port 22 # SSH`.", collection="list"),
    )
    others = (Attribute("id", "string", "Name of the rule set.", "output"),)

    def is_named_by(self, adapter: api.Adapter, name: str) -> bool:
        return name in adapter.get("ruleSets", [])

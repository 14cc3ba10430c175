"""The resource apus_rule_set."""

from .resource import Resource
from .schema import Attribute


class RuleSet(Resource):
    kind = "rule-set"
    noun = "rule set"
    description = "A firewall rule set."
    settings = (
        Attribute("name", "string", "Name of the rule set. A change replaces the rule set.", "required"),
        Attribute("description", "string", "Description of the rule set."),
        Attribute("priority", "number", "Rule sets with a lower number are evaluated first. The default is 100."),
        Attribute("tags", "string", "The rule set applies to the VMs that have one of these tags.", collection="list"),
        Attribute("rules", "string", "Rules in the order of evaluation, such as `in accept tcp port 22`.", collection="list"),
    )
    others = (Attribute("id", "string", "Name of the rule set.", "output"),)

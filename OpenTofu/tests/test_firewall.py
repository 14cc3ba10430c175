"""Manages a rule set together with a VM that names it."""

from .harness import LabTest

CONFIGURATION = """
resource "apus_rule_set" "web" {
  name  = "web"
  rules = ["in accept TCP port 80,443"]
}

resource "apus_vm" "web" {
  name     = "web"
  memory   = "64MiB"
  networks = [{ name = "lan", bridge = "br0", rule_sets = [apus_rule_set.web.name], rules = ["in accept udp port 1,2"], outbound = "drop" }]
}
"""


class Firewall(LabTest):
    def test_life_cycle(self) -> None:
        self.apply(CONFIGURATION)
        status = self.get("/v1/cluster/rule-sets")[0]
        self.assertEqual((status["ruleSet"]["rules"], status["vms"]), (["in accept tcp port 80,443"], ["web"]))
        self.assertEqual(self.vms()["web"]["machine"]["definition"]["interfaces"][0]["rules"], ["in accept udp port 1,2"])
        self.assert_empty_plan()

        self.shell("apus firewall set web --add-rule 'in accept' --tag shop; apus vm firewall add web in accept")
        self.assertIn("2 changed", self.apply())
        self.assertNotIn('"in accept"', self.shell("apus export"))
        self.assert_empty_plan()

        self.configure(CONFIGURATION.replace(', outbound = "drop"', ""))
        self.assertIn("would accept outbound connections", self.tofu("plan", status=1))
        self.assertIn("APUS_ACCEPT_LOSS=firewall", self.tofu("apply -auto-approve", status=1))
        self.assertIn("1 changed", self.tofu("apply -auto-approve", variables="APUS_ACCEPT_LOSS=firewall"))
        self.assertIn("2 destroyed", self.tofu("destroy -auto-approve"))
        self.assertEqual(self.get("/v1/cluster/rule-sets"), [])

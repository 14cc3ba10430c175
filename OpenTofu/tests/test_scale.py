"""Runs many operations in parallel, as OpenTofu does for a large configuration."""

from .harness import LabTest

VMS = """
    resource "apus_network" "lan" { name = "lan" }
    resource "apus_vm" "app" {
      count = %d
      name = "app${count.index}"
      memory = "64MiB"
      disks = [{ name = "root", size = "4MiB" }]
      networks = [{ name = "lan", network = apus_network.lan.name }]
    }
    """


class Scale(LabTest):
    def test_many_vms(self) -> None:
        self.assertIn("101 added", self.apply(VMS % 100))
        self.assert_empty_plan()
        self.shell("apus vm set app7 memory=96MiB")
        self.assertIn("0 added, 1 changed, 90 destroyed", self.apply(VMS % 10))
        memory = {name: status["machine"]["definition"]["memoryMiB"] for name, status in self.vms().items()}
        self.assertEqual(memory, {f"app{index}": 64 for index in range(10)})
        self.tofu("destroy -auto-approve")
        self.assertEqual(self.vms(), {})

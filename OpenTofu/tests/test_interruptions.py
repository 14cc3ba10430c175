"""Interrupts OpenTofu or its node during an apply. The VM has no guest, so it neither reports an address nor shuts down."""

import os
import signal
import subprocess

from .harness import TOFU, LabTest, lab, run, wait_until

VM = """
    resource "apus_vm" "web" {
      name = "web"
      memory = "64MiB"
      disks = [{ name = "root", size = "4MiB" }]
      policy = { owners = ["n1"] }
      state = "%s"
      address_timeout = %d
      force_stop = true
    }
    """


class Interruptions(LabTest):
    def tearDown(self) -> None:
        self.remove_all()

    def start_apply(self, text: str) -> "subprocess.Popen[str]":
        """OpenTofu gets its own process group, as in a terminal."""
        self.configure(text)
        process = self.start(f"exec setsid --wait bash -c 'echo $$ >pid; exec {TOFU} apply -auto-approve'")
        self.addCleanup(process.terminate)
        return process

    def interrupt_creation(self, number: int) -> "subprocess.Popen[str]":
        process = self.start_apply(VM % ("running", 600))
        wait_until(lambda: self.vms().get("web", {}).get("state") == "running", "the VM runs")
        os.killpg(int((self.directory / "pid").read_text()), number)
        return process

    def test_killed(self) -> None:
        self.interrupt_creation(signal.SIGKILL).communicate()
        original = self.vms()["web"]
        self.configure(VM % ("running", 0))

        self.tofu("workspace new other")
        self.assertIn("already exists", self.apply(status=1))
        self.tofu("workspace select default")
        self.shell("head -c 1M /dev/zero >other.img")
        other = (VM % ("running", 0)).replace("force_stop", f'image = "{self.directory}/other.img"\n force_stop')
        self.assertIn("from another source", self.apply(other, 1))
        self.assertIn("an earlier apply has created it", self.apply(VM % ("running", 0)))
        resumed = self.vms()["web"]
        self.assertEqual((resumed["machine"], resumed["processID"]), (original["machine"], original["processID"]))
        self.assert_empty_plan()
        self.tofu("destroy -auto-approve")
        self.assertEqual(self.vms(), {})

    def test_control_c(self) -> None:
        output = self.interrupt_creation(signal.SIGINT).communicate()[0]
        self.assertIn("The operation was interrupted", " ".join(output.split()))
        identity = self.vms()["web"]["machine"]["definition"]["id"].lower()
        self.assertIn("0 destroyed", self.apply(VM % ("running", 0)))
        self.assertEqual(self.state()["resources"][0]["instances"][0]["attributes"]["id"], identity)

    def test_unsaved_state(self) -> None:
        self.apply('resource "apus_network" "lan" { name = "lan" }')
        (self.directory / "terraform.tfstate").unlink()
        self.assertIn("an earlier apply has created it", self.apply())
        # After a refresh has found the network in the state, the marker is gone.
        self.assert_empty_plan()
        self.tofu("state rm apus_network.lan")
        self.assertIn("already exists", self.apply(status=1))

    def test_with_node_failure(self) -> None:
        # The name makes this test the last one, because n2 has not rejoined when it ends.
        self.assertIn("no address within 1 s", self.apply(VM % ("running", 1)))
        process = self.start_apply(VM % ("stopped", 0))
        # The provider uses n2, which waits for the guest.
        wait_until(
            lambda: any(task["title"] == "Shutting down web" and "outcome" not in task for task in self.get("/v1/tasks")),
            "the shutdown has started")
        run(*lab("kill", "n2"))
        self.addCleanup(run, *lab("power-on", "n2"))
        wait_until(lambda: any(node["state"] == "down" for node in self.get("/v1/nodes")), "n2 is down")
        self.shell("apus vm stop web --force")
        self.assertIn("1 changed", self.finish(process))
        self.assert_empty_plan()

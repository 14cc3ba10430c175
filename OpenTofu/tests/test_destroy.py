"""Changes outside OpenTofu do not block a destroy. Each test starts with an empty cluster."""

from .harness import LabTest, resource, vm


class Destroy(LabTest):
    def tearDown(self) -> None:
        self.remove_all()

    def test_drift(self) -> None:
        """No plan can revert these changes."""
        drifts = {
            "grown": "apus vm set grown disk.root=8MiB", "thin": "apus vm convert-disks thin thin",
            "template": "apus vm set template memory=96MiB; apus vm set template template=yes",
            "renamed": "apus vm rename renamed other; apus vm start other",
            "taken": "apus vm delete taken --yes; echo '{name: taken, memory: 96M}' | apus apply -",
            "saved": "apus vm start saved; apus vm save saved; apus vm set saved description=changed",
            "paused": "apus vm start paused; apus vm pause paused"}
        disks = '{ name = "root", size = "4MiB", thin = false }'
        self.apply("".join(vm(name, "force_stop = true", disks=disks, label=name) for name in drifts))
        self.shell("; ".join(drifts.values()))
        self.assertIn("cannot shrink", self.tofu("plan", 1))
        self.tofu("plan -destroy -out=saved")
        self.tofu("plan", variables="TF_CLI_ARGS_plan=-destroy")
        self.assertIn("6 destroyed", self.tofu("destroy -auto-approve"))
        self.assertEqual({name: status["machine"]["definition"]["memoryMiB"] for name, status in self.vms().items()}, {"taken": 96})

    def test_guest_ignores_the_shutdown(self) -> None:
        self.apply(vm("web") + vm("db", "force_stop = false", label="db"))
        self.shell("apus vm start web; apus vm start db")
        output = self.tofu("destroy -auto-approve", 1)
        self.assertIn("Warning: VM web: powered off", output)
        self.assertIn("force_stop", output[output.index("Error:"):])
        self.assertEqual({name: status["state"] for name, status in self.vms().items()}, {"db": "running"})

    def test_objects_in_use(self) -> None:
        """The names are plain text, so OpenTofu deletes the network and the rule set at the same time as the VM."""
        objects = resource("network", "office", 'uplink = "bond0"') + resource("rule_set", "web", 'tags = ["shop"]')
        self.apply(objects)
        objects += vm("web", 'tags = ["shop"]\n networks = [{ name = "lan", network = "office" }]')
        self.apply(objects + resource("backup_plan", "nightly", f'repository = "{self.directory}/backups"\n vms = [apus_vm.web.name]'))
        output = self.tofu("destroy -auto-approve")
        self.assertIn("4 destroyed", output)
        self.assertNotIn("Warning", output)

    def test_other_vms_keep_their_protection(self) -> None:
        plan = resource("backup_plan", "nightly", f'repository = "{self.directory}/backups"\n depends_on = [apus_vm.web]')
        self.apply(vm("web") + plan + resource("network", "office"))
        self.assertIn("web would leave", self.tofu("destroy -auto-approve -target=apus_backup_plan.it", 1))
        self.create("{name: foreign, memory: 64M, networks: [{name: lan, network: office}]}")
        output = self.tofu("plan -destroy")
        self.assertIn("because foreign uses it", output)
        self.assertIn("foreign would leave", output)
        self.assertIn("APUS_ACCEPT_LOSS=backup", self.tofu("destroy -auto-approve", 1))
        self.assertIn("tofu state rm", self.tofu("destroy -auto-approve", 1, "APUS_ACCEPT_LOSS=backup"))
        self.assertEqual(list(self.vms()), ["foreign"])

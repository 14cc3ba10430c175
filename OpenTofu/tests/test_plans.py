"""A plan that succeeds can be applied. Each test starts with an empty cluster."""

from .harness import LabTest, resource, vm

ON_BRIDGE = 'networks = [{ name = "lan", bridge = "br0" }]'
ON_NETWORK = 'networks = [{ name = "lan", network = apus_network.it.name }]'
UPLINK = 'uplink = "bond0"\n vlan = %d'


class Plans(LabTest):
    def tearDown(self) -> None:
        self.remove_all()

    def backup_plan(self, name: str, body: str) -> str:
        return resource("backup_plan", name, f'repository = "{self.directory}/backups"\n {body}')

    def names(self, path: str, field: str) -> list[str]:
        return [status[field]["name"] for status in self.get(f"/v1/cluster/{path}")]

    def test_network_in_use(self) -> None:
        office = resource("network", "office", UPLINK % 20)
        self.apply(office + vm("web", ON_NETWORK))
        self.assertIn("Cannot delete the network office, because web uses it", self.rejected_plan(vm("web", ON_BRIDGE)))
        self.assertIn("Cannot rename the network office", self.rejected_plan(office.replace("office", "staff") + vm("web", ON_NETWORK)))
        self.configure(office + vm("web", ON_NETWORK))
        self.assertIn("Cannot replace the network office", self.tofu("plan -replace=apus_network.it", 1))
        # The two steps that the error recommends.
        self.apply(office + vm("web", ON_BRIDGE))
        self.assertIn("which this plan deletes", self.rejected_plan(vm("web", ON_NETWORK.replace("apus_network.it.name", '"office"'))))
        self.apply(office.replace("office", "staff") + vm("web", ON_NETWORK))
        self.assertEqual(self.names("networks", "network"), ["staff"])
        self.assertIn("2 destroyed", self.apply(""))

    def test_rule_set_in_use(self) -> None:
        adapter = 'tags = ["shop"]\n networks = [{ name = "lan", bridge = "br0", rule_sets = [%s] }]'
        rules = resource("rule_set", "web", 'tags = ["shop"]\n rules = ["in accept tcp port 80"]')
        self.apply(rules + vm("web", adapter % "apus_rule_set.it.name"))
        self.assertIn("Cannot delete the rule set web, because web uses it", self.rejected_plan(vm("web", adapter % "")))
        renamed = rules.replace('"web"', '"http"')
        self.assertIn("Cannot rename the rule set web", self.rejected_plan(renamed + vm("web", adapter % "apus_rule_set.it.name")))

        self.apply(rules + vm("web", adapter % ""))
        self.assertIn("APUS_ACCEPT_LOSS=firewall", self.rejected_plan(vm("web", adapter % "")))
        self.configure(renamed + vm("web", adapter % ""))
        self.assertIn("0 added, 1 changed, 0 destroyed", self.tofu("apply -auto-approve", variables="APUS_ACCEPT_LOSS=firewall"))
        self.assertEqual(self.names("rule-sets", "ruleSet"), ["http"])
        self.assert_empty_plan()

    def test_backup_plan_in_use(self) -> None:
        def text(name: str, count: int) -> str:
            return vm("app${count.index}", f"count = {count}") + self.backup_plan(name, "vms = apus_vm.web[*].name")

        self.apply(text("nightly", 2))
        self.assertIn("0 added, 1 changed, 0 destroyed", self.apply(text("daily", 2)))
        self.assertEqual(self.names("backups", "plan"), ["daily"])
        self.assert_empty_plan()
        self.assertIn("APUS_ACCEPT_LOSS=backup", self.rejected_plan(text("daily", 2).replace("apus_vm.web[*].name", '["app0"]')))
        # A VM that the plan deletes loses nothing.
        self.assertIn("1 changed, 1 destroyed", self.apply(text("daily", 1)))
        self.assertIn("APUS_ACCEPT_LOSS=backup", self.rejected_plan(vm("app0", "count = 1")))
        self.assertIn("2 destroyed", self.apply(""))

    def test_conflicts(self) -> None:
        self.create("{name: other, memory: 64M}", "{kind: network, name: foreign, uplink: bond0, vlan: 30}")
        mac = 'networks = [{ name = "lan", bridge = "br0", mac = "52:54:00:00:00:09" }]'
        for text, message in [
            (vm("other"), "The VM other already exists"), (resource("network", "foreign"), "The network foreign already exists"),
            (resource("network", "a", UPLINK % 30), "vlan: Network foreign already uses"),
            (vm("web") + vm("web", label="twin"), "also has the name web"),
            (vm("a", mac) + vm("b", mac, label="b"), "also has the MAC address"),
            (resource("network", "a", UPLINK % 20) + resource("network", "b", UPLINK % 20, "b"), "also has VLAN 20 on bond0"),
            (vm("web", disks='{ name = "root", size = "9TiB" }'), "disks[0].size: No volume can store"),
        ]:
            with self.subTest(message):
                self.assertIn(message, self.rejected_plan(text))

    def test_successors(self) -> None:
        """OpenTofu deletes and creates unrelated resources at the same time."""
        self.apply(vm("web", 'state = "running"\n force_stop = true') + resource("network", "office", UPLINK % 20))
        output = self.apply(vm("web", label="new") + resource("network", "staff", UPLINK % 20, "new"))
        self.assertIn("2 added, 0 changed, 2 destroyed", output)
        self.assertNotIn("Warning", output)
        self.assertIn("2 destroyed", self.tofu("apply -auto-approve -replace=apus_vm.new -replace=apus_network.new"))

    def test_unknown_values(self) -> None:
        self.create("{name: web, memory: 2G, disks: [{name: root, size: 4M}], cloudInit: {user: anna, userData: '#!/bin/sh'}}")
        cloud_init = 'cloud_init = { user = "anna", user_data = "#!/bin/sh" }\n'
        self.configure(vm("web", cloud_init, "2GiB"))
        self.tofu("import apus_vm.web web")
        late = 'resource "terraform_data" "late" { input = "8MiB" }\n'
        # The state has the spelling "2 GiB". The node cannot preview a new disk without a size.
        disks = '{ name = "root", size = "4MiB" }, { name = "data", size = terraform_data.late.output }'
        self.assertIn("1 added, 1 changed", self.apply(late + vm("web", cloud_init + "vcpus = 2", "2GiB", disks)))
        self.assert_empty_plan()

    def test_unknown_value_hides_no_other_error(self) -> None:
        self.apply(vm("web"))
        text = vm("web", "description = terraform_data.late.output", disks='{ name = "root", size = "2MiB" }')
        self.assertIn("cannot shrink", self.rejected_plan(text + 'resource "terraform_data" "late" { input = "text" }'))

    def test_explicit_default(self) -> None:
        self.apply(vm("web"))
        before = self.shell("apus export")
        self.apply(vm("web", "tpm = false"))
        self.assertEqual(self.shell("apus export"), before)
        self.assert_empty_plan()

    def test_unbootable_guest(self) -> None:
        self.create("{name: win, memory: 64M, guest: windows, disks: [{name: root, size: 4M, bus: sata}]}")
        self.configure(vm("win"))
        self.tofu("import apus_vm.web win")
        self.assertIn("win would lose Secure Boot", self.tofu("plan", 1))
        output = self.tofu("plan", variables="APUS_ACCEPT_LOSS=secure-boot,tpm")
        self.assertIn("Warning: VM win: the guest might not boot after this change", output)
        for advice in ('firmware = "uefi"', 'guest = "windows"', "secure_boot = true", "tpm = true", 'bus = "sata"'):
            self.assertIn(advice, output[output.index("the guest might not boot"):])
        self.configure(vm("win", 'guest = "windows"', disks='{ name = "root", bus = "sata" }'))
        self.assertNotIn("Warning", self.assert_empty_plan())

    def test_rename(self) -> None:
        self.apply(vm("app1", 'state = "running"\n force_stop = true'))
        self.create("{name: other, memory: 64M}")
        for text, message in [
            (vm("app2", 'state = "running"'), 'name: Cannot rename app1 while it runs.'),
            (vm("other", 'state = "stopped"'), "name: Another VM has the name other"),
        ]:
            errors = self.rejected_plan(text)
            self.assertIn(message, errors)
            self.assertNotRegex(errors, "(?i)uuid|--")

"""Names as typed, rule comments and `needs_backup`. Each test starts with an empty cluster."""

from .harness import LabTest, resource, vm

CONFIGURATION = """
    resource "apus_vm" "base" {
      name = "Debian 12"
      template = true
      memory = "64MiB"
      image = data.apus_images.all.by_name["Blank Disk"].name
      disks = [{ name = "root" }]
      needs_backup = false
    }
    data "apus_images" "all" {}
    resource "apus_vm" "pc" {
      name = "WIN11-PC01"
      from = apus_vm.base.name
      memory = "64MiB"
      disks = [{ name = "root" }]
      networks = [{ name = "lan", bridge = "br0", rules = ["in accept TCP port 3389 # RDP, for Anna: #1"] }]
    }
    resource "apus_vm" "office" {
      name = "Büro: PC #2?"
      memory = "64MiB"
      policy = { after = [apus_vm.pc.name] }
    }
    """


class Names(LabTest):
    def tearDown(self) -> None:
        self.remove_all()

    def test_stable_plan(self) -> None:
        self.shell("head -c 1M /dev/zero >blank.img; apus image add blank.img --name 'Blank Disk'")
        self.addCleanup(self.shell, "apus image remove blank-disk --yes")
        text = CONFIGURATION + resource("rule_set", "admin", 'rules = ["in accept tcp port 22 # SSH"]')
        repository = f'repository = "{self.directory}/backups"\n'
        text += resource("backup_plan", "nightly", repository + "vms = [apus_vm.pc.name, apus_vm.office.name]")
        self.apply(text)
        definitions = {name: status["machine"]["definition"] for name, status in self.vms().items()}
        self.assertEqual({item["displayName"] for item in definitions.values()}, {"Debian 12", "WIN11-PC01", "Büro: PC #2?"})
        self.assertEqual(definitions["win11-pc01"]["interfaces"][0]["rules"], ["in accept tcp port 3389 # RDP, for Anna: #1"])
        self.assertIs(definitions["debian-12"]["needsBackup"], False)
        self.assert_empty_plan()

        # The identifier of a source replaces no VM.
        text = text.replace("from = apus_vm.base.name", 'from = "debian-12"')
        text = text.replace('data.apus_images.all.by_name["Blank Disk"].name', '"blank-disk"') + """
            data "apus_templates" "all" {}
            output "names" { value = [data.apus_templates.all.templates["debian-12"].name, keys(data.apus_templates.all.by_name)[0]] }
            """
        self.assertIn("0 added, 0 changed, 0 destroyed", self.apply(text))
        self.assertEqual(self.state()["outputs"]["names"]["value"], ["Debian 12", "Debian 12"])

        self.assertIn("0 added, 2 changed", self.apply(text.replace("# SSH", "# Admins").replace("for Anna", "for Ben")))
        self.assertRegex(self.shell("apus export"), "(?s)# Admins.*for Ben")
        self.assert_empty_plan()
        self.assertIn("5 destroyed", self.tofu("destroy -auto-approve"))

    def test_import_and_spelling(self) -> None:
        self.create("{name: WIN11-PC01, memory: 64M, disks: [{name: root, size: 4M}], state: running}")
        self.configure(vm("WIN11-PC01"))
        for name in ("WIN11-PC01", "win11-pc01"):
            self.shell("rm -f terraform.tfstate")
            self.tofu(f"import apus_vm.web {name}")
            self.assert_empty_plan()
        # Only the spelling changes, so the VM can keep running.
        process = self.vms()["win11-pc01"]["processID"]
        for name, display_name in (("Win11 PC01", "Win11 PC01"), ("win11-pc01", None)):
            self.assertIn("1 changed", self.apply(vm(name)))
            status = self.vms()["win11-pc01"]
            self.assertEqual((status["machine"]["definition"].get("displayName"), status["processID"]), (display_name, process))
            self.assert_empty_plan()

    def test_same_identifier(self) -> None:
        self.assertIn("also has the name web-1", self.rejected_plan(vm("Web_1") + vm("Web 1", label="twin")))
        self.create("{name: Web.1, memory: 64M}")
        self.assertIn("tofu import ADDRESS 'Web 1'", self.rejected_plan(vm("Web 1")))

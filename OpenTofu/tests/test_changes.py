"""Changes, import, ownership and errors. Each test starts with an empty cluster."""

import json

from .harness import N1, LabTest, manual_examples, run, vm


class Changes(LabTest):
    def tearDown(self) -> None:
        self.remove_all()

    def test_restart_and_disks(self) -> None:
        run("apus", "lab", "guest", self.directory / "guest.img")
        disks = '{ name = "root" }, { name = "data", size = "4MiB" }'
        body = f'image = "{self.directory}/guest.img"\n state = "running"\n address_timeout = 300\n'
        body += 'networks = [{ name = "lan", bridge = "br0" }]\n'
        self.apply(vm("web", body, "192MiB", disks))
        process = self.vms()["web"]["processID"]

        output = self.apply(vm("web", body, "200MiB", disks))
        self.assertIn("memory: 200 MiB (was 192 MiB), at the next start", output)
        self.assertIn("set restart = true", output)
        self.assertEqual(self.vms()["web"]["processID"], process)
        self.assertTrue(self.state()["resources"][0]["instances"][0]["attributes"]["restart_required"])
        self.assert_empty_plan()

        self.assertIn("this plan restarts the VM", self.apply(vm("web", body + "restart = true", "200MiB", disks)))
        self.assertEqual(self.vms()["web"]["machine"]["definition"]["memoryMiB"], 200)

        self.shell("apus vm stop web --force")
        self.assertIn('"stopped" -> "running"', self.tofu("plan -detailed-exitcode", 2))
        body = body.replace("running", "stopped")
        self.assertIn("cannot shrink", self.apply(vm("web", body, "200MiB", disks.replace("4MiB", "2MiB")), 1))

        # A disk that is added after the plan is not in the plan, so it must stay attached.
        self.configure(vm("web", body, "200MiB", '{ name = "root" }'))
        self.assertIn("this plan detaches data", self.tofu("plan -out=saved"))
        self.shell("apus vm set web disk.late=4MiB")
        self.assertIn("inconsistent final plan", self.tofu("apply saved", 1))
        self.assertEqual(len(self.vms()["web"]["machine"]["definition"]["disks"]), 3)
        self.assertIn("this plan detaches data, late", self.apply())
        self.assertEqual([disk["name"] for disk in self.vms()["web"]["machine"]["detached"]], ["data", "late"])

        self.configure(vm("web", body.replace("guest.img", "other.img"), "200MiB", '{ name = "root" }'))
        self.assertIn("is not a file on the node", self.tofu("plan", 1))
        self.shell("cp guest.img other.img")
        identity = self.vms()["web"]["machine"]["definition"]["id"]
        output = self.apply()
        self.assertIn("must be replaced", output)
        self.assertNotIn("Warning", output)
        self.assertNotEqual(self.vms()["web"]["machine"]["definition"]["id"], identity)

    def test_ignored_changes(self) -> None:
        body = 'description = "%s"\n lifecycle { ignore_changes = [memory, disks] }'
        self.apply(vm("web", body % "first"))
        self.shell("apus vm set web memory=96MiB disk.late=4MiB")
        self.assert_empty_plan()
        self.apply(vm("web", body % "second"))
        definition = self.vms()["web"]["machine"]["definition"]
        self.assertEqual(
            (definition["description"], definition["memoryMiB"], [disk["name"] for disk in definition["disks"]]),
            ("second", 96, ["root", "late"]))
        self.assert_empty_plan()

    def test_import(self) -> None:
        self.shell("ip link add spare0 type veth peer name spare1")
        self.addCleanup(self.shell, "ip link delete spare0")
        self.create(
            "{kind: network, name: office, uplink: spare0, vlan: 20}",
            """{name: old, memory: 1G, vcpus: 2, description: "Größe 🚀\\n${x}: #", tags: [b, a], firmware: {kernel: /k, commandLine: ''},
                disks: [{name: root, size: 4M, thin: true, iops: 100}], networks: [{name: lan, network: office, macFilter: false}],
                cloudInit: {userData: "#!/bin/secret", network: {version: 2, ethernets: {lan: {dhcp4: true}}}},
                policy: {priority: high, owners: [n1, n2], balance: false, failback: 22-6}}""",
            f"{{kind: backup-plan, name: nightly, repository: {self.directory}/backups, keep: 3d}}")
        objects = [("apus_vm", "old"), ("apus_network", "office"), ("apus_backup_plan", "nightly")]
        self.configure("".join(f'import {{\n to = {kind}.it\n id = "{name}"\n}}\n' for kind, name in objects))
        before = self.shell("apus export")
        self.tofu("plan -generate-config-out=generated.tf")
        self.assertIn("3 imported, 0 added, 0 changed", self.apply())
        self.assert_empty_plan()
        self.assertNotIn("secret", (self.directory / "generated.tf").read_text())

        # A configuration that a person would write: other spellings, explicit defaults, omitted values and a source.
        self.shell("rm generated.tf terraform.tfstate")
        body = """
            vcpus = 2
            on_crash = "restart"
            from = "gone"
            description = "Größe 🚀\\n$${x}: #"
            tags = ["b", "a"]
            firmware = jsonencode({ kernel = "/k" })
            networks = [{ name = "lan", network = "office", mac_filter = false, model = "virtio" }]
            cloud_init = { user_data = "#!/bin/secret", network = NETWORK }
            """
        network = self.vms()["old"]["machine"]["definition"]["cloudInit"]["network"]
        body = body.replace("NETWORK", json.dumps(network))
        self.configure(vm("old", body, "1024MiB", '{ name = "root", iops = 100 }'))
        self.assertIn("There is no VM none", self.tofu("import apus_vm.web none", 1))
        self.tofu(f"import apus_vm.web {self.vms()['old']['machine']['definition']['id']}")
        self.assert_empty_plan()
        # An option can be added and removed, and changes only the state.
        for option in ("restart = true", ""):
            self.assertIn("1 changed", self.apply(vm("old", body + option, "1024MiB", '{ name = "root", iops = 100 }')))
        self.assertEqual(self.shell("apus export"), before)

        output = self.apply(vm("old", body.replace("secret", "private"), "1024MiB", '{ name = "root", iops = 200 }'))
        self.assertIn("cloudInit.userData: changed", output)
        self.assertNotRegex(output, "secret|private|-> null")
        self.assertEqual(self.vms()["old"]["machine"]["definition"]["cloudInit"]["userData"], "#!/bin/private")
        self.assert_empty_plan()

    def test_references(self) -> None:
        self.shell("head -c 1M /dev/zero >blank.img; apus image add blank.img")
        self.addCleanup(self.shell, "apus image remove blank --yes")
        text = manual_examples()[1].replace("/mnt/nas/apus", f"{self.directory}/backups") + """
            data "apus_nodes" "all" {}
            data "apus_volumes" "all" {}
            data "apus_images" "all" {}
            resource "terraform_data" "late" { input = "first" }
            resource "apus_vm" "base" {
              name = "base"
              template = true
              memory = "64MiB"
              image = data.apus_images.all.images["blank"].name
              volume = one(keys(data.apus_volumes.all.volumes))
              disks = [{ name = "root" }]
            }
            resource "apus_vm" "app" {
              count = 2
              name = "app${count.index}"
              from = apus_vm.base.name
              memory = "65536KiB"
              description = terraform_data.late.output
              disks = [{ name = "root" }]
              networks = [{ name = "lan", network = apus_network.office.name }]
              policy = {
                start = "manual", priority = "low", ready = "agent", ready_timeout = "2min", balance = false, apart = "a", together = "b"
                owners = keys(data.apus_nodes.all.nodes), prefer = ["n2"], failures = "3/6h", failback = "always", drain = "quick"
                drain_downtime = "1500ms", after = []
              }
            }
            """
        self.apply(text)
        self.assertEqual(self.vms()["app1"]["machine"]["definition"]["description"], "first")
        self.assert_empty_plan()

        # An unknown value, a new spelling and renamed VMs that the backup plan lists, in one apply.
        text = text.replace("first", "second").replace("65536KiB", "64M").replace('"app${', '"web${')
        identity = self.vms()["app1"]["machine"]["definition"]["id"]
        self.assertIn("some changes are not known yet", self.apply(text))
        definition = self.vms()["web1"]["machine"]["definition"]
        self.assertEqual((definition["id"], definition["description"]), (identity, "second"))
        self.assert_empty_plan()

        self.create("{kind: network, name: office, uplink: bond0, vlan: 30, isolated: true, note: changed}")
        self.assertIn("vlan = 30 -> 20", self.apply())
        self.assertEqual(self.get("/v1/cluster/networks")[0]["network"], {"name": "office", "uplink": "bond0", "vlan": 20})
        self.apply(text.replace('keep       = "7d,4w"', 'at = "3:15"\n every = "240min"\n time_zone = "Europe/Berlin"\n verify = false'))
        self.assert_empty_plan()
        self.tofu("destroy -auto-approve")
        self.assertEqual([self.vms(), self.get("/v1/cluster/networks"), self.get("/v1/cluster/backups")], [{}, [], []])

    def test_foreign_objects(self) -> None:
        foreign = ["{name: web, memory: 96M, disks: [{name: root, size: 4M}]}", "{kind: network, name: lan, note: foreign}"]
        self.create(*foreign)
        before = self.shell("apus export")
        for _ in range(2):
            output = self.apply(vm("web") + 'resource "apus_network" "lan" { name = "lan" }', 1)
            self.assertIn("The VM web already exists", output)
            self.assertIn("The network lan already exists", output)
        self.tofu("destroy -auto-approve")
        self.assertEqual(self.shell("apus export"), before)
        self.create("{name: web, state: absent}", "{kind: network, name: lan, state: absent}")

        # Another VM takes the name between the plan and the apply.
        self.configure(vm("web"))
        self.tofu("plan -out=saved")
        self.create(foreign[0])
        self.assertIn("The VM web already exists", self.tofu("apply saved", 1))
        self.create("{name: web, state: absent}")

        self.apply(vm("web"))
        self.shell("apus vm set web name=renamed")
        self.assertIn('"renamed" -> "web"', self.apply())
        self.create("{name: web, state: absent}")
        self.create(foreign[0])
        self.assertIn("The VM web already exists", self.tofu("plan", 1))
        self.tofu("destroy -auto-approve -refresh=false")
        self.assertEqual(self.vms()["web"]["machine"]["definition"]["memoryMiB"], 96)

    def test_failed_start(self) -> None:
        self.assertIn("Start VM web", self.apply(vm("web", 'state = "running"\n firmware = jsonencode({ kernel = "/missing" })'), 1))
        self.assertEqual(self.state()["resources"][0]["instances"][0]["status"], "tainted")
        self.assertIn("1 added, 0 changed, 1 destroyed", self.apply(vm("web", 'state = "running"\n force_stop = true')))
        # The VM has no guest that could shut down.
        self.tofu("destroy -auto-approve")
        self.assertEqual(self.vms(), {})

    def test_errors(self) -> None:
        self.configure(vm("web"))
        for variables, message in [
            ("APUS_CA_PATH=", f"Cannot verify the certificate of {N1}"), ("APUS_CA_PATH=/missing", "Cannot read the CA certificate"),
            ("APUS_TOKEN=wrong", "rejected the token"), ("APUS_TOKEN=", "needs a valid token"), ("APUS_URL=", "no node address"),
            ("APUS_URL=http://10.71.0.1", "Use the format https://NODE:7061"),
        ]:
            self.assertIn(message, self.tofu("plan", 1, variables))
        for text, message in [
            (vm("web", memory="lots"), 'Error: memory: "lots"'), (vm("web", 'state = "absent"'), "Use running or stopped"),
            (vm("web", 'max_memory = "1MiB"'), "Error: max_memory:"), (vm("web", 'from = "none"'), "There is no template none"),
            (vm("web", "tags = [null]"), "tags contains null"), (vm("a/b"), "Error: name:"), (vm(""), "Error: name:"),
            (vm("web", 'cloud_init = { user = "a", password_hash = "secret" }'), "cloud_init.password_hash"),
        ]:
            self.configure(text)
            output = self.tofu("plan", 1)
            self.assertIn(message, output)
            self.assertNotIn("secret", output)
        self.assertEqual(self.vms(), {})

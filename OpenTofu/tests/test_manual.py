"""Runs the example of the manual with a provider that is installed from its package."""

import sys
from pathlib import Path

import yaml

from .harness import LIBRARIES, SOURCE, LabTest, lab, manual_examples, run, wait_until


class Manual(LabTest):
    @classmethod
    def install(cls) -> None:
        """Installs the wheel in a virtual environment. pip finds its dependencies on this host, without an index."""
        wheel = run(SOURCE / "build.sh", cls.home / "dist").split()[-1]
        run(sys.executable, "-m", "venv", "--without-pip", cls.home / "venv")
        python = cls.home / "venv/bin/python"
        packages = Path(run(python, "-c", "import site; print(site.getsitepackages()[0])").strip())
        (packages / "libraries.pth").write_text(f"{LIBRARIES}\n{Path(yaml.__file__).parent.parent}\n")
        run(sys.executable, "-m", "pip", "--python", python, "install", "--no-index", wheel, env=cls.environment)
        (cls.home / "bin").mkdir()
        (cls.home / "bin/terraform-provider-apus").symlink_to(cls.home / "venv/bin/terraform-provider-apus")

    def test_example(self) -> None:
        run("apus", "lab", "guest", self.directory / "guest.img")
        self.shell("apus image add guest.img; ssh-keygen -q -t ed25519 -N '' -f anna")
        self.create(
            "{name: debian, template: true, memory: 192 MiB, disks: [{name: root, thin: true}], image: guest}",
            "{name: app4, memory: 64 MiB, tags: [shop], disks: [{name: root, size: 4 MiB}]}")
        others = {name: status["machine"]["definition"] for name, status in self.vms().items()}

        output = self.apply(manual_examples()[0])
        self.assertNotIn("nginx", output)
        self.assertNotIn("Warning", output)
        addresses = self.state()["outputs"]["addresses"]["value"]
        apps = ["app1", "app2", "app3"]
        self.assertEqual(sorted(addresses), apps)
        for name in apps:
            status = self.vms()[name]
            definition = status["machine"]["definition"]
            self.assertEqual(status["state"], "running")
            self.assertEqual(definition["cloudInit"]["sshKeys"], [(self.directory / "anna.pub").read_text().strip()])
            # The lab's guest derives its address from its MAC address.
            high, low = (int(byte, 16) for byte in definition["interfaces"][0]["mac"].split(":")[-2:])
            self.assertEqual(addresses[name][0], f"10.77.{high}.{low}")
            run(*lab("exec", status["owner"], "--", "grep", "-q", "nginx", f"/run/apus/machines/{name}/seed.iso"))

        self.shell(f"apus vm migrate app1 --to {'n2' if self.vms()['app1']['owner'] == 'n1' else 'n1'}")
        self.assert_empty_plan()

        # n2 is the first node in APUS_URL.
        if all(self.vms()[name]["owner"] == "n1" for name in apps):
            self.shell("apus vm migrate app1 --to n2")
        run(*lab("kill", "n2"))
        self.addCleanup(run, *lab("power-on", "n2"))
        wait_until(
            lambda: all((status.get("owner"), status["state"]) == ("n1", "running") for name, status in self.vms().items() if name in apps),
            "the VMs run on n1")
        self.assert_empty_plan()

        self.assertIn("3 destroyed", self.tofu("destroy -auto-approve"))
        self.assertEqual({name: status["machine"]["definition"] for name, status in self.vms().items()}, others)

"""Runs OpenTofu and `apus` on node n1 of a lab. APUS_PREFIX names the lab, and `apus` must be in PATH."""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
from collections.abc import Callable
from pathlib import Path
from typing import Any, ClassVar

SOURCE = Path(__file__).resolve().parent.parent
TOFU = "/var/cache/apus-lab/opentofu/bin/tofu"
LIBRARIES = "/var/cache/apus-lab/opentofu-python"
N1, N2 = "https://10.71.0.1:7061", "https://10.71.0.2:7061"
HEADER = 'terraform {\n  required_providers {\n    apus = { source = "apus.internal/apus/apus" }\n  }\n}\n'
DEADLINE = 400


def manual_examples() -> list[str]:
    return re.findall(r"(?s)```hcl\n(.*?)```", (SOURCE.parent / "Docs/opentofu.md").read_text())


def vm(name: str, body: str = "", memory: str = "64MiB", disks: str = '{ name = "root", size = "4MiB" }', label: str = "web") -> str:
    """Returns the resource of a VM."""
    return f'resource "apus_vm" "{label}" {{\n name = "{name}"\n memory = "{memory}"\n disks = [{disks}]\n {body}\n}}\n'


def resource(kind: str, name: str, body: str = "", label: str = "it") -> str:
    """Returns the resource of a network, a rule set or a backup plan."""
    return f'resource "apus_{kind}" "{label}" {{\n name = "{name}"\n {body}\n}}\n'


def run(*words: str | Path, env: dict[str, str] | None = None) -> str:
    """Runs a program on the host."""
    result = subprocess.run(words, env=env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=DEADLINE)
    assert result.returncode == 0, f"{words}: {result.stdout}"
    return result.stdout


def lab(command: str, *words: str) -> list[str]:
    return ["apus", "lab", command, "--prefix", os.environ["APUS_PREFIX"], *words]


def wait_until(condition: Callable[[], object], description: str) -> None:
    deadline = time.monotonic() + DEADLINE
    while not condition():
        assert time.monotonic() < deadline, f"Timed out while waiting until {description}."
        time.sleep(0.5)


class LabTest(unittest.TestCase):
    """Each class has its own installation of the provider and its own token. Each test has its own working directory."""

    home: ClassVar[Path]
    environment: ClassVar[dict[str, str]]

    @classmethod
    def setUpClass(cls) -> None:
        # The nodes share /tmp with the host.
        cls.home = Path(tempfile.mkdtemp(prefix="apus-tofu-", dir="/tmp"))
        cls.addClassCleanup(shutil.rmtree, cls.home)
        # Without a `direct` block, OpenTofu never contacts a registry.
        mirror = f'filesystem_mirror {{ path = "{cls.home}/.terraform.d/plugins" }}'
        (cls.home / "tofurc").write_text(f"provider_installation {{\n  {mirror}\n}}\n")
        cls.environment = {name: value for name, value in os.environ.items() if not name.startswith(("TF_", "PYTHON"))}
        cls.environment |= {
            "HOME": str(cls.home), "PATH": f"{cls.home}/bin:{os.environ['PATH']}", "TF_CLI_CONFIG_FILE": f"{cls.home}/tofurc",
            "TF_CLI_ARGS": "-no-color", "TF_INPUT": "0", "APUS_URL": f"{N2},{N1}", "APUS_CA_PATH": f"{cls.home}/identity/ca-cert.pem"}
        cls.install()
        run(cls.home / "bin/terraform-provider-apus", "install", env=cls.environment)
        user = cls.__name__.lower()
        (cls.home / "password").write_text("a long test phrase")
        script = f"apus user add {user} --role administrator --password-file password; apus user token {user} tofu --directory identity"
        run(*lab("exec", "n1", "--", "bash", "-ec", f"cd {cls.home}; {script}"))
        cls.addClassCleanup(run, *lab("exec", "n1", "--", "apus", "user", "remove", user, "--yes"))
        cls.environment["APUS_TOKEN"] = (cls.home / "identity/token").read_text().strip()

    @classmethod
    def install(cls) -> None:
        """Copies the provider as its package would, which takes less time than building the package."""
        shutil.copytree(SOURCE / "apus_provider", cls.home / "lib/apus_provider")
        program = cls.home / "bin/terraform-provider-apus"
        program.parent.mkdir()
        paths = [f"{cls.home}/lib", LIBRARIES]
        program.write_text(f"#!{sys.executable}\nimport sys\nsys.path[:0] = {paths}\nfrom apus_provider.main import main\nmain()\n")
        program.chmod(0o755)

    def setUp(self) -> None:
        self.directory = Path(tempfile.mkdtemp(dir=self.home))

    def start(self, script: str) -> "subprocess.Popen[str]":
        """Starts a script on n1, in the working directory."""
        words = lab("exec", "n1", "--", "bash", "-ec", f"cd {self.directory}; {script}")
        return subprocess.Popen(
            words, env=self.environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def finish(self, process: "subprocess.Popen[str]", status: int = 0) -> str:
        try:
            output = process.communicate(timeout=DEADLINE)[0]
        finally:
            process.terminate()
        self.assertEqual(process.returncode, status, f"{process.args!r}\n{output}")
        return output

    def shell(self, script: str) -> str:
        return self.finish(self.start(script))

    def tofu(self, arguments: str, status: int = 0, variables: str = "") -> str:
        """Returns the output on one line, because OpenTofu wraps messages."""
        return " ".join(self.finish(self.start(f"{variables} {TOFU} {arguments}"), status).split())

    def configure(self, text: str) -> None:
        (self.directory / "main.tf").write_text(text if text.startswith("terraform") else HEADER + text)
        if not (self.directory / ".terraform").exists():
            self.tofu("init")

    def apply(self, text: str | None = None, status: int = 0) -> str:
        if text is not None:
            self.configure(text)
        return self.tofu("apply -auto-approve", status)

    def rejected_plan(self, text: str) -> str:
        """Requires that the plan of a configuration fails, and returns its errors."""
        self.configure(text)
        output = self.tofu("plan", 1)
        return output[output.index("Error:"):]

    def assert_empty_plan(self) -> str:
        return self.tofu("plan -detailed-exitcode")

    def state(self) -> Any:
        return json.loads((self.directory / "terraform.tfstate").read_text())

    def get(self, path: str) -> Any:
        return json.loads(self.shell(f"curl --silent --show-error --fail --unix-socket /run/apus/apusd.sock http://apus{path}"))

    def vms(self) -> dict[str, Any]:
        return {status["machine"]["definition"]["name"]: status for status in self.get("/v1/machines")}

    def create(self, *documents: str) -> None:
        """Applies documents without OpenTofu."""
        (self.directory / "other.yaml").write_text("\n---\n".join(documents))
        self.shell("apus apply other.yaml --yes --accept-loss filters,firewall,secure-boot,tpm")

    def remove_all(self) -> None:
        """Deletes all VMs, networks, rule sets and backup plans of the lab."""
        for name in (name for name, status in self.vms().items() if status["state"] != "stopped"):
            self.shell(f"apus vm stop {name} --force")
        self.shell("echo '{kind: rule-set, name: none, state: absent}' | apus apply - --prune --all --force --yes")

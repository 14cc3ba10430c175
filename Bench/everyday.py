#!/usr/bin/env python3
"""Times everyday commands through each interface. apus-bench runs it on the nodes of a lab, with `apus` in PATH.

    everyday.py DIRECTORY create COUNT   creates the VMs with `apus apply`
    everyday.py DIRECTORY prepare        creates a user, a token and the VMs of OpenTofu
    everyday.py DIRECTORY measure        times each command once

The output is a JSON object with the milliseconds of each command.
"""
import http.client
import json
import os
import ssl
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from browser import Browser
from records import ROOT, BenchError

HOST, PORT = "10.71.0.2", 7061
URL = f"https://{HOST}:{PORT}"
USER, PASSWORD = "bench", "a long benchmark phrase"
TOOLS = Path("/var/cache/apus-lab")
TOFU = str(TOOLS / "opentofu/bin/tofu")
TOFU_VMS = """
terraform {
  required_providers {
    apus = { source = "apus.internal/apus/apus" }
  }
}
variable "note" { default = "" }
resource "apus_vm" "app" {
  count       = 5
  name        = "tofu${count.index}"
  description = count.index == 0 ? "note ${var.note}" : null
  memory      = "64MiB"
  disks       = [{ name = "root", size = "1MiB" }]
}
"""
Timings = Iterator[tuple[str, float]]


def run(*words: str, timeout: int = 300) -> str:
    result = subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=timeout)
    if result.returncode != 0:
        raise BenchError(f"{' '.join(words)} failed: {result.stdout[-500:]}{result.stderr[-500:]}")
    return result.stdout


def milliseconds(work: Callable[[], object]) -> float:
    start = time.perf_counter()
    work()
    return (time.perf_counter() - start) * 1_000


def document(name: str) -> str:
    return f"name: {name}\nmemory: 64 MiB\ndisks: [{{ name: root, size: 1 MiB }}]\nnetworks: [{{ name: lan, bridge: br0 }}]\n"


def create(count: int) -> Timings:
    Path("vms.yaml").write_text("---\n".join(document(f"vm{number}") for number in range(1, count + 1)))
    yield "cli-apply-per-vm", milliseconds(lambda: run("apus", "apply", "vms.yaml", timeout=3_600)) / count


def prepare() -> Timings:
    Path("password").write_text(PASSWORD)
    run("apus", "user", "add", USER, "--role", "administrator", "--password-file", "password")
    run("apus", "user", "token", USER, "bench", "--directory", "identity")
    provider = Path("bin/terraform-provider-apus")
    provider.parent.mkdir()
    paths = [str(ROOT / "OpenTofu"), str(TOOLS / "opentofu-python")]
    provider.write_text(f"#!{sys.executable}\nimport sys\nsys.path[:0] = {paths}\nfrom apus_provider.main import main\nmain()\n")
    provider.chmod(0o755)
    # Without a `direct` block, OpenTofu never contacts a registry.
    Path(".tofurc").write_text(f'provider_installation {{\n  filesystem_mirror {{ path = "{Path.cwd()}/.terraform.d/plugins" }}\n}}\n')
    Path("main.tf").write_text(TOFU_VMS)
    use_token()
    run(provider.name, "install")
    run(TOFU, "init")
    yield "opentofu-create", milliseconds(lambda: run(TOFU, "apply", "-auto-approve"))


def use_token() -> None:
    identity = Path("identity").absolute()
    os.environ.update(APUS_URL=URL, APUS_TOKEN=(identity / "token").read_text().strip(), APUS_CA_PATH=f"{identity}/ca-cert.pem")


def command_line(unique: str) -> Timings:
    Path("new.yaml").write_text(document("new"))
    Path("one.yaml").write_text(document("vm8") + f"description: {unique}\n")
    commands = {
        "vm-list": "vm list", "vm-show": "vm show vm7", "vm-set": f"vm set vm7 description={unique}",
        "vm-set-tags": f"vm set vm7 tags={unique}", "vm-set-policy": f"vm set vm7 apart={unique}", "vm-create": "vm create new.yaml",
        "vm-start": "vm start new --on n1", "vm-migrate": "vm migrate new --to n2", "vm-stop": "vm stop new --force",
        "vm-delete": "vm delete new --purge --yes", "apply-one": "apply one.yaml", "cluster-status": "cluster status",
        "node-list": "node list", "volume-list": "volume list", "events": "events", "tasks": "tasks",
    }
    for name, words in commands.items():
        yield f"cli-{name}", milliseconds(lambda: run("apus", *words.split()))


def api(unique: str) -> Timings:
    connection = http.client.HTTPSConnection(HOST, PORT, timeout=60, context=ssl.create_default_context(cafile=os.environ["APUS_CA_PATH"]))

    def request(path: str, body: Any = None) -> bytes:
        headers = {"Authorization": f"Bearer {os.environ['APUS_TOKEN']}", "Content-Type": "application/json"}
        connection.request("POST" if body else "GET", path, json.dumps(body) if body else None, headers)
        response = connection.getresponse()
        reply = response.read()
        if response.status != 200:
            raise BenchError(f"{path} failed with status {response.status}: {reply[:500]!r}")
        return reply

    basis = json.loads(request("/v1/machines/vm9"))["machine"]["definition"]
    change = {"definition": basis | {"description": unique}, "basis": basis}
    yield "api-vm-list", milliseconds(lambda: request("/v1/machines"))
    yield "api-vm-show", milliseconds(lambda: request("/v1/machines/vm9"))
    yield "api-vm-set", milliseconds(lambda: request("/v1/machines/vm9/definition", change))


def powershell(unique: str) -> Timings:
    yield from json.loads(run(str(TOOLS / "powershell/bin/pwsh"), "-NoProfile", "-File", str(ROOT / "Bench/everyday.ps1"), unique)).items()


def opentofu(unique: str) -> Timings:
    yield "opentofu-vm-set", milliseconds(lambda: run(TOFU, "apply", "-auto-approve", "-var", f"note={unique}"))
    yield "opentofu-plan", milliseconds(lambda: run(TOFU, "plan", "-detailed-exitcode", "-var", f"note={unique}"))


def console() -> Timings:
    # Each page is complete when it shows this text, and no part of it is loading.
    pages = {"overview": ("", "n2"), "vm-list": ("machines", "vm1"), "vm-show": ("machines/vm7", "64 MiB"), "nodes": ("nodes", "n2"),
             "storage": ("storage", "GiB"), "events": ("events", "new")}
    with Browser(trusting=ssl.get_server_certificate((HOST, PORT), timeout=10)) as browser:
        browser.load(URL, until="document.querySelector('.signin-form')")
        browser.evaluate("const form = document.querySelector('.signin-form'); [form.user.value, form.password.value] = arguments;"
                         "form.requestSubmit()", USER, PASSWORD)
        browser.wait("document.querySelector('#page')")
        for name, (page, text) in pages.items():
            is_complete = f"(text => text?.includes('{text}') && !text.includes('Loading'))(document.querySelector('#page')?.textContent)"
            yield f"console-{name}", browser.load(f"{URL}/#/{page}", until=is_complete)


def measure() -> Timings:
    unique = f"t{time.monotonic_ns()}"
    yield from command_line(unique)
    use_token()
    for interface in api, powershell, opentofu:
        yield from interface(unique)
    yield from console()


def main() -> None:
    match sys.argv[1:]:
        case [directory, "create", count]:
            timings = create(int(count))
        case [directory, "prepare"]:
            timings = prepare()
        case [directory, "measure"]:
            timings = measure()
        case _:
            sys.exit(__doc__)
    os.chdir(directory)
    os.environ.update(HOME=os.getcwd(), PATH=f"{os.getcwd()}/bin:{os.environ['PATH']}", POWERSHELL_TELEMETRY_OPTOUT="1")
    try:
        print(json.dumps(dict(timings)))
    except (BenchError, OSError, subprocess.SubprocessError) as error:
        sys.exit(str(error))


if __name__ == "__main__":
    main()

"""Tests of the checks of a plan. They need neither a lab nor OpenTofu."""

import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

from apus_provider import api, boot, capacity, command, messages
from apus_provider.client import ApusError
from apus_provider.command import Command
from apus_provider.run import Run
from apus_provider.schema import Values, from_yaml
from apus_provider.vm_schema import DEFINITION


class CommandLines(unittest.TestCase):
    def test_destroy(self) -> None:
        full, partial = Command(True, True), Command(True, False)
        for line, expected in {
            "destroy": full, "-chdir=a destroy -auto-approve": full, "apply -destroy": full, "plan --destroy=true": full,
            "destroy -target=a.b": partial, "destroy -exclude a.b": partial, "destroy -target-file=f": partial,
            "destroy -refresh=false": partial, "plan -destroy=false": Command(), "apply destroy": Command(), "": Command(),
            "plan -out destroy": Command(), "plan -parallelism=2": Command(parallelism=2), "apply -parallelism 3": Command(parallelism=3),
        }.items():
            self.assertEqual(command.parse(line.split(), {}), expected, line)

    def test_variables(self) -> None:
        self.assertEqual(command.parse(["plan"], {"TF_CLI_ARGS_plan": "-destroy"}), Command(True, True))
        self.assertEqual(command.parse(["destroy"], {"TF_CLI_ARGS": "-target='a.b[\"c d\"]'"}), Command(True, False))
        self.assertEqual(command.parse(["apply"], {"TF_CLI_ARGS_plan": "-destroy"}), Command())


@mock.patch("apus_provider.run.QUIET_TIME", 0)
class Waiting(unittest.TestCase):
    def test_wait_ends_without_other_requests(self) -> None:
        for parallelism, outcome in ((10, False), (1, None)):
            run = Run(Command(parallelism=parallelism), threading.Event())
            with run.request():
                self.assertIs(run.wait(lambda: False), outcome)

    def test_conflict_is_retried_after_another_change(self) -> None:
        run, has_failed = Run(Command(), threading.Event()), threading.Event()

        def action() -> str:
            if not has_failed.is_set():
                has_failed.set()
                raise ApusError("The network is in use.", "refused")
            return "deleted"

        def request() -> str:
            with run.request():
                return run.retry(action)

        with ThreadPoolExecutor() as pool, run.request():
            result = pool.submit(request)
            has_failed.wait()
            run.count_change()
        self.assertEqual(result.result(), "deleted")

    def test_lasting_errors_are_raised(self) -> None:
        for code in ("refused", "invalid"):
            run, action = Run(Command(), threading.Event()), mock.Mock(side_effect=ApusError("No.", code))
            with run.request(), self.assertRaisesRegex(ApusError, "No."):
                run.retry(action)
            action.assert_called_once()


class Messages(unittest.TestCase):
    def test_problems(self) -> None:
        text = "resource:1: disks[0].size: Too small.\nMore.\ndependencies:2: Create VM a: Failed.\nresource:1: uuid: Omit uuid, or not."
        problems = messages.rejection(ApusError(text, "refused")).problems
        self.assertEqual([(item.attribute, item.is_in_dependency) for item in problems], [("disks", False), ("", True), ("name", False)])
        self.assertEqual(problems[0].text, "disks[0].size: Too small.\nMore.")
        self.assertNotIn("uuid", problems[2].text)

    def test_attributes_replace_fields_and_options(self) -> None:
        for message, expected in {
            'minMemory "maxMemory" exceeds maxMemory.': 'min_memory "maxMemory" exceeds max_memory.',
            "Run: apus vm set a secureBoot=no": "Run: apus vm set a secureBoot=no",
            "The template t has secureBoot: true. Omit the field.": "The template t has secure_boot = true. Omit the attribute.",
            "Specify bus: sata, or bus: virtio if it can.": 'Specify bus = "sata", or bus = "virtio" if it can.',
            "It must be stopped. To create a new VM, omit uuid.": "It must be stopped.",
            "To convert it, run `apus vm set t template=no`.": "To convert it, set template = false.",
            "Add it, or use --force to detach it.": "Add it, or create a new plan.",
            "Increase keep, or use --force.": "Increase keep, or set allow_expiry = true.",
            "Repeat it with --accept-loss backup,tpm.": "Repeat it with APUS_ACCEPT_LOSS=backup,tpm.",
        }.items():
            self.assertEqual(messages.explain(message), expected)


def snapshot(fields: str = "", disks: str = "{name: a, size: 1 GiB}, {name: b, size: 512 MiB}") -> Values:
    return from_yaml(DEFINITION, f"name: vm\ndisks: [{disks}]\n{fields}")


class Hardware(unittest.TestCase):
    def test_boot_risks(self) -> None:
        windows = "guest: windows\nfirmware: uefi\n"
        for old, new, risk in [
            (snapshot(), snapshot("firmware: uefi"), 'from bios to uefi. To keep it, set firmware = "bios".'),
            (snapshot(windows), snapshot(windows + "tpm: false"), "set tpm = true"),
            (snapshot(), snapshot("boot: [cdrom, b]"), "no longer boots from disk a"),
            (snapshot(), snapshot(disks="{name: b}, {name: a}"), "no longer boots from disk a"),
            (snapshot(), snapshot(disks=""), "no longer boots from disk a"),
            (snapshot(), snapshot(disks="{name: a, bus: sata}"), 'set bus = "virtio"'),
        ]:
            [found] = boot.risks(old, new)
            self.assertIn(risk, found)

    def test_harmless_changes(self) -> None:
        for old, new in [
            (snapshot(), snapshot("vcpus: 2\nboot: [cdrom]", "{name: a}, {name: b, bus: sata}")),
            (snapshot(disks=""), snapshot("firmware: uefi")),
            (snapshot("firmware: {kernel: /a}"), snapshot("firmware: {kernel: /b}")),
        ]:
            self.assertEqual(boot.risks(old, new), [])

    def test_space(self) -> None:
        disks = "{name: c, size: 9 TiB, thin: true}, {name: a, size: 3 GiB}, {name: b, size: 512 MiB}, {name: d, size: 1 GiB}, {name: e}"
        needed = capacity.growth(snapshot()["disks"], snapshot(disks=disks)["disks"])
        self.assertEqual(needed, {1: 2 << 30, 3: 1 << 30})

        def volume(size: int, free: int) -> list[api.Disk]:
            return [{"content": {}, "byteCount": size << 30, "freeByteCount": free << 30}]

        self.assertIsNone(capacity.shortage(needed, volume(8, 1) + volume(4, 3)))
        self.assertIn("need 3.0 GiB, and at most 2.0 GiB", capacity.shortage(needed, volume(8, 2)) or "")
        self.assertRaisesRegex(ApusError, r"disks\[1\].size", capacity.shortage, needed, volume(1, 1))

"""Runs programs, and lists the disks, interfaces and answer files of this host."""
import json
import os
import subprocess
import sys
import time
from pathlib import Path

from . import InstallerError, answers
from .disks import LSBLK_COLUMNS, Disk, classify
from .settings import Interface

MEDIUM = Path("/run/apus-medium")


def run(*command: str | Path, stdin: str = "") -> str:
    """Logs the command and its errors, but not its input, which can be a password."""
    print("+", *command, file=sys.stderr, flush=True)
    try:
        result = subprocess.run(command, input=stdin, capture_output=True, text=True, errors="replace", timeout=1800)
    except subprocess.TimeoutExpired:
        raise InstallerError(f"{command[0]} did not finish within 30 minutes.") from None
    print(result.stderr, end="", file=sys.stderr, flush=True)
    if result.returncode:
        raise InstallerError(f"The command {' '.join(map(str, command))} failed: {(result.stderr or result.stdout).strip()[-400:]}")
    return result.stdout


def refresh_udev() -> None:
    """Makes udev read all disks again. It misses a changed CD, and what other hosts write to a shared disk."""
    run("env", "SYSTEMD_IGNORE_CHROOT=1", "udevadm", "trigger", "--settle", "--subsystem-match=block")


def wait_for_disks() -> None:
    """USB drives and storage controllers report their disks late. Waits up to a minute for 5 seconds without a new disk."""
    for _ in range(12):
        before = set(os.listdir("/sys/block"))
        time.sleep(5)
        if before == set(os.listdir("/sys/block")):
            return


def disks() -> list[Disk]:
    refresh_udev()
    devices = json.loads(run("lsblk", "--json", "--bytes", "--output", LSBLK_COLUMNS))["blockdevices"]
    return classify(devices, os.environ["APUS_MEDIUM"], answers.VOLUME_LABEL)


def interfaces() -> list[Interface]:
    """Enables the Ethernet interfaces, and waits up to 10 seconds for their links."""
    paths = [path for path in sorted(Path("/sys/class/net").iterdir())
             if (path / "device").exists() and (path / "type").read_text().strip() == "1" and not (path / "wireless").exists()]
    enabled = []
    for path in paths:
        try:
            run("ip", "link", "set", path.name, "up")
            enabled.append(path)
        except InstallerError as error:
            print(f"The installer does not offer {path.name}. {error}", file=sys.stderr)
    deadline = time.monotonic() + 10
    while True:
        found = [Interface(path.name, (path / "address").read_text().strip(), (path / "carrier").read_text().strip() == "1")
                 for path in enabled]
        if all(interface.has_link for interface in found) or time.monotonic() > deadline:
            return found
        time.sleep(0.5)


def answer_file(all_disks: list[Disk]) -> bytes | None:
    """Returns the answer file of the labeled volume, or else that of the installation medium."""
    volumes = [each for disk in all_disks if not disk.is_protected for each in disk.file_systems
               if each.label.upper() == answers.VOLUME_LABEL and each.type in ("vfat", "exfat", "iso9660", "udf")]
    # A partition of an ISO image repeats the label of the whole disk.
    volumes = [each for each in volumes if not any(other.type == "iso9660" and each.device[:-1] == other.device for other in volumes)]
    if not volumes:
        return _read_answers(MEDIUM)
    if len(volumes) > 1:
        raise InstallerError(f"{' and '.join(each.device for each in volumes)} have the label {answers.VOLUME_LABEL}. Attach only one.")
    directory = Path("/run/apus-answers")
    directory.mkdir(exist_ok=True)
    run("mount", "-t", volumes[0].type, "-o", "ro", f"/dev/{volumes[0].device}", directory)
    try:
        content = _read_answers(directory)
    finally:
        run("umount", directory)
    if content is None:
        raise InstallerError(f"The volume {answers.VOLUME_LABEL} ({volumes[0].device}) has no file {answers.FILE_NAME}.")
    return content


def _read_answers(directory: Path) -> bytes | None:
    for path in directory.iterdir():
        if path.name.lower() == answers.FILE_NAME:
            with path.open("rb") as file:
                return file.read(answers.LARGEST_FILE + 1)
    return None

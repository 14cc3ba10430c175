"""Decides which disks can hold the system. This module only reads from disks."""
import os
import re
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

MIB = 1 << 20
SMALLEST_DISK = 16 * 10**9
ROOT_PARTITION_NAME = "apus-system"
LSBLK_COLUMNS = "NAME,TYPE,SIZE,MODEL,SERIAL,WWN,TRAN,RO,FSTYPE,LABEL,PARTLABEL"
# The partition types of VolumeLayout and WitnessLayout, in the byte order of a GPT.
APUS_PARTITION_TYPE = re.compile(rb"SUPA....\x9b\x0f\x3a\x5e\x17\xc2\x84", re.DOTALL)


@dataclass(frozen=True)
class FileSystem:
    device: str
    type: str
    label: str


@dataclass(frozen=True)
class Disk:
    name: str
    size: int
    model: str
    serial: str
    wwn: str
    transport: str
    file_systems: list[FileSystem]
    has_apus_system: bool
    # The disk has Apus data, or could not be read. The installer mounts nothing from it, because its partitions can belong to guests.
    is_protected: bool
    # Why the disk cannot hold the system.
    refusal: str | None

    @property
    def size_text(self) -> str:
        return f"{self.size / 10**12:.1f} TB" if self.size >= 10**12 else f"{self.size / 10**9:.1f} GB"

    @property
    def row(self) -> str:
        """A list shows only 65 characters, so the model comes after the parts that distinguish equal disks."""
        return "  ".join(filter(None, [self.name, self.size_text, self.transport.upper(), self.serial[-20:], self.model]))

    def __str__(self) -> str:
        parts = [self.model, self.size_text, self.transport.upper(), f"serial number {self.serial or 'unknown'}"]
        return f"{self.name} ({'; '.join(filter(None, parts))})"

    def is_named(self, text: str) -> bool:
        wwn = self.wwn.lower()
        return text.lower() in {self.name, f"/dev/{self.name}", self.serial.lower(), wwn, wwn.removeprefix("0x")} - {""}


def has_apus_data(path: str) -> bool:
    """Recognizes a shared volume, a witness or a local volume. One surviving header or partition table is enough."""
    with open(path, "rb") as device:
        # Another host may have written to a shared disk since the last read.
        os.posix_fadvise(device.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        head = device.read(MIB + 8192)
        device.seek(max(0, device.seek(0, os.SEEK_END) - MIB))
        tail = device.read(MIB)
    return (any(head.startswith((b"APUSVOL", b"APUSWIT"), offset) for offset in (MIB, MIB + 4096))
            or head.startswith(b"APUSDSK", 4096)
            or any(APUS_PARTITION_TYPE.search(table) for table in (head[:MIB], tail)))


def classify(devices: list[dict[str, Any]], medium: str, answer_label: str, probe: Callable[[str], bool] = has_apus_data) -> list[Disk]:
    """Takes the devices that lsblk lists, and the name of the installation medium."""
    devices = [device for device in devices if device["type"] in ("disk", "rom") and device["size"]]
    # Different USB disks can report the same identifiers.
    paths = Counter(device["wwn"] for device in devices if device["wwn"] and device["tran"] != "usb")
    disks = []
    for device in devices:
        parts = [device, *device.get("children", [])]
        file_systems = [FileSystem(part["name"], _text(part["fstype"]), _text(part["label"])) for part in parts if part["fstype"]]
        protection = None if device["type"] == "rom" else _protection(parts, probe)
        refusals = [
            (protection, protection),
            (device["name"] == medium, "it is the installation medium"),
            (any(each.label.upper() == answer_label for each in file_systems), "it contains the answer file"),
            (device["type"] == "rom" or device["ro"], "it is read-only"),
            (paths[device["wwn"]] > 1, "it is a SAN disk with several paths"),
            (device["size"] < SMALLEST_DISK, "it is smaller than 16 GB"),
        ]
        disks.append(Disk(
            device["name"], device["size"], _text(device["model"]), _text(device["serial"]), _text(device["wwn"]), _text(device["tran"]),
            file_systems, has_apus_system=any(part["partlabel"] == ROOT_PARTITION_NAME for part in parts),
            is_protected=protection is not None, refusal=next((reason for applies, reason in refusals if applies), None)))
    return disks


def _protection(parts: list[dict[str, Any]], probe: Callable[[str], bool]) -> str | None:
    try:
        # A local volume can be a partition.
        return "it contains an Apus volume or witness" if any(probe(f"/dev/{part['name']}") for part in parts) else None
    except OSError as error:
        return f"it cannot be read ({error.strerror})"


def _text(value: str | None) -> str:
    return " ".join("".join(character if character.isprintable() else " " for character in value or "").split())

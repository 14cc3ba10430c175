"""Finds the changes after which an installed guest might not boot."""

import json

from .schema import Values

# The settings that the guest's boot loader, drivers or disk encryption depend on.
SETTINGS = ("firmware", "guest", "secure_boot", "tpm", "secure_boot_keys", "machine")
# The attributes of a configuration that determine the result of `risks`.
ATTRIBUTES = (*SETTINGS, "boot", "disks")
_KERNEL = "a direct kernel boot"


def risks(old: Values, new: Values) -> list[str]:
    """Compares two snapshots, and returns each risk with the attribute that avoids it."""
    disk, successor = _boot_disk(old), _boot_disk(new)
    if disk is None:
        return []
    before, after = _effective(old), _effective(new)
    lines = [_line(name, name, before[name], after[name]) for name in SETTINGS if before[name] != after[name]]
    if successor is None or successor["name"] != disk["name"]:
        lines.append(f"The VM no longer boots from disk {disk['name']}. To keep it, list it first in disks or boot.")
    elif disk["bus"] != successor["bus"]:
        lines.append(_line(f"The bus of disk {disk['name']}", "bus", disk["bus"], successor["bus"]))
    return lines


def _effective(snapshot: Values) -> Values:
    """A snapshot omits Secure Boot and the TPM if they have their default. Another kernel is no risk."""
    is_default_on = snapshot["guest"] == "windows" and snapshot["firmware"] == "uefi"
    values = {**snapshot, **{name: is_default_on for name in ("secure_boot", "tpm") if snapshot[name] is None}}
    return {**values, "firmware": values["firmware"] if values["firmware"] in ("bios", "uefi") else _KERNEL}


def _boot_disk(snapshot: Values) -> Values | None:
    disks: dict[str, Values] = {disk["name"]: disk for disk in snapshot["disks"]}
    return next((disks[name] for name in [*snapshot["boot"], *disks] if name in disks), None)


def _line(subject: str, attribute: str, old: object, new: object) -> str:
    before, after = ("none" if value is None else str(value).lower() for value in (old, new))
    advice = "" if old in (None, _KERNEL) else f" To keep it, set {attribute} = {json.dumps(old)}."
    return f"{subject} changes from {before} to {after}.{advice}"

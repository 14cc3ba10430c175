"""Compares the thick disks of a plan with the volumes. The node checks the free space only when it allocates a disk."""

from . import api
from .client import ApusError
from .schema import Values

UNITS = ("MiB", "GiB", "TiB", "PiB")


def growth(old: list[Values], new: list[Values]) -> dict[int, int]:
    """Returns the bytes that each new or larger thick disk needs, by its index. The disks are those of two snapshots."""
    sizes = {disk["name"]: _byte_count(disk) for disk in old}
    needed = {index: _byte_count(disk) - sizes.get(disk["name"], 0) for index, disk in enumerate(new) if not disk["thin"]}
    return {index: count for index, count in needed.items() if count > 0}


def shortage(needed: dict[int, int], volumes: list[api.Disk]) -> str | None:
    """Returns a warning if no volume has the space now, and raises an error if none can ever have it."""
    if not volumes:
        return None
    largest = max(volume["byteCount"] for volume in volumes)
    for index, count in needed.items():
        if count > largest:
            raise ApusError(
                f"disks[{index}].size: No volume can store {_text(count)}. The largest one for this VM has {_text(largest)}. "
                "Reduce the size, or set thin = true for a new disk.", "refused")
    free = max(volume.get("freeByteCount", volume["byteCount"]) for volume in volumes)
    if sum(needed.values()) <= free:
        return None
    return f"The disks need {_text(sum(needed.values()))}, and at most {_text(free)} are free on a volume. Free space before you apply."


def _byte_count(disk: Values) -> int:
    """A disk that gets the size of its image file has none yet."""
    number, _, unit = (disk["size"] or "").partition(" ")
    return int(number) << 10 * (UNITS.index(unit) + 2) if unit in UNITS else 0


def _text(count: int) -> str:
    return f"{count / (1 << 30):.1f} GiB" if count >= 1 << 30 else f"{count >> 20} MiB"

"""Compares the sources of a VM's disks. A different source replaces the VM, so a different spelling must not count."""

import posixpath
from collections.abc import Callable

from .client import ApusError
from .schema import UNKNOWN, Attribute, Values, to_document


def has_changed(source: Attribute, configured: object, state: Values, identify: Callable[[str], str]) -> bool:
    """Whether the configuration names another template or other images than the state. `identify` returns the identifier for a name."""
    recorded = state[source.name]
    # An imported VM has no recorded source, and an omitted source is no change.
    if recorded == "" or configured in (None, ""):
        return False
    if configured is UNKNOWN:
        raise ApusError(
            f"{source.name} is not known before the apply, so the plan could replace {state['name']} without a reason. "
            f"Use a known value, or add {source.name} to ignore_changes.")
    if recorded is None or configured == recorded:
        return recorded is None
    return _by_disk(source, configured, state, identify) != _by_disk(source, recorded, state, identify)


def _by_disk(source: Attribute, value: object, state: Values, identify: Callable[[str], str]) -> object:
    parsed = to_document((source,), {source.name: value})[source.key]
    if isinstance(parsed, list):
        return parsed
    if not isinstance(parsed, dict):
        parsed = {state["disks"][0]["name"] if state["disks"] else "": parsed}
    return {disk.lower(): posixpath.normpath(identify(str(name).strip())).lower() for disk, name in parsed.items()}

"""Converts the API's VM status to the values that playbooks use."""

from __future__ import annotations

from ipaddress import ip_interface
from typing import Any


def vm_facts(status: dict[str, Any]) -> dict[str, Any]:
    """Returns the module result `vm`. The inventory adds the prefix `apus_` to the same keys."""
    definition = status["machine"]["definition"]
    guest = status.get("guest", {})
    # Matching by MAC address excludes interfaces that exist only inside the guest, such as container bridges.
    addresses = [
        ip_interface(address).ip
        for adapter in definition["interfaces"]
        for interface in guest.get("interfaces", [])
        if interface.get("mac") == adapter["mac"]
        for address in interface["addresses"]
    ]
    is_windows_with_uefi = definition.get("guest") == "windows" and "uefi" in definition["firmware"]
    return {
        "name": definition["name"],
        "display_name": definition.get("displayName", definition["name"]),
        "uuid": definition["id"].lower(),
        "description": definition.get("description"),
        "tags": definition.get("tags", []),
        "state": status["state"],
        "node": status.get("owner"),
        "memory_mib": definition["memoryMiB"],
        "vcpus": definition["vcpus"],
        "secure_boot": definition.get("secureBoot", is_windows_with_uefi),
        "tpm": definition.get("tpm", is_windows_with_uefi),
        "restart_required": "planned" in status,
        "addresses": [str(address) for address in sorted(addresses, key=lambda address: address.version)],
        "operating_system": guest.get("operatingSystem"),
    }

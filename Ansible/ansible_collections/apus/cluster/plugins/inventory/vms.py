"""The inventory plugin apus.cluster.vms."""

from __future__ import annotations

import re
import shlex
from typing import Any

from ansible.errors import AnsibleParserError
from ansible.plugins.inventory import BaseInventoryPlugin, Constructable
from ansible.utils.unsafe_proxy import wrap_var

from ..module_utils.client import ApusError, Client, require_name
from ..module_utils.facts import vm_facts

DOCUMENTATION = r"""
name: vms
short_description: Use the VMs of an Apus cluster as an inventory
description:
  - Uses the identifier of each VM as its host name, such as C(win11-pc01) for C(WIN11-PC01).
  - Adds each VM to the groups C(tag_TAG), C(state_STATE) and C(node_NODE).
  - Sets C(ansible_host) to the first address that the guest agent reports, preferring IPv4.
  - Sets C(ansible_ssh_extra_args), so that SSH checks the host key under the name of the VM and not under that address.
  - Sets a variable with the prefix C(apus_) for each value that M(apus.cluster.vm) returns in C(vm).
  - The name of the inventory file must end with C(apus.yml) or C(apus.yaml).
author: The Apus project
extends_documentation_fragment: [apus.cluster.connection, constructed]
options:
  plugin:
    description: The name of this plugin.
    type: str
    required: true
    choices: [apus.cluster.vms]
  tags:
    description: Include only the VMs that have at least one of these tags. By default, all VMs are included.
    type: list
    elements: str
    default: []
  timeout:
    description: The time to wait for the list of VMs, in seconds.
    type: int
    default: 30
"""

EXAMPLES = r"""
plugin: apus.cluster.vms
url: https://n1.example.org:7061
ca_path: ~/.config/apus/ca-cert.pem
tags: [shop]
groups:
  large: apus_memory_mib >= 16384
"""


class InventoryModule(BaseInventoryPlugin, Constructable):
    """Reads the VMs with a single request."""

    NAME = "apus.cluster.vms"

    def verify_file(self, path: str) -> bool:
        return bool(super().verify_file(path)) and path.endswith(("apus.yml", "apus.yaml"))

    def parse(self, inventory: Any, loader: Any, path: str, cache: bool = True) -> None:
        super().parse(inventory, loader, path, cache)
        settings = self._read_config_data(path)
        try:
            # Ansible would replace a missing value with the default, which selects all VMs.
            names = settings.get("tags", [])
            for tag in names if isinstance(names, list) else [names]:
                require_name("tags", tag)
            statuses = Client(self.get_option).request("GET", "/v1/machines")
        except ApusError as error:
            raise AnsibleParserError(str(error)) from error
        tags = {str(tag).lower() for tag in self.get_option("tags")}
        for status in statuses:
            vm = vm_facts(status)
            if not status["machine"].get("isIncomplete") and (not tags or tags.intersection(vm["tags"])):
                self._add(vm)

    def _add(self, vm: dict[str, Any]) -> None:
        host = self.inventory.add_host(vm["name"])
        groups = [f"tag_{tag}" for tag in vm["tags"]] + [f"{key}_{vm[key]}" for key in ("state", "node") if vm[key]]
        for group in groups:
            self.inventory.add_child(self.inventory.add_group(re.sub(r"\W", "_", group)), host)
        # Guests and other users control this text, so Ansible must never evaluate it as a template.
        variables = {f"apus_{key}": wrap_var(value) for key, value in vm.items()}
        if vm["addresses"]:
            variables["ansible_host"] = wrap_var(vm["addresses"][0])
            # A guest can report the address of another host, whose key SSH would accept.
            variables["ansible_ssh_extra_args"] = wrap_var("-o " + shlex.quote(f"HostKeyAlias={vm['name']}"))
        for key, value in variables.items():
            self.inventory.set_variable(host, key, value)
        strict = self.get_option("strict")
        self._set_composite_vars(self.get_option("compose"), variables, host, strict)
        self._add_host_to_composed_groups(self.get_option("groups"), variables, host, strict)
        self._add_host_to_keyed_groups(self.get_option("keyed_groups"), variables, host, strict)

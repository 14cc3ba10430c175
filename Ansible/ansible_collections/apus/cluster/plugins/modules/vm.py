"""The module apus.cluster.vm. The node compares and applies the settings, as it does for `apus apply`."""

from __future__ import annotations

import json
import re
from typing import Any
from urllib.parse import quote

from ansible.module_utils.basic import AnsibleModule

from ..module_utils.client import ApusError, Client, require_name
from ..module_utils.facts import vm_facts

DOCUMENTATION = r"""
module: vm
short_description: Manage a VM in an Apus cluster
description:
  - Creates, changes, starts, stops or deletes a VM, with the same rules as C(apus apply).
  - Supports check mode and diff mode.
author: The Apus project
extends_documentation_fragment: apus.cluster.connection
options:
  name:
    description:
      - The name of the VM, such as C(WIN11-PC01). It is not case-sensitive. With I(definition), the VM gets this spelling.
      - Quote a name that YAML reads as a number or a boolean, such as C("007").
    type: raw
    required: true
  state:
    description: C(present) does not change the power state. C(absent) shuts down and deletes the VM.
    type: str
    choices: [present, running, stopped, absent]
    default: present
  definition:
    description:
      - The complete VM definition without the name. Omitted fields get their defaults, except for values that the cluster has chosen.
      - If you omit this option, an existing VM keeps its definition.
    type: dict
  policy:
    description: The complete high availability policy, with the keys of C(apus vm set). If you omit it, the VM keeps its policy.
    type: dict
  image:
    description: The source image for the first disk of a new VM, or a dictionary with an image for each disk name.
    type: raw
  volume:
    description: The volume for the disks of a new VM. Defaults to the volume with the most free space.
    type: raw
  node:
    description:
      - The node for a new, stopped or saved VM. A running VM is not migrated.
      - If you omit this option, a new VM starts on the best node, and an existing VM stays on its node.
    type: raw
  password_hash:
    description: Sets C(cloudInit.passwordHash) in I(definition) and hides the value from logs.
    type: str
  user_data:
    description: Sets C(cloudInit.userData) in I(definition) and hides the value from logs.
    type: str
  restart:
    description: Restart a running VM if it has changes that take effect only at the next start.
    type: bool
    default: false
  force:
    description: Detach the disks that I(definition) does not list. Their data is kept.
    type: bool
    default: false
  accept_loss:
    description: The protections that the VM may lose, such as C(firewall) or C(backup). The task fails on any other loss.
    type: list
    elements: str
    default: []
  timeout:
    description: The time to wait while the operation makes no progress, in seconds.
    type: int
    default: 3600
"""

EXAMPLES = r"""
- name: Run a web server
  apus.cluster.vm:
    name: web
    state: running
    image: debian-12
    definition:
      memory: 2 GiB
      tags: [shop]
      disks: [{name: root, size: 20 GiB}]
      networks: [{name: lan, network: office}]
    policy:
      priority: high
"""

RETURN = r"""
steps:
  description: The steps that ran, or that would run in check mode. Each has a C(summary), C(changes) and an C(outcome).
  returned: if the settings are valid
  type: list
  elements: dict
losses:
  description: The protections that the steps lower. Each has a C(protection) and a C(message).
  returned: if a step lowers a protection without setting it
  type: list
  elements: dict
vm:
  description: >-
    The C(name) (identifier), C(display_name) (name as typed), C(uuid), C(description), C(tags), C(state), C(node), C(memory_mib),
    C(vcpus), C(secure_boot), C(tpm), C(restart_required), C(addresses) and C(operating_system) of the VM.
    The last two require the guest agent.
  returned: if the VM or its replica exists
  type: dict
site:
  description: The site that owns the VM after a move or failover. The task changes nothing in that case.
  returned: if another site owns the VM
  type: str
"""

DOCUMENT_OPTIONS = ("name", "state", "policy", "image", "volume")


def document(options: dict[str, Any]) -> str:
    """Returns the configuration file that corresponds to the module options."""
    fields = dict(options["definition"] or {})
    for key in ("kind", *DOCUMENT_OPTIONS):
        if key in fields:
            raise ApusError(f"definition must not contain {key}. Use the module options instead.")
    fields.update({key: options[key] for key in DOCUMENT_OPTIONS if options[key] is not None}, kind="vm")
    for option, key in (("password_hash", "passwordHash"), ("user_data", "userData")):
        if options[option] is not None:
            cloud_init = fields.get("cloudInit", {})
            if not isinstance(cloud_init, dict):
                raise ApusError("definition.cloudInit must be a dictionary.")
            fields["cloudInit"] = {**cloud_init, key: options[option]}
    # The node reads JSON as YAML, which does not accept escaped surrogate pairs.
    return json.dumps(fields, ensure_ascii=False)


def explain(message: str) -> str:
    """Replaces the options of `apus apply` with those of the module, and removes the line numbers of the generated document."""
    message = re.sub(r"--accept-loss ([a-z,-]+)", r"accept_loss: [\1]", message)
    return re.sub(r"(?m)^task:\d+: ", "", message).replace("--force", "force: true")


def diff(step: dict[str, Any]) -> dict[str, str]:
    """Returns the output of diff mode. Power changes and secrets do not appear in the YAML, so they are described instead."""
    before, after = step.get("before", ""), step.get("after", "")
    if before == after:
        return {"prepared": "\n  ".join([step["summary"], *step["changes"]]) + "\n"}
    return {"before": before, "after": after, "before_header": step["name"], "after_header": step["name"]}


def record(module: AnsibleModule, result: dict[str, Any], steps: list[dict[str, Any]]) -> None:
    """Adds steps to the result, and raises ApusError if one has failed."""
    effective = [step for step in steps if step["outcome"] in ("planned", "done")]
    result["changed"] |= bool(effective)
    result.setdefault("steps", []).extend({key: step[key] for key in ("summary", "changes", "outcome")} for step in steps)
    if module._diff:
        result.setdefault("diff", []).extend(diff(step) for step in effective)
    for step in steps:
        if step["outcome"] == "failed":
            raise ApusError(f"{step['summary']} failed: {step['error']}")


def vm_path(name: str) -> str:
    """Returns the API path of a VM. The node derives the identifier from the name."""
    return f"/v1/machines/{quote(name, safe='')}"


def move(module: AnsibleModule, client: Client, stops: bool) -> list[dict[str, Any]]:
    """Moves a VM that is stopped, or that an earlier step stops, to the requested node. Returns the steps."""
    name, node = module.params["name"], module.params["node"]
    status = client.request("GET", vm_path(name))
    if status["state"] != "stopped" and not stops:
        return []
    if not module.check_mode:
        # A move to the owner keeps a new VM there at its first start.
        client.request("POST", f"{vm_path(name)}/move", {"node": node})
    step = {"summary": f"Move VM {name} to {node}", "changes": [], "outcome": "planned" if module.check_mode else "done"}
    return [] if status.get("owner") == node else [step]


def apply(module: AnsibleModule, result: dict[str, Any]) -> None:
    """Applies the options. `result` also describes the completed steps if a later one raises ApusError."""
    options = module.params
    for option in ("name", "node", "volume"):
        if options[option] is not None:
            require_name(option, options[option])
    client = Client(options.get)
    if options["accept_loss"]:
        client.headers["Apus-Accept-Loss"] = ",".join(options["accept_loss"])

    def apply_state(state: str) -> list[dict[str, Any]]:
        files = [{"name": "task", "text": document({**options, "state": state})}]
        request = {"files": files, "isPlan": module.check_mode, "restart": options["restart"], "force": options["force"]}
        report = client.request("POST", "/v1/apply", request)
        if report.get("remoteVMs"):
            # The request describes only one VM.
            [(identifier, result["site"])] = report["remoteVMs"].items()
            for status in client.request("GET", "/v1/machines"):
                if status["machine"]["definition"]["name"] == identifier:
                    result["vm"] = vm_facts(status)
            module.warn(" ".join(report["notices"]))
        elif "losses" in report:
            result["losses"] = report["losses"]
            module.warn(explain(" ".join(report["notices"])))
        applied: list[dict[str, Any]] = report["steps"]
        record(module, result, applied)
        return applied

    starts_after_move = options["node"] and options["state"] == "running" and not module.check_mode
    steps = apply_state("present" if starts_after_move else options["state"])
    if "site" in result:
        return
    # In check mode, no VM has the name of a new or renamed one.
    is_only_planned = module.check_mode and any(
        step["action"] == "create" or any(change.startswith("name:") for change in step["changes"]) for step in steps)
    if options["state"] != "absent" and not is_only_planned:
        if options["node"]:
            record(module, result, move(module, client, stops=options["state"] == "stopped"))
        if starts_after_move:
            apply_state("running")
        result["vm"] = vm_facts(client.request("GET", vm_path(options["name"])))
        if result["vm"]["restart_required"] and not options["restart"]:
            module.warn(f"{options['name']} has changes that take effect at its next start. To apply them now, set restart: true.")


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "name": {"type": "raw", "required": True},
            "state": {"type": "str", "choices": ["present", "running", "stopped", "absent"], "default": "present"},
            "definition": {"type": "dict"},
            "policy": {"type": "dict"},
            "image": {"type": "raw"},
            "volume": {"type": "raw"},
            "node": {"type": "raw"},
            "password_hash": {"type": "str", "no_log": True},
            "user_data": {"type": "str", "no_log": True},
            "restart": {"type": "bool", "default": False},
            "force": {"type": "bool", "default": False},
            "accept_loss": {"type": "list", "elements": "str", "default": []},
            "timeout": {"type": "int", "default": 3600},
            "url": {"type": "str"},
            "token": {"type": "str", "no_log": True},
            "ca_path": {"type": "path"},
            "socket": {"type": "path"},
        },
        required_by={key: "definition" for key in ("image", "volume", "password_hash", "user_data")},
        supports_check_mode=True,
    )
    result: dict[str, Any] = {"changed": False}
    try:
        apply(module, result)
    except ApusError as error:
        module.fail_json(msg=explain(str(error)), **result)
    module.exit_json(**result)


if __name__ == "__main__":
    main()

"""The resource apus_vm. A VM is identified by its UUID, and no attribute names its node."""

import json
import secrets
import time
import uuid
from ipaddress import ip_interface

from . import api, boot, capacity, reconcile, sources
from .client import ApusError
from .resource import Instance, PartialCreation, Plan, Resource, absent
from .run import Fate
from .schema import UNKNOWN, Document, Values, has_unknown, snake_case, to_document
from .vm_schema import DEFINITION, OPTIONS, OUTPUTS, POLICY, SECRETS, SOURCES, STATE


class VM(Resource):
    kind = "vm"
    noun = "VM"
    description = "A virtual machine or template."
    settings = (*DEFINITION, POLICY)
    others = (STATE, *SOURCES, *OPTIONS, *OUTPUTS)
    # The identifier of the VM whose update is being planned.
    exported_name = ""

    def import_object(self, name: str) -> Instance:
        status = self.find_by_name(name) or self.find(name.lower())
        if status is None:
            raise ApusError(f"There is no VM {name}. Use its name or UUID as the ID.")
        snapshot = self.snapshot(_name(status))
        if snapshot is None:
            raise ApusError(f"Cannot import {name}, because it is incomplete or belongs to another site. See: apus vm show {name}")
        # The source of the disks is not recorded. OpenTofu lets a provider keep an empty value in place of a configured one, but not null.
        values = {**dict.fromkeys(item.name for item in self.others), **snapshot, **{item.name: "" for item in SOURCES}}
        values["state"] = "stopped" if status["state"] == "stopped" else "running"
        return Instance({**values, **_outputs(status, []), "changes": []}, snapshot)

    def read(self, prior: Instance) -> Instance | None:
        self.confirm_managed(prior)
        values: Values = {**prior.values, "changes": []}
        status = self.find(values["id"], values["name"])
        if status is None and self.remote_site(values["id"], None) is None:
            return None
        snapshot = None if status is None else self.snapshot(_name(status))
        if status is None or snapshot is None:
            return Instance(values, prior.snapshot)
        values = {**reconcile.refreshed(values, prior.snapshot, snapshot), **_outputs(status, values["addresses"])}
        is_steady = status["state"] in ("running", "stopped") and not _is_unsettled(status)
        if is_steady and _differs(values["state"], status["state"]):
            values["state"] = status["state"]
        return Instance(values, snapshot)

    def plan_creation(self, config: Values, predecessor: str | None) -> Plan:
        return Plan({**super().plan_creation(config, predecessor).values, "changes": []})

    def plan_update(self, config: Values, prior: Instance) -> Plan:
        old = prior.values
        identifiers = {"from": self.template_identifier, "image": self.image_identifier}
        replaced = [
            item.name for item in SOURCES
            if item.name in identifiers and sources.has_changed(item, config[item.name], old, identifiers[item.name])]
        if replaced:
            return Plan({**config, **dict.fromkeys((item.name for item in OUTPUTS), UNKNOWN)}, replaced)
        self.owner, self.run.fates[self.kind, old["id"]] = old["id"], Fate.KEPT
        status = self.find(old["id"], old["name"])
        if status is None or _is_unsettled(status) or self.remote_site(old["id"], status) is not None:
            obstacle = self.obstacle(prior, status)
            if not reconcile.is_contained({name: config[name] for name in [*prior.snapshot, "state"]}, old):
                raise ApusError(f"Cannot plan changes to {old['name']}. {obstacle}")
            self.warn(old["name"], "not compared with the cluster", obstacle)
            return Plan(self.with_options(old, config))

        self.exported_name = _name(status)
        if config["name"] not in (old["name"], UNKNOWN, ""):
            self.check_new_name(config, status)
        report = self.preview_update(config, prior)
        values = {**old, **self.planned_settings(config, prior, report)}
        for item in (STATE, *SOURCES):
            configured, recorded = config[item.name], old[item.name]
            # Here, from and image can differ only in their spelling.
            is_changed = item.name not in ("from", "image") and recorded != "" and _differs(configured, recorded)
            if configured is UNKNOWN or recorded is None or is_changed:
                values[item.name] = configured
        if _differs(values["volume"], old["volume"]):
            self.warn(old["name"], "the disks do not move", "volume applies only to a new VM. To move its disks, use: apus vm move-disks")
        steps = [] if report is None else report["steps"]
        if values == old and not steps and not has_unknown(config):
            return Plan(self.with_options(old, config))

        if any(change.startswith("cloudInit.") for step in steps for change in step["changes"]):
            values["cloud_init"] = _with_secrets(values["cloud_init"], config["cloud_init"])
        is_complete = report is not None and not has_unknown(config)
        values["changes"] = _changes(steps) if is_complete else UNKNOWN
        values["restart_required"] = UNKNOWN
        if not is_complete or values["networks"] != old["networks"] or any(step["action"] != "update" for step in steps):
            values["addresses"] = UNKNOWN
        if not is_complete or values["networks"] != old["networks"]:
            values["mac_addresses"] = UNKNOWN
        self.warn_about_disruption(config, prior, steps, is_complete)
        self.check_hardware(config, prior, report)
        return Plan(self.with_options(values, config))

    def plan_deletion(self, prior: Instance) -> list[str]:
        self.record_deletion(prior)
        self.require_local(prior, self.find(prior.values["id"], prior.values["name"]))
        return []

    def create(self, config: Values, plan: Values) -> Instance:
        name, source = config["name"], json.dumps([config["from"], config["image"]])
        existing = self.run.retry(lambda: self.find_interrupted(name, source))
        # The node rejects a document with this UUID if another VM has taken the name in the meantime.
        document = {**self.document(config), "uuid": str(uuid.uuid4()) if existing is None else _uuid(existing)}
        if existing is None:
            self.mark(document["uuid"], source)
        else:
            self.wait_until_settled(document)
        try:
            self.apply([document], config, None)
            return self.result(document, config, plan)
        except ApusError as error:
            # A VM of an earlier apply might be in use by now, so it must not become tainted.
            status = self.find(document["uuid"], name) if existing is None and error.code == "failed" else None
            snapshot = None if status is None else self.snapshot(_name(status))
            if status is None or snapshot is None:
                raise
            raise PartialCreation(error, Instance(reconcile.resolved({**plan, **_outputs(status, [])}), snapshot)) from error

    def update(self, config: Values, plan: Values, prior: Instance | None) -> Instance:
        # Only the state has the options.
        if prior is not None and plan == self.with_options(prior.values, config):
            return Instance(plan, prior.snapshot)
        document = {**self.document(config), "uuid": plan["id"]}
        # The node would create a missing VM, and would skip one at another site.
        status = self.find(plan["id"], document["name"])
        if status is None or self.remote_site(plan["id"], status) is not None:
            raise ApusError(f"The VM {plan['name']} was deleted or has left this site since the plan. Create a new plan.")
        report = self.apply([document], config, prior)
        return self.result(document, config, {**plan, "changes": _changes(report["steps"])} if plan["changes"] is UNKNOWN else plan)

    def delete(self, prior: Instance) -> None:
        self.record_deletion(prior)
        document = {"kind": self.kind, "name": prior.values["name"], "uuid": prior.values["id"]}
        status = self.find(document["uuid"], document["name"])
        self.require_local(prior, status)
        if status is not None and _is_unsettled(status):
            self.wait_until_settled(document)
            status = self.find(document["uuid"], document["name"])
        if status is not None:
            self.stop_and_delete(prior, status)
        self.cluster.marker(self.kind, document["uuid"]).unlink(missing_ok=True)

    def stop_and_delete(self, prior: Instance, status: api.VMStatus) -> None:
        name, force_stop = prior.values["name"], prior.values["force_stop"]
        # A document with a UUID must be a valid definition.
        documents = [{**absent(self.kind, _name(status)), "uuid": _uuid(status), "memory": "1 GiB"}]
        if not force_stop:
            try:
                self.apply(documents, prior.values, None)
                return
            except ApusError as error:
                current = self.find(_uuid(status), _name(status)) if error.code == "failed" else None
                if current is None or current["state"] == "stopped":
                    raise
                if force_stop is False:
                    raise ApusError(f"The guest of {name} did not shut down. Stop it, or remove force_stop = false and apply.") from error
                status = current
            self.warn(name, "powered off", "The guest did not shut down in time. To prevent a power-off, set force_stop = false.")
        if status["state"] != "stopped":
            self.cluster.client.call(api.STOP_VM, api.StopRequest(force=True), _name(status))
        self.apply(documents, prior.values, None)

    def document(self, config: Values) -> Document:
        document = {**super().document(config), **to_document((STATE, *SOURCES), config)}
        if document.get("state", "running").lower() not in ("running", "stopped"):
            raise ApusError(f"state: {config['state']!r} is not valid. Use running or stopped.", "invalid")
        return document

    def documents(self, config: Values, prior: Instance | None) -> list[Document]:
        return [{**self.document(config), "uuid": str(uuid.uuid4()) if prior is None else prior.values["id"]}]

    def is_forced(self, config: Values, prior: Instance | None) -> bool:
        # A disk that someone has added since the refresh is not in the plan, so the node must refuse to detach it.
        return prior is not None and bool(_detached_disks(config, prior))

    def existing(self, name: str) -> str | None:
        status = self.find_by_name(name)
        return None if status is None else _uuid(status)

    def exclusive_values(self, values: Values) -> list[str]:
        adapters = values["networks"] if isinstance(values["networks"], list) else []
        addresses = [adapter["mac"] for adapter in adapters if isinstance(adapter, dict)]
        return [f"the MAC address {address}" for address in addresses if address not in (None, "", UNKNOWN)]

    def check_removal(self, identity: str, verb: str) -> None:
        """Nothing depends on a VM that is replaced."""

    def check_new_name(self, config: Values, status: api.VMStatus) -> None:
        self.claim(f"the name {config['name']}")
        holder = self.existing(config["name"])
        if holder not in (None, _uuid(status)):
            raise ApusError(f"name: Another VM has the name {config['name']}. Choose another name, or free it in a separate apply.")
        if holder is None and status["state"] != "stopped" and config["state"] is not UNKNOWN and str(config["state"]).lower() != "stopped":
            raise ApusError(
                f"name: Cannot rename {_display_name(status)} while it runs. "
                'Set state = "stopped" together with the new name, and start the VM with the next apply.')

    def preview_creation(self, config: Values) -> None:
        document = self.documents(config, None)[0]
        if "name" not in document or self.find_by_name(document["name"]) is None:
            report = self.preview([document], config, None)
        else:
            # The VM that this one replaces still has the name and the MAC addresses. Errors must appear before it is deleted.
            alias = "x" + secrets.token_hex(4)
            adapters = [{key: value for key, value in adapter.items() if key != "mac"} for adapter in document.get("networks", [])]
            try:
                report = self.preview([{**document, "name": alias, "networks": adapters}], config, None)
            except ApusError as error:
                raise ApusError(str(error).replace(alias, document["name"]), error.code) from error
            finally:
                self.warnings[:] = [(summary.replace(alias, document["name"]), detail) for summary, detail in self.warnings]
        if report is not None and report["steps"]:
            # Different names, such as web_1 and web-1, can have the same identifier.
            self.claim(f"the name {report['steps'][0]['name']}")
            self.check_space(config, [], self.snapshot_after(report, {})["disks"], config["volume"])

    def check_hardware(self, config: Values, prior: Instance, report: api.ApplyReport | None) -> None:
        """Checks the effects of an update on the guest's boot and on the volumes."""
        if report is None:
            known = {name: config[name] for name in boot.ATTRIBUTES if config[name] is not UNKNOWN}
            if isinstance(known.get("disks"), list):
                known["disks"] = [disk for disk in known["disks"] if not has_unknown(disk)]
            report = self.preview_alone(prior, known)
        if report is not None:
            after = self.snapshot_after(report, prior.snapshot)
            if risks := boot.risks(prior.snapshot, after):
                advice = "An omitted attribute gets its default. If the guest uses BitLocker, have its recovery key ready."
                self.warn(prior.values["name"], "the guest might not boot after this change", "\n".join([*risks, advice]))
            if not has_unknown(config["disks"]):
                self.check_space(config, prior.snapshot["disks"], after["disks"], None)

    def check_space(self, config: Values, old: list[Values], new: list[Values], label: object) -> None:
        if not (needed := capacity.growth(old, new)):
            return
        try:
            volumes = self.cluster.volumes()
        except ApusError as error:
            # A user who is limited to a tag cannot list the volumes.
            if error.code == "forbidden":
                return
            raise
        chosen = [volume for volume in volumes if volume["content"]["clusterSharedVolume"]["label"] == label]
        if shortage := capacity.shortage(needed, chosen or volumes):
            self.warn(config["name"], "not enough free space", shortage)

    def current_snapshot(self, prior: Instance) -> Values:
        return self.snapshot(self.exported_name) or prior.snapshot

    def template_identifier(self, name: str) -> str:
        status = self.find_by_name(name)
        return name if status is None else _name(status)

    def image_identifier(self, name: str) -> str:
        images = self.cluster.client.call(api.IMAGES, None)
        return next((image["name"] for image in images if image.get("displayName", "").casefold() == name.casefold()), name)

    def find_interrupted(self, name: str, source: str) -> api.VMStatus | None:
        """Returns the VM that an interrupted apply has created, and raises an error if any other VM has the name."""
        existing = self.find_by_name(name)
        if existing is not None:
            marker = self.cluster.marker(self.kind, _uuid(existing))
            if not marker.exists():
                raise ApusError(self.conflict(name), "refused")
            if marker.read_text() != source:
                raise ApusError(f"An interrupted apply has created {name} from another source. Restore from and image, or delete the VM.")
        return existing

    def wait_until_settled(self, document: Document) -> None:
        deadline = time.monotonic() + self.cluster.client.timeout
        while (status := self.find(document["uuid"], document["name"])) is not None and _is_unsettled(status):
            if time.monotonic() > deadline:
                raise ApusError(f"{_name(status)} is incomplete, or its node does not respond. See: apus vm show {_name(status)}")
            self.cluster.client.sleep(1)

    def find(self, identity: str, likely_name: str = "") -> api.VMStatus | None:
        """Finds a VM by its UUID. It might have been renamed, and another VM might have its name."""
        status = self.find_by_name(likely_name)
        if status is not None and _uuid(status) == identity:
            return status
        return next((status for status in self.cluster.client.call(api.VMS, None) if _uuid(status) == identity), None)

    def find_by_name(self, name: str) -> api.VMStatus | None:
        """Accepts a name as typed or an identifier. Only the node can derive one from the other."""
        try:
            # Other text is not a valid name, and could select another route.
            return self.cluster.client.call(api.VM, None, name) if "/" not in name and name.strip(". ") else None
        except ApusError as error:
            # A user who is limited to a tag cannot tell a missing VM from a hidden one.
            if error.code in ("not-found", "invalid", "forbidden"):
                return None
            raise

    def remote_site(self, identity: str, status: api.VMStatus | None) -> str | None:
        """Returns the other site that owns a VM, with or without a replica here."""
        if status is not None:
            is_copy = "replication" in status and status["replication"]["role"] in ("replica", "superseded")
            return status["replication"]["site"] if is_copy else None
        moves = [move for move in self.cluster.client.call(api.RELOCATED_VMS, None) if move["id"].lower() == identity]
        return moves[-1]["site"] if moves and moves[-1]["hasLeft"] else None

    def require_local(self, prior: Instance, status: api.VMStatus | None) -> None:
        if (site := self.remote_site(prior.values["id"], status)) is not None:
            raise ApusError(f"Site {site} owns {prior.values['name']}. Delete it there, and then use: tofu state rm ADDRESS")

    def obstacle(self, prior: Instance, status: api.VMStatus | None) -> str:
        """Returns the reason why the node cannot plan changes to a VM now."""
        if (site := self.remote_site(prior.values["id"], status)) is not None:
            return f"Site {site} owns the VM. Change it there."
        if status is None:
            raise ApusError(f"The VM {prior.values['name']} has been deleted. Create a new plan with a refresh.")
        return "The VM is incomplete or failing over, or its node does not respond. Try again later."

    def warn_about_disruption(self, config: Values, prior: Instance, steps: list[api.Step], is_complete: bool) -> None:
        name = prior.values["name"]
        if any(step["action"] == "restart" for step in steps):
            self.warn(name, "this plan restarts the VM", "Some changes need a restart, and the resource has restart = true.")
        elif not is_complete:
            effect = "this plan restarts the VM" if config["restart"] else "they take effect at the next start"
            self.warn(name, "some changes are not known yet", f"If they need a restart, {effect}.")
        if disks := _detached_disks(config, prior):
            verb = "might detach" if has_unknown(config["disks"]) else "detaches"
            self.warn(name, f"this plan {verb} {', '.join(disks)}", "The VM keeps their data. To delete them, use: apus vm delete-disk")

    def result(self, document: Document, config: Values, plan: Values) -> Instance:
        """Completes the planned values after an apply."""
        status = self.find(document["uuid"], document["name"])
        if status is not None and plan["addresses"] is UNKNOWN:
            status = self.wait_for_address(status, float(config["address_timeout"] or 0))
        snapshot = None if status is None else self.snapshot(_name(status))
        if status is None or snapshot is None:
            raise ApusError(f"Another request has deleted the VM {document['name']}. Create a new plan.")
        outputs = {name: value for name, value in _outputs(status, []).items() if plan[name] is UNKNOWN}
        return Instance(reconcile.resolved({**plan, **outputs}), snapshot)

    def wait_for_address(self, status: api.VMStatus, timeout: float) -> api.VMStatus:
        """A missing address is only a warning, because an error would make the next apply replace the VM."""
        deadline = time.monotonic() + timeout
        try:
            while timeout > 0 and status["state"] != "stopped" and not _addresses(status):
                if time.monotonic() > deadline:
                    raise ApusError(f"The guest has reported no address within {timeout:g} s. Check that it runs qemu-guest-agent.")
                self.cluster.client.sleep(1)
                status = self.find(_uuid(status), _name(status)) or status
        except ApusError as error:
            self.warn(_name(status), "no address", str(error))
        return status


def _name(status: api.VMStatus) -> str:
    return status["machine"]["definition"]["name"]


def _display_name(status: api.VMStatus) -> str:
    return status["machine"]["definition"].get("displayName", _name(status))


def _uuid(status: api.VMStatus) -> str:
    return status["machine"]["definition"]["id"].lower()


def _is_unsettled(status: api.VMStatus) -> bool:
    is_failing_over = "failoverSource" in status and status["state"] in ("stopped", "starting")
    return status["machine"].get("isIncomplete", False) or status["state"] in ("lost", "unknown") or is_failing_over


def _addresses(status: api.VMStatus) -> list[str]:
    """Matching by MAC address excludes interfaces that exist only inside the guest, such as container bridges."""
    interfaces = status["guest"]["interfaces"] if "guest" in status else []
    addresses = [
        ip_interface(address).ip for adapter in status["machine"]["definition"]["interfaces"]
        for interface in interfaces if interface.get("mac") == adapter["mac"] for address in interface["addresses"]]
    return [str(address) for address in sorted(addresses, key=lambda address: address.version) if not address.is_link_local]


def _outputs(status: api.VMStatus, last_addresses: list[str]) -> Values:
    """A guest reports no addresses while it boots after a failover. The last ones remain, so that dependent resources do not change."""
    adapters = status.get("planned", status["machine"]["definition"])["interfaces"]
    return {
        "id": _uuid(status), "addresses": _addresses(status) or last_addresses, "restart_required": "planned" in status,
        "mac_addresses": {adapter["name"]: adapter["mac"] for adapter in adapters}}


def _changes(steps: list[api.Step]) -> list[str]:
    """Omits the policy, because renaming or deleting another VM can change it between the plan and the apply."""
    return [line for step in steps if not step.get("after", "").startswith("policy:") for line in step["changes"] or [step["summary"]]]


def _with_secrets(planned: object, configured: object) -> object:
    """The snapshots contain no secrets of cloud-init, so they do not show when one changes."""
    if not isinstance(planned, dict) or not isinstance(configured, dict):
        return configured
    names = [*map(snake_case, SECRETS), *(name for name, value in planned.items() if value is None)]
    return {**planned, **{name: configured[name] for name in names if configured[name] is not None}}


def _differs(configured: object, recorded: object) -> bool:
    return configured not in (None, "") and str(configured).lower() != str(recorded).lower()


def _detached_disks(config: Values, prior: Instance) -> list[str]:
    disks = config["disks"] if isinstance(config["disks"], list) else []
    kept = {str(disk["name"]).lower() for disk in disks if isinstance(disk, dict)}
    return [disk["name"] for disk in prior.snapshot["disks"] if disk["name"].lower() not in kept]

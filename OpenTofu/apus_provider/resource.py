"""The life cycle that all resources share. The node decides what a change means, through the operation behind `apus apply`."""

import shlex
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Any, ClassVar

from . import api, reconcile
from .client import ApusError, NodeError
from .cluster import Cluster
from .messages import Rejection, explain
from .run import Fate
from .schema import UNKNOWN, Attributes, Document, Values, from_yaml, has_unknown, to_document

# The attributes whose value decides about the validity of no other attribute, or only of the listed ones.
AFFECTED: dict[str, tuple[str, ...]] = {
    **dict.fromkeys(("name", "description", "note", "cloud_init", "tags", "rules", "vms", "policy"), ()),
    "networks": ("boot", "policy", "fault_tolerance")}
# The attributes that have no effect on the protections of a VM.
WITHOUT_PROTECTION = {"name", "description", "note", "cloud_init"}
# How often a change is sent if nodes fail while they apply it.
ATTEMPTS = 3


@dataclass
class Instance:
    """An object in OpenTofu's state. `snapshot` has the node's spelling of the settings, and is kept in the private state."""

    values: Values
    snapshot: Values
    # The UUIDs of VMs that this run deletes, possibly after this object.
    deleted_vms: list[str] = field(default_factory=list)


@dataclass
class Plan:
    """The planned values, and the attributes that force a replacement."""

    values: Values
    replaced: list[str] = field(default_factory=list)


class PartialCreation(ApusError):
    """A creation failed after the object came to exist. OpenTofu records the object as tainted."""

    def __init__(self, error: ApusError, instance: Instance) -> None:
        super().__init__(str(error), error.code)
        self.instance = instance


class Resource:
    """One request for an object that is identified by its name."""

    kind: ClassVar[str]
    noun: ClassVar[str]
    description: ClassVar[str]
    # The fields of the document that the node exports.
    settings: ClassVar[Attributes]
    # The options and outputs, including `id`.
    others: ClassVar[Attributes]
    # How long a deletion waits for that of the VMs that the object protects, as a share of the quiet time.
    deletion_delay: ClassVar[float] = 0.5

    def __init__(self, cluster: Cluster, warnings: list[tuple[str, str]]) -> None:
        self.cluster = cluster
        self.run = cluster.run
        self.warnings = warnings
        # Identifies the resource in claims. OpenTofu sends two requests to plan a replacement.
        self.owner: object = self

    def import_object(self, name: str) -> Instance:
        snapshot = self.snapshot(name.lower())
        if snapshot is None:
            raise ApusError(f"There is no {self.noun} {name}. Use its name as the ID.")
        return Instance({**dict.fromkeys(item.name for item in self.others), **snapshot, "id": snapshot["name"]}, snapshot)

    def read(self, prior: Instance) -> Instance | None:
        """Returns None if the object has been deleted."""
        self.confirm_managed(prior)
        snapshot = self.snapshot(prior.values["id"])
        if snapshot is None:
            return None
        # OpenTofu refreshes this object after the VMs that it refers to, but deletes it before them.
        deleted_vms = self.run.identities("vm", *Fate) if self.run.command.is_full_destroy else []
        return Instance(reconcile.refreshed(prior.values, prior.snapshot, snapshot), snapshot, deleted_vms)

    def plan_creation(self, config: Values, predecessor: str | None) -> Plan:
        """`predecessor` is the ID of the object that the new one replaces, unless that object is tainted."""
        name = self.document(config).get("name")
        if predecessor is not None:
            self.owner = predecessor
            self.plan_replacement(predecessor, name)
        if name is not None:
            self.check_name(name)
        self.preview_creation(config)
        return Plan({**config, **{item.name: UNKNOWN for item in self.others if item.role == "output"}})

    def plan_update(self, config: Values, prior: Instance) -> Plan:
        old = self.owner = prior.values["id"]
        self.run.fates[self.kind, old] = Fate.KEPT
        identity = UNKNOWN if config["name"] is UNKNOWN else config["name"].lower()
        if identity not in (old, UNKNOWN):
            self.check_rename(old)
            self.check_name(config["name"])
            self.run.fates[self.kind, old] = Fate.DELETED
        report = self.preview_update(config, prior)
        return Plan(self.with_options({**prior.values, **self.planned_settings(config, prior, report), "id": identity}, config))

    def plan_deletion(self, prior: Instance) -> list[str]:
        """Returns the UUIDs of the VMs that are known to be deleted by the same plan."""
        self.record_deletion(prior)
        if self.run.command.is_full_destroy:
            self.run.fates.update({("vm", identity): Fate.DELETED for identity in prior.deleted_vms})
        self.check_removal(prior.values["id"], "delete")
        self.cluster.check_references()
        return self.run.identities("vm", Fate.DELETED)

    def create(self, config: Values, plan: Values) -> Instance:
        return self.update(config, {**plan, "id": config["name"].lower()}, None)

    def update(self, config: Values, plan: Values, prior: Instance | None) -> Instance:
        name = plan["id"]
        is_new = prior is None or name != prior.values["id"]
        if is_new:
            self.run.retry(lambda: self.reserve(name))
            self.run.fates[self.kind, name] = Fate.KEPT
        try:
            report = self.apply(self.documents(config, prior), config, prior)
        except Rejection:
            # An object that gets this name later is foreign.
            if is_new and self.snapshot(name) is None:
                self.cluster.marker(self.kind, name).unlink()
            raise
        # The steps are a better snapshot than the export, which could include a concurrent change.
        snapshot = self.snapshot_after(report, self.snapshot(name) or {})
        if not snapshot:
            raise ApusError("\n".join([f"The cluster did not create the {self.noun} {name}.", *report["notices"]]), "refused")
        return Instance(reconcile.resolved(plan), snapshot)

    def delete(self, prior: Instance) -> None:
        self.record_deletion(prior)
        documents = [absent(self.kind, prior.values["id"])]
        try:
            self.apply(documents, prior.values, None, loss_share=self.deletion_delay)
        except Rejection as error:
            if error.code != "loss-not-accepted":
                raise
            # A VM that the same plan deletes has nothing to lose.
            self.run.fates.update({("vm", identity): Fate.DELETED for identity in prior.deleted_vms})
            losses = self.cluster.preview(documents, [], False, False).get("losses", [])
            if self.unaccepted(losses)[0]:
                raise
            self.apply(documents, prior.values, None, sorted({loss["protection"] for loss in losses}))
        self.cluster.marker(self.kind, prior.values["id"]).unlink(missing_ok=True)

    # The differences between the resources

    def document(self, config: Values) -> Document:
        return {"kind": self.kind, **to_document(self.settings, config)}

    def documents(self, config: Values, prior: Instance | None) -> list[Document]:
        """The node renames an object by creating the new one before it deletes the old one, so its VMs stay protected."""
        document = self.document(config)
        if prior is None or document.get("name", "").lower() == prior.values["id"]:
            return [document]
        return [document, absent(self.kind, prior.values["id"])]

    def is_forced(self, config: Values, prior: Instance | None) -> bool:
        """Whether the request has the option `--force` of `apus apply`."""
        return False

    def existing(self, name: str) -> str | None:
        """Returns the ID of the object that has this name."""
        return None if self.snapshot(name.lower()) is None else name.lower()

    def exclusive_values(self, values: Values) -> list[str]:
        """Describes the values, other than the name, that only one object can have."""
        return []

    def check_removal(self, identity: str, verb: str) -> None:
        """Raises an error if the apply could not delete an object. `verb` is delete, rename or replace."""
        self.check_deletion_losses(identity, [])

    def check_rename(self, name: str) -> None:
        """Raises an error if an update cannot give the object another name."""

    def preview_creation(self, config: Values) -> None:
        self.preview(self.documents(config, None), config, None)

    def preview_update(self, config: Values, prior: Instance) -> api.ApplyReport | None:
        return self.preview(self.documents(reconcile.assuming_unchanged(config, prior.values), prior), config, prior)

    def is_resolved_by_plan(self, error: Rejection, config: Values) -> bool:
        """Whether another change in the same plan removes the cause of a rejection."""
        return False

    def wait_until_settled(self, document: Document) -> None:
        """Waits until the node can apply a document again, after another request for it was interrupted."""

    # Shared steps

    def snapshot(self, name: str) -> Values | None:
        text = self.cluster.export(self.kind, name)
        return None if text is None else from_yaml(self.settings, text)

    def snapshot_after(self, report: api.ApplyReport, current: Values) -> Values:
        """Returns the settings that an object has after the steps."""
        for text in (step["after"] for step in report["steps"] if "after" in step):
            after = from_yaml(self.settings, text)
            # The policy of a VM has its own step.
            current = {**current, **{name: value for name, value in after.items() if (name == "policy") == text.startswith("policy:")}}
        return current

    def preview(self, documents: list[Document], config: Values, prior: Instance | None) -> api.ApplyReport | None:
        """Returns the steps, or None if the node cannot determine them before the apply."""
        document = documents[0]
        dependencies = self.cluster.dependencies(document)
        unknown = {name for name, value in config.items() if has_unknown(value)}
        if any(planned.is_provisional for planned in dependencies):
            unknown |= {name for name in ("networks", "from", "vms", "policy") if config.get(name)}
        try:
            report = self.cluster.preview(
                documents, [planned.document for planned in dependencies], config.get("restart") is True, self.is_forced(config, prior))
        except Rejection as error:
            if error.code not in ("invalid", "refused"):
                raise
            # A dependency has passed its own plan.
            certain = [problem for problem in error.problems if not problem.is_in_dependency and _is_certain(problem.attribute, unknown)]
            if certain and not self.is_resolved_by_plan(Rejection(certain, error.code), config):
                raise Rejection(certain, error.code) from error
            self.remember(document, config, is_provisional=True)
            return None
        if report["steps"] or prior is None:
            self.remember(document, config, is_provisional=bool(unknown))
        self.check_losses(document["name"], report, is_complete=unknown <= WITHOUT_PROTECTION)
        self.report_notices(document["name"], report)
        return report

    def remember(self, document: Document, config: Values, is_provisional: bool) -> None:
        """Compares a change with those of the other resources, and records it for them."""
        for value in self.exclusive_values(config):
            self.claim(value)
        self.cluster.remember(document, is_provisional)
        self.cluster.check_references()

    def claim(self, value: str) -> None:
        if not self.run.claim(f"{self.kind} {value}".lower(), self.owner):
            raise ApusError(f"Another {self.noun} in this configuration also has {value}. Change one of them.", "refused")

    def check_name(self, name: str) -> None:
        """Rejects the name of an existing object, unless this plan deletes that object first."""
        self.claim(f"the name {name}")
        identity = self.existing(name)
        if identity is None:
            return
        if self.cluster.marker(self.kind, identity).exists():
            self.warn(name, "an earlier apply has created it", "That apply was interrupted. This plan completes it.")
            return
        key = (self.kind, identity)
        outcome = self.run.wait(lambda: self.run.fates.get(key) in (Fate.REPLACED, Fate.DELETED))
        if not outcome and self.run.fates.get(key) is Fate.UNDECIDED:
            # The object is tainted, so this resource replaces it.
            self.plan_replacement(identity, name)
        elif outcome is None:
            self.warn(name, "the name is in use", f"The creation fails unless this plan deletes the other one. {self.conflict(name)}")
        elif not outcome:
            raise ApusError(self.conflict(name), "refused")

    def plan_replacement(self, identity: str, new_name: str | None) -> None:
        self.run.fates[self.kind, identity] = Fate.REPLACED
        self.check_removal(identity, "replace" if (new_name or "").lower() == identity else "rename")

    def record_deletion(self, prior: Instance) -> None:
        self.run.fates[self.kind, prior.values["id"]] = Fate.DELETED
        self.run.released.update(self.exclusive_values(prior.snapshot))

    def check_deletion_losses(self, name: str, deleted_vms: list[str]) -> None:
        """`deleted_vms` would prevent the deletion, but the plan deletes them first."""
        report = self.cluster.preview([absent(self.kind, name)], [absent("vm", vm) for vm in deleted_vms], False, False)
        self.check_losses(name, report, is_complete=True)

    def check_losses(self, name: str, report: api.ApplyReport, is_complete: bool) -> None:
        """Rejects the losses that the apply would reject. `is_complete` is False if unknown values could prevent them."""
        losses = report.get("losses", [])
        if accepted := [loss["message"] for loss in losses if self.cluster.client.accepts(loss)]:
            self.warn(name, "this plan lowers a protection", "\n".join(accepted))
        unaccepted, is_certain = self.unaccepted(losses)
        if unaccepted:
            protections = ",".join(sorted({loss["protection"] for loss in unaccepted}))
            detail = "\n".join([*(loss["message"] for loss in unaccepted), f"To accept this, run with APUS_ACCEPT_LOSS={protections}."])
            if is_complete and is_certain:
                raise ApusError(f"The change of the {self.noun} {name} lowers a protection.\n{detail}", "loss-not-accepted")
            self.warn(name, "the apply fails if it lowers a protection", detail)

    def unaccepted(self, losses: list[api.ProtectionLoss]) -> tuple[list[api.ProtectionLoss], bool]:
        """Returns the unaccepted losses of the VMs that the run keeps, and whether it certainly keeps them."""
        losses = [loss for loss in losses if not self.cluster.client.accepts(loss)]
        remaining, is_certain = self.cluster.remaining_vms([loss["vm"] for loss in losses if "vm" in loss], Fate.DELETED)
        return [loss for loss in losses if "vm" not in loss or loss["vm"] in remaining], is_certain

    def planned_settings(self, config: Values, prior: Instance, report: api.ApplyReport | None) -> Values:
        configured = {item.name: config[item.name] for item in self.settings}
        state = {name: prior.values[name] for name in configured}
        if report is None:
            return {name: reconcile.undecided(value, state[name], self.comparison(prior, name)) for name, value in configured.items()}
        after = self.snapshot_after(report, self.current_snapshot(prior))
        return {name: reconcile.planned(value, state[name], prior.snapshot[name], after[name]) for name, value in configured.items()}

    def comparison(self, prior: Instance, name: str) -> Callable[[Any], bool]:
        """Returns a function that checks whether a value of an attribute has the same effect as the one in the state."""

        def is_equivalent(value: Any) -> bool:
            report = self.preview_alone(prior, {name: value})
            return report is not None and not report["steps"]

        return is_equivalent

    def preview_alone(self, prior: Instance, changes: Values) -> api.ApplyReport | None:
        """Previews the state with some changed settings. Returns None if they are not valid without the rest of the configuration."""
        values = {**prior.values, **{item.name: None for item in self.others}, **changes}
        try:
            return self.cluster.preview(self.documents(values, prior), [], False, True)
        except Rejection as error:
            if error.code not in ("invalid", "refused"):
                raise
            return None

    def current_snapshot(self, prior: Instance) -> Values:
        return self.snapshot(prior.values["id"]) or prior.snapshot

    def with_options(self, values: Values, config: Values) -> Values:
        return {**values, **{item.name: config[item.name] for item in self.others if item.role == "option"}}

    def apply(
        self, documents: list[Document], config: Values, prior: Instance | None, losses: Sequence[str] = (), loss_share: float = 1
    ) -> api.ApplyReport:
        """Applies the documents of this resource. If the node fails, another node continues with the remaining steps."""
        restart, force = config.get("restart") is True, self.is_forced(config, prior)
        for remaining in reversed(range(ATTEMPTS)):
            try:
                report = self.run.retry(lambda: self.cluster.apply(documents, restart, force, losses), loss_share)
                break
            except NodeError:
                if not remaining:
                    raise
                self.wait_until_settled(documents[0])
        for step in report["steps"]:
            if step["outcome"] == "failed":
                raise ApusError(f"{step['summary']}: {explain(step.get('error', 'The step failed.'))}", "failed")
        self.report_notices(documents[0]["name"], report)
        return report

    def reserve(self, name: str) -> None:
        """Marks the start of a creation, unless a foreign object has the name."""
        self.cluster.discard_export()
        if not self.cluster.marker(self.kind, name).exists() and self.snapshot(name) is not None:
            raise ApusError(self.conflict(name), "refused")
        self.mark(name)

    def mark(self, identity: str, source: str = "") -> None:
        marker = self.cluster.marker(self.kind, identity)
        marker.parent.mkdir(parents=True, exist_ok=True)
        marker.write_text(source)

    def confirm_managed(self, prior: Instance) -> None:
        """The state contains the object, so its creation needs no marker."""
        self.cluster.marker(self.kind, prior.values["id"]).unlink(missing_ok=True)

    def conflict(self, name: str) -> str:
        return f"The {self.noun} {name} already exists. Choose another name, or manage it with: tofu import ADDRESS {shlex.quote(name)}"

    def report_notices(self, name: str, report: api.ApplyReport) -> None:
        """The plan reports the losses separately."""
        if notices := [notice for notice in report["notices"] if not notice.startswith("Loss: ") and "--accept-loss" not in notice]:
            self.warn(name, "notice from the cluster", explain("\n".join(notices)))

    def warn(self, name: str, summary: str, detail: str) -> None:
        # OpenTofu shows only the first of several warnings with the same summary.
        self.warnings.append((f"{self.noun[0].upper()}{self.noun[1:]} {name}: {summary}", detail))


def absent(kind: str, name: str) -> Document:
    """Returns the document that deletes an object."""
    return {"kind": kind, "name": name, "state": "absent"}


def _is_certain(attribute: str, unknown: set[str]) -> bool:
    """Whether a problem of an attribute, or of the whole resource, remains whatever the unknown attributes become."""
    return all(attribute and name != attribute and name in AFFECTED and attribute not in AFFECTED[name] for name in unknown)

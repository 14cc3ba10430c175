"""Implements version 6 of OpenTofu's plugin protocol, with the gRPC bindings of the package `tf`.

The servicer of that package does not plan creations, and passes on neither the configuration nor the private state.
"""

import json
import os
import re
import threading
from collections.abc import Callable
from typing import Any

import msgpack
from tf.gen import tfplugin_pb2 as pb

from . import command
from .backup_plan import BackupPlan
from .client import ApusError, Client
from .cluster import Cluster
from .data_sources import DATA_SOURCES
from .network import Network
from .resource import Instance, PartialCreation, Plan, Resource
from .rule_set import RuleSet
from .run import Fate, Run
from .schema import UNKNOWN, Attribute, Attributes, Values, conform, has_unknown
from .vm import VM

RESOURCES: dict[str, type[Resource]] = {"apus_vm": VM, "apus_network": Network, "apus_rule_set": RuleSet, "apus_backup_plan": BackupPlan}
SOURCES = {f"apus_{source.key}": source for source in DATA_SOURCES}
PROVIDER = (
    Attribute("urls", "string", "Addresses of the nodes, such as https://n1:7061. The default is APUS_URL.", "option", "list"),
    Attribute("token", "string", "API token. The default is APUS_TOKEN.", "option", is_sensitive=True),
    Attribute("caPath", "string", "File with the CA certificate. The default is APUS_CA_PATH, and then the system's CAs.", "option"),
    Attribute("timeout", "number", "Seconds that a task can run without progress. The default is 3600.", "option"),
    Attribute("acceptLoss", "string", "Protections that VMs may lose, such as backup. The default is APUS_ACCEPT_LOSS.", "option", "list"),
)

Warnings = list[tuple[str, str]]
# The fields of a response, without its diagnostics.
Fields = dict[str, Any]


class Provider:
    """Serves the requests of one OpenTofu process."""

    def __init__(self) -> None:
        self.stopping = threading.Event()
        self._run = Run(command.current(), self.stopping)
        self._cluster: Cluster | None = None

    def handlers(self) -> dict[str, Callable[[Any, Any], Any]]:
        """Returns the handler of each method of the service."""
        methods: dict[str, Callable[[Any, Warnings], Fields]] = {
            "GetProviderSchema": self._schema, "ConfigureProvider": self._configure, "UpgradeResourceState": self._upgrade,
            "ReadResource": self._read, "PlanResourceChange": self._plan, "ApplyResourceChange": self._apply,
            "ImportResourceState": self._import, "ReadDataSource": self._read_data, "StopProvider": self._stop,
            # OpenTofu checks the types, and the node checks the values during the plan.
            **dict.fromkeys(("ValidateProviderConfig", "ValidateResourceConfig", "ValidateDataResourceConfig"), lambda *_: {}),
            "GetFunctions": lambda *_: {},
        }
        return {name: _handler(name, method, self._run) for name, method in methods.items()}

    @property
    def cluster(self) -> Cluster:
        if self._cluster is None:
            raise ApusError("The provider's settings are not known during the plan. Apply the resources that they depend on first.")
        return self._cluster

    def _schema(self, request: Any, warnings: Warnings) -> Fields:
        return {
            "provider": _schema(PROVIDER, "Manages an Apus cluster."),
            "resource_schemas": {name: _schema(kind.settings + kind.others, kind.description) for name, kind in RESOURCES.items()},
            "data_source_schemas": {name: _schema(source.attributes, source.description) for name, source in SOURCES.items()},
            "server_capabilities": {"plan_destroy": True},
        }

    def _configure(self, request: Any, warnings: Warnings) -> Fields:
        config = _decode(request.config)
        if not has_unknown(config):
            urls = [url or "" for url in config["urls"] or os.environ.get("APUS_URL", "").replace(",", " ").split()]
            token = (config["token"] or os.environ.get("APUS_TOKEN", "")).strip()
            ca_path = os.path.expanduser(config["ca_path"] or os.environ.get("APUS_CA_PATH", ""))
            timeout = 3600 if config["timeout"] is None else float(config["timeout"])
            if timeout <= 0:
                raise ApusError("timeout must be a positive number of seconds.")
            client = Client(urls, token, ca_path, timeout, self.stopping)
            client.accept_losses(config["accept_loss"] or os.environ.get("APUS_ACCEPT_LOSS", "").replace(",", " ").split())
            self._cluster = Cluster(client, self._run)
        return {}

    def _upgrade(self, request: Any, warnings: Warnings) -> Fields:
        kind = RESOURCES[request.type_name]
        values = conform(kind.settings + kind.others, json.loads(request.raw_state.json))
        # OpenTofu sends this request for every object in its state, also without a refresh.
        self._run.fates.setdefault((kind.kind, values["id"]), Fate.UNDECIDED)
        return {"upgraded_state": _encode(values)}

    def _read(self, request: Any, warnings: Warnings) -> Fields:
        resource = RESOURCES[request.type_name](self.cluster, warnings)
        return _state(resource.read(_instance(resource, request.current_state, request.private)))

    def _plan(self, request: Any, warnings: Warnings) -> Fields:
        resource = RESOURCES[request.type_name](self.cluster, warnings)
        config = _decode(request.config)
        prior = None if _decode(request.prior_state) is None else _instance(resource, request.prior_state, request.prior_private)
        private: Fields = {**json.loads(request.prior_private or "{}"), "deleted_vms": []}
        try:
            if prior is None:
                # For a replacement, OpenTofu passes on the private state of the update that it has planned first.
                plan = resource.plan_creation(config, private.get("id"))
            elif config is not None:
                plan, private["id"] = resource.plan_update(config, prior), prior.values["id"]
            else:
                private["deleted_vms"] = resource.plan_deletion(prior)
        except ApusError as error:
            # OpenTofu discards the creations and updates that it plans before a destroy. The other deletions must not depend on this one.
            if not self._run.command.is_destroy:
                raise
            warnings.append(_summary_and_detail(error))
            private["deleted_vms"] = self._run.identities("vm", Fate.DELETED)
            if config is not None:
                plan = Plan(_unchecked(resource, config, prior))
        if config is None:
            return {"planned_state": _encode(None), "planned_private": json.dumps(private).encode()}
        paths = [pb.AttributePath(steps=[pb.AttributePath.Step(attribute_name=name)]) for name in plan.replaced]
        # OpenTofu applies `ignore_changes` only to the configuration that it sends with a plan, so the apply must use this one.
        # It plans again just before the apply, when all values are known.
        private["config"] = None if has_unknown(config) else config
        return {"planned_state": _encode(plan.values), "planned_private": json.dumps(private).encode(), "requires_replace": paths}

    def _apply(self, request: Any, warnings: Warnings) -> Fields:
        resource = RESOURCES[request.type_name](self.cluster, warnings)
        plan = _decode(request.planned_state)
        config: Any = None if plan is None else json.loads(request.planned_private)["config"]
        prior = None if _decode(request.prior_state) is None else _instance(resource, request.prior_state, request.planned_private)
        result: Instance | None = None
        try:
            if prior is None:
                result = resource.create(config, plan)
            elif plan is not None:
                result = resource.update(config, plan, prior)
            else:
                resource.delete(prior)
        except (ApusError, OSError) as error:
            return {**_state(error.instance if isinstance(error, PartialCreation) else prior), "error": error}
        self._run.count_change()
        return _state(result)

    def _import(self, request: Any, warnings: Warnings) -> Fields:
        state = _state(RESOURCES[request.type_name](self.cluster, warnings).import_object(request.id))
        imported = pb.ImportResourceState.ImportedResource(type_name=request.type_name, state=state["new_state"], private=state["private"])
        return {"imported_resources": [imported]}

    def _read_data(self, request: Any, warnings: Warnings) -> Fields:
        source = SOURCES[request.type_name]
        return {"state": _encode(source.values(self.cluster))}

    def _stop(self, request: Any, warnings: Warnings) -> Fields:
        self.stopping.set()
        return {}


def _handler(name: str, method: Callable[[Any, Warnings], Fields], run: Run) -> Callable[[Any, Any], Any]:
    """Turns errors and warnings into diagnostics. A method that must return a state with its error puts it in the field `error`."""

    def handle(request: Any, context: Any) -> Any:
        warnings: Warnings = []
        try:
            with run.request():
                fields = method(request, warnings)
        except (ApusError, OSError) as error:
            fields = {"error": error}
        diagnostics = [pb.Diagnostic(severity=pb.Diagnostic.WARNING, summary=summary, detail=detail) for summary, detail in warnings]
        if "error" in fields:
            summary, detail = _summary_and_detail(fields.pop("error"))
            diagnostics.append(pb.Diagnostic(severity=pb.Diagnostic.ERROR, summary=summary, detail=detail))
        return getattr(pb, name).Response(**fields, **({"diagnostics": diagnostics} if diagnostics else {}))

    return handle


def _summary_and_detail(error: Exception) -> tuple[str, str]:
    """OpenTofu does not wrap the summary, so it gets only the first sentence."""
    summary, *detail = re.split(r"(?<=\.) |\n", str(error), maxsplit=1)
    return summary, "".join(detail)


def _unchecked(resource: Resource, config: Values, prior: Instance | None) -> Values:
    """Returns values that OpenTofu accepts as the plan of any configuration."""
    if prior is None:
        return {**config, **{item.name: UNKNOWN for item in resource.others if item.role == "output"}}
    return resource.with_options({**prior.values, **{name: value for name, value in config.items() if value is not None}}, config)


def _schema(attributes: Attributes, description: str) -> Any:
    return pb.Schema(block=pb.Schema.Block(attributes=map(_attribute, attributes), description=description))


def _attribute(attribute: Attribute) -> Any:
    fields: Fields = {
        "name": attribute.name, "description": attribute.description, "sensitive": attribute.is_sensitive,
        "required": attribute.role == "required", "optional": attribute.role in ("setting", "option"),
        "computed": attribute.role in ("setting", "output")}
    if attribute.children:
        nesting = (attribute.collection or "single").upper()
        return pb.Schema.Attribute(**fields, nested_type=pb.Schema.Object(attributes=map(_attribute, attribute.children), nesting=nesting))
    element = "string" if attribute.type == "yaml" else attribute.type
    return pb.Schema.Attribute(**fields, type=json.dumps([attribute.collection, element] if attribute.collection else element).encode())


def _instance(resource: Resource, state: Any, private: bytes) -> Instance:
    values = _decode(state)
    stored = json.loads(private or "{}")
    return Instance(values, conform(resource.settings, stored.get("snapshot", values)), stored.get("deleted_vms", []))


def _state(instance: Instance | None) -> Fields:
    if instance is None:
        return {"new_state": _encode(None)}
    private = {"snapshot": instance.snapshot, "deleted_vms": instance.deleted_vms}
    return {"new_state": _encode(instance.values), "private": json.dumps(private).encode()}


def _decode(value: Any) -> Any:
    """Every MessagePack extension is an unknown value, with or without constraints."""
    return msgpack.unpackb(value.msgpack, ext_hook=lambda code, data: UNKNOWN) if value.msgpack else None


def _encode(value: Any) -> Any:
    def extension(item: object) -> Any:
        if item is not UNKNOWN:
            raise TypeError(f"Cannot encode a value of the type {type(item).__name__}.")
        return msgpack.ExtType(0, b"\0")

    return pb.DynamicValue(msgpack=msgpack.packb(value, default=extension))

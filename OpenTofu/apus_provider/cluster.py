"""The operations that all resources share: exporting, previewing and applying documents."""

import hashlib
import os
import threading
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from . import api
from .client import ApusError, Client, NodeError
from .messages import DEPENDENCY_FILE, OWN_FILE, rejection
from .run import Fate, Run
from .schema import Document, to_yaml


@dataclass
class PlannedDocument:
    """A document that this run will apply. It is provisional if it lacks unknown values, or if the node has refused it so far."""

    document: Document
    is_provisional: bool


class Cluster:
    """The state of one run of the provider. OpenTofu calls it from several threads."""

    def __init__(self, client: Client, run: Run) -> None:
        self.client = client
        self.run = run
        self._lock = threading.Lock()
        self._export_lock = threading.Lock()
        self._files: dict[str, str] | None = None
        self._planned: dict[str, PlannedDocument] = {}
        self._volumes: list[api.Disk] | None = None

    def export(self, kind: str, name: str) -> str | None:
        """Returns the document of an object. One request serves all objects until the provider changes something."""
        with self._export_lock:
            if self._files is None:
                self._files = {file["name"]: file["text"] for file in self.client.call(api.EXPORT, None)}
            return self._files.get(f"{kind}s/{name}.yaml")

    def discard_export(self) -> None:
        with self._export_lock:
            self._files = self._volumes = None

    def volumes(self) -> list[api.Disk]:
        """Returns the volumes. The node reads every LUN for this request, so it is repeated only after a change."""
        with self._export_lock:
            if self._volumes is None:
                disks = self.client.call(api.DISKS, None)
                self._volumes = [disk for disk in disks if "clusterSharedVolume" in disk["content"] and disk.get("volumeState") != "unused"]
            return self._volumes

    def preview(self, documents: list[Document], dependencies: list[Document], restart: bool, force: bool) -> api.ApplyReport:
        """Returns the steps for the documents of a resource. The node assumes that the dependencies are applied too."""
        files = [_file(OWN_FILE, documents), *([_file(DEPENDENCY_FILE, dependencies)] if dependencies else [])]
        try:
            report = self.client.call(api.APPLY, api.ApplyRequest(files=files, isPlan=True, restart=restart, force=force))
        except NodeError:
            raise
        except ApusError as error:
            raise rejection(error) from error
        steps = [step for step in report["steps"] if step.get("source", "").startswith(OWN_FILE + ":")]
        # The notices could be about the dependencies.
        return {"steps": steps, "notices": [] if dependencies else report["notices"], "losses": report.get("losses", [])}

    def apply(self, documents: list[Document], restart: bool, force: bool, losses: Sequence[str]) -> api.ApplyReport:
        """Applies the documents of a resource once. A step that fails is part of the report."""
        request = api.ApplyRequest(files=[_file(OWN_FILE, documents)], isPlan=False, restart=restart, force=force)
        try:
            return self.client.call_once(api.APPLY, request, losses=losses)
        except NodeError:
            raise
        except ApusError as error:
            raise rejection(error) from error
        finally:
            self.discard_export()
            with self._lock:
                self._planned.pop(_label(documents[0]), None)

    def remember(self, document: Document, is_provisional: bool) -> None:
        """Records a planned change. OpenTofu plans a resource before those that refer to it."""
        if "name" in document:
            with self._lock:
                self._planned[_label(document)] = PlannedDocument(document, is_provisional)

    def dependencies(self, document: Document) -> list[PlannedDocument]:
        """Returns the planned objects that a document refers to, directly or through other planned objects."""
        found: dict[str, PlannedDocument] = {}
        waiting = list(_references(document))
        with self._lock:
            for label in waiting:
                if label in self._planned and label not in found and label != _label(document):
                    found[label] = self._planned[label]
                    waiting += _references(found[label].document)
        return list(found.values())

    def check_references(self) -> None:
        """Rejects a plan in which a new or changed VM names a network or a rule set that the plan deletes."""

        def dangling() -> list[str]:
            kinds = ("network", "rule-set")
            deleted = {f"{kind} {name}" for kind in kinds for name in self.run.identities(kind, Fate.DELETED, Fate.REPLACED)}
            with self._lock:
                missing = deleted - set(self._planned)
                return [
                    f"The VM {planned.document['name']} uses the {label}, which this plan deletes. Keep it, or change the VM."
                    for planned in self._planned.values() if missing and not planned.is_provisional
                    for label in _references(planned.document) if label in missing]

        # Another resource can create the object again.
        if self.run.wait(lambda: not dangling()) is False:
            raise ApusError("\n".join(dangling()), "refused")

    def remaining_vms(self, names: list[str], *fates: Fate) -> tuple[list[str], bool]:
        """Returns the VMs that the run gives none of these fates, and whether that is certain."""
        definitions = [status["machine"]["definition"] for status in self.client.call(api.VMS, None)] if names else []
        keys = {definition["name"]: ("vm", definition["id"].lower()) for definition in definitions if definition["name"] in names}

        def remaining() -> list[str]:
            return [name for name, key in keys.items() if self.run.fates.get(key) not in fates]

        outcome = self.run.wait(lambda: not remaining() or any(self.run.fates.get(key) is Fate.KEPT for key in keys.values()))
        return remaining(), outcome is not None

    def marker(self, kind: str, identity: str) -> Path:
        """Returns the file that exists from the start of a creation until the state contains the object.

        It distinguishes the result of an interrupted apply from a foreign object with the same name.
        """
        data = Path(os.environ.get("TF_DATA_DIR") or ".terraform")
        selection = data / "environment"
        workspace = os.environ.get("TF_WORKSPACE") or (selection.read_text().strip() if selection.exists() else "default")
        # A UUID is unique, but another cluster can have a network or backup plan with the same name.
        scope = [] if kind == "vm" else sorted(self.client.urls)
        return data / "apus" / hashlib.sha256(repr([workspace, kind, identity, scope]).encode()).hexdigest()


def _label(document: Document) -> str:
    return f"{document['kind']} {document.get('name', '')}".lower()


def _file(name: str, documents: list[Document]) -> api.File:
    return {"name": name, "text": "---\n".join(map(to_yaml, documents))}


def _references(document: Document) -> Iterator[str]:
    networks: list[Any] = [adapter.get("network") for adapter in document.get("networks", [])]
    rule_sets: list[Any] = [name for adapter in document.get("networks", []) for name in adapter.get("ruleSets", [])]
    vms: list[Any] = [document.get("from"), *document.get("vms", []), *document.get("policy", {}).get("after", [])]
    yield from (f"network {name}".lower() for name in networks if name)
    yield from (f"rule-set {name}".lower() for name in rule_sets)
    yield from (f"vm {name}".lower() for name in vms if name)

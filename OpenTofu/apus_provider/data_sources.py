"""The data sources. Each maps names to objects."""

from collections.abc import Callable
from dataclasses import dataclass

from . import api
from .cluster import Cluster
from .schema import Attribute, Attributes, Values, from_yaml
from .vm_schema import DEFINITION


@dataclass(frozen=True)
class DataSource:
    key: str
    description: str
    fields: Attributes
    # Returns the objects by their identifiers.
    read: Callable[[Cluster], dict[str, Values]]
    # Whether a name can differ from its identifier. The attribute `by_name` then has the same objects under their names.
    has_free_names: bool = False

    @property
    def attributes(self) -> Attributes:
        maps = {self.key: self.description, **({"byName": "The same objects, by name as typed."} if self.has_free_names else {})}
        return tuple(Attribute(key, "object", text, collection="map", children=self.fields).as_output() for key, text in maps.items())

    def values(self, cluster: Cluster) -> Values:
        objects = self.read(cluster)
        return {self.key: objects, **({"by_name": {item["name"]: item for item in objects.values()}} if self.has_free_names else {})}


def _nodes(cluster: Cluster) -> dict[str, Values]:
    return {
        node["name"]: {
            "name": node["name"], "address": node["address"], "state": node.get("state"),
            "version": node["facts"]["apusVersion"] if "facts" in node else None,
            "memory_bytes": node["facts"]["memoryTotalMiB"] << 20 if "facts" in node else None,
            "bridges": node["facts"]["bridges"] if "facts" in node else None,
        }
        for node in cluster.client.call(api.NODES, None)}


def _volumes(cluster: Cluster) -> dict[str, Values]:
    volumes = {disk["content"]["clusterSharedVolume"]["label"]: disk for disk in cluster.volumes()}
    return {
        label: {"name": label, "state": disk.get("volumeState"), "size_bytes": disk["byteCount"], "free_bytes": disk.get("freeByteCount")}
        for label, disk in volumes.items()}


def _images(cluster: Cluster) -> dict[str, Values]:
    return {
        image["name"]: {
            "name": image.get("displayName", image["name"]), "volume": image["volume"], "size_bytes": image["byteCount"],
            "digest": image.get("digest"),
        }
        for image in cluster.client.call(api.IMAGES, None)}


def _templates(cluster: Cluster) -> dict[str, Values]:
    definitions = [status["machine"]["definition"] for status in cluster.client.call(api.VMS, None)]
    texts = {definition["name"]: cluster.export("vm", definition["name"]) for definition in definitions if definition.get("isTemplate")}
    templates = {name: from_yaml(DEFINITION, text) for name, text in texts.items() if text is not None}
    # A VM that uses these adapters must get its own addresses.
    return {name: {**item, "networks": [{**adapter, "mac": None} for adapter in item["networks"]]} for name, item in templates.items()}


DATA_SOURCES = (
    DataSource(
        "nodes", "The nodes of the cluster, by name.",
        (
            Attribute("name", "string", "Name of the node."),
            Attribute("address", "string", "Address on the cluster network."),
            Attribute("state", "string", "State, such as up, down or paused."),
            Attribute("version", "string", "Apus version. Null if the node does not respond."),
            Attribute("memoryBytes", "number", "Memory of the host. Null if the node does not respond."),
            Attribute("bridges", "string", "Bridges of the host. Null if the node does not respond.", collection="list"),
        ), _nodes),
    DataSource(
        "volumes", "The volumes, by label.",
        (
            Attribute("name", "string", "Label of the volume."),
            Attribute("state", "string", "State: active or draining."),
            Attribute("sizeBytes", "number", "Size of the volume."),
            Attribute("freeBytes", "number", "Free space."),
        ), _volumes),
    DataSource(
        "images", "The images in the library, by identifier.",
        (
            Attribute("name", "string", "Name of the image."),
            Attribute("volume", "string", "Volume that stores the image."),
            Attribute("sizeBytes", "number", "Size of the image."),
            Attribute("digest", "string", "Checksum of the image."),
        ), _images, has_free_names=True),
    DataSource(
        "templates", "The definitions of the templates, by identifier, without MAC addresses and secrets.", DEFINITION, _templates,
        has_free_names=True),
)

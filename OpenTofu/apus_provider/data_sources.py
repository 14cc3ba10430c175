"""The data sources. Each has one attribute, which maps names to objects."""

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
    read: Callable[[Cluster], list[Values]]

    @property
    def attributes(self) -> Attributes:
        return (Attribute(self.key, "object", self.description, collection="map", children=self.fields).as_output(),)


def _nodes(cluster: Cluster) -> list[Values]:
    return [
        {
            "name": node["name"], "address": node["address"], "state": node.get("state"),
            "version": node["facts"]["apusVersion"] if "facts" in node else None,
            "memory_bytes": node["facts"]["memoryTotalMiB"] << 20 if "facts" in node else None,
            "bridges": node["facts"]["bridges"] if "facts" in node else None,
        }
        for node in cluster.client.call(api.NODES, None)]


def _volumes(cluster: Cluster) -> list[Values]:
    return [
        {
            "name": disk["content"]["clusterSharedVolume"]["label"], "state": disk.get("volumeState"),
            "size_bytes": disk["byteCount"], "free_bytes": disk.get("freeByteCount"),
        }
        for disk in cluster.client.call(api.DISKS, None)
        if "clusterSharedVolume" in disk["content"] and disk.get("volumeState") != "unused"]


def _images(cluster: Cluster) -> list[Values]:
    return [
        {"name": image["name"], "volume": image["volume"], "size_bytes": image["byteCount"], "digest": image.get("digest")}
        for image in cluster.client.call(api.IMAGES, None)]


def _templates(cluster: Cluster) -> list[Values]:
    definitions = [status["machine"]["definition"] for status in cluster.client.call(api.VMS, None)]
    texts = [cluster.export("vm", definition["name"]) for definition in definitions if definition.get("isTemplate")]
    templates = [from_yaml(DEFINITION, text) for text in texts if text is not None]
    # A VM that uses these adapters must get its own addresses.
    return [{**item, "networks": [{**adapter, "mac": None} for adapter in item["networks"]]} for item in templates]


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
        "images", "The images in the library, by name.",
        (
            Attribute("name", "string", "Name of the image."),
            Attribute("volume", "string", "Volume that stores the image."),
            Attribute("sizeBytes", "number", "Size of the image."),
            Attribute("digest", "string", "Checksum of the image."),
        ), _images),
    DataSource("templates", "The definitions of the templates, by name, without MAC addresses and secrets.", DEFINITION, _templates),
)

"""Attributes, and the conversion between their values and the YAML documents of `apus apply`."""

import re
import textwrap
from dataclasses import dataclass, replace
from enum import Enum
from typing import Any, Literal

import yaml

from .client import ApusError

# The values of an object by attribute name, as OpenTofu sends them. Every attribute is present, and None is null.
Values = dict[str, Any]
# A document of `apus apply`.
Document = dict[str, Any]


class Unknown(Enum):
    """A value that OpenTofu shows as "known after apply"."""

    VALUE = 0


UNKNOWN = Unknown.VALUE


@dataclass(frozen=True)
class Attribute:
    """An attribute of a resource, a data source or the provider.

    A `setting` is optional, and takes the cluster's value if it is omitted. An `option` is never filled in, and an `output` is read-only.
    The type `yaml` is a string that contains either a plain value or a YAML or JSON structure.
    """

    key: str
    type: Literal["string", "number", "bool", "yaml", "object"]
    description: str
    role: Literal["required", "setting", "option", "output"] = "setting"
    collection: Literal["list", "map"] | None = None
    children: tuple["Attribute", ...] = ()
    default: str | None = None
    is_sensitive: bool = False
    # False for a list that means "all" if it is omitted.
    can_be_empty: bool = True

    @property
    def name(self) -> str:
        """The name in OpenTofu. `key` is the name in a document."""
        return snake_case(self.key)

    def as_output(self) -> "Attribute":
        return replace(self, role="output", children=tuple(child.as_output() for child in self.children))


Attributes = tuple[Attribute, ...]


def snake_case(key: str) -> str:
    return re.sub(r"(?<=[a-z])[A-Z]+", r"_\g<0>", key).lower()


def has_unknown(value: Any) -> bool:
    if isinstance(value, (dict, list)):
        return any(map(has_unknown, value.values() if isinstance(value, dict) else value))
    return value is UNKNOWN


def conform(attributes: Attributes, values: Values) -> Values:
    """Adds the missing attributes and removes the others, for example in a state that another version has written."""

    def value(attribute: Attribute) -> Any:
        old = values.get(attribute.name)
        if old is None or not attribute.children:
            return old
        return [conform(attribute.children, item) for item in old] if attribute.collection else conform(attribute.children, old)

    return {attribute.name: value(attribute) for attribute in attributes}


def to_document(attributes: Attributes, values: Values) -> Document:
    """Omits null, unknown and empty values. All scalars become strings, because the node parses them."""

    def convert(attribute: Attribute, value: Any) -> Any:
        if isinstance(value, list):
            if None in value:
                raise ApusError(f"{attribute.name} contains null. Remove that element.", "invalid")
            return [convert(attribute, item) for item in value if item is not UNKNOWN]
        if attribute.children:
            return to_document(attribute.children, value)
        if attribute.type == "yaml" and re.match(r"""\s*[{\[]|(- |["']?[\w-]+["']?:\s)""", value):
            try:
                return yaml.load(value, yaml.BaseLoader)
            except yaml.YAMLError as error:
                raise ApusError(f"{attribute.name} is not valid YAML or JSON. Use jsonencode.\n{error}", "invalid") from error
        return str(value).lower() if isinstance(value, bool) else str(value)

    return {item.key: convert(item, values[item.name]) for item in attributes if values[item.name] not in (None, UNKNOWN, "")}


def to_yaml(document: Document) -> str:
    """Quotes every scalar, so that no text can become YAML syntax."""
    return str(yaml.safe_dump(document, default_style='"', default_flow_style=True, sort_keys=False, width=1 << 30))


def from_yaml(attributes: Attributes, text: str) -> Values:
    """Reads a document that the node has written. An omitted field gets its default."""

    def read(attributes: Attributes, mapping: Any) -> Values:
        nodes = {key.value: node for key, node in mapping.value}
        return {item.name: convert(item, nodes[item.key]) if item.key in nodes else scalar(item, item.default) for item in attributes}

    def convert(attribute: Attribute, node: Any) -> Any:
        if attribute.collection:
            element = replace(attribute, collection=None)
            if isinstance(node, yaml.ScalarNode):
                return [scalar(element, word.strip()) for word in node.value.split(",")]
            return [convert(element, item) for item in node.value]
        if attribute.children:
            return read(attribute.children, node)
        if isinstance(node, yaml.ScalarNode):
            return scalar(attribute, node.value)
        # The source text keeps the exact form of an embedded document, such as the network configuration of cloud-init.
        source = textwrap.dedent(" " * node.start_mark.column + text[node.start_mark.index:_end(node)])
        return source if source.endswith("\n") else source + "\n"

    def scalar(attribute: Attribute, word: str | None) -> Any:
        if word is None:
            return [] if attribute.collection and attribute.can_be_empty else None
        if attribute.type == "number":
            return int(word) if word.isdigit() else None
        if attribute.type == "bool":
            return word in ("true", "yes")
        return word

    return read(attributes, yaml.compose(text, yaml.BaseLoader))


def _end(node: Any) -> int:
    """Returns where the last value of a node ends. The parser ends a block only at the next token, after any comments."""
    if isinstance(node, yaml.ScalarNode) or node.flow_style:
        return int(node.end_mark.index)
    return _end(node.value[-1][1] if isinstance(node, yaml.MappingNode) else node.value[-1])

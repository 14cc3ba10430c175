"""Compares the routes and fields in apus_provider/api.py with an OpenAPI document."""

from collections.abc import Iterator
from typing import Any, get_args, get_origin, get_type_hints, is_typeddict

from apus_provider import api

JSON_TYPES = {str: ("string",), bool: ("boolean",), int: ("integer",), float: ("number", "integer")}


def problems(document: Any) -> list[str]:
    """Returns everything that the provider uses and the document lacks."""
    found = []
    for route in (value for value in vars(api).values() if isinstance(value, api.Route)):
        place = f"{route.method} {route.path}"
        operation = document["paths"].get(route.path, {}).get(route.method.lower())
        if operation is None:
            found.append(f"{place} does not exist.")
            continue
        body, reply = get_args(getattr(route, "__orig_class__"))
        responses = operation["responses"]
        parts = [(body, operation.get("requestBody")), (reply, responses["200"]), (api.APIError, responses["default"])]
        for kind, part in parts + ([(api.Task, responses["202"])] if "202" in responses else []):
            found += _compare(kind, part["content"]["application/json"]["schema"] if part else {}, place, document)
    return found


def _compare(kind: Any, schema: Any, place: str, document: Any) -> Iterator[str]:
    if "$ref" in schema:
        schema = document["components"]["schemas"][schema["$ref"].split("/")[-1]]
    if is_typeddict(kind):
        fields = {name: field for option in schema.get("oneOf", [schema]) for name, field in option.get("properties", {}).items()}
        for name, field_kind in get_type_hints(kind).items():
            if name not in fields:
                yield f"{place}: {name} does not exist."
            else:
                yield from _compare(field_kind, fields[name], f"{place}: {name}", document)
    elif get_origin(kind) is list:
        yield from _compare(get_args(kind)[0], schema.get("items", {}), place, document)
    elif kind in JSON_TYPES and schema.get("type") not in JSON_TYPES[kind]:
        yield f"{place} is not of the type {JSON_TYPES[kind][0]}."

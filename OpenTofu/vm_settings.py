#!/usr/bin/env python3
"""vm_settings.py - prints the VM settings for the provider's package, as JSON.

The source is the generated part of Docs/vm-definitions.md, which a test keeps equal to the node's table of settings.
A new setting therefore becomes an attribute without a change to the provider, and the package needs no Swift build.
"""

import json
import re
from pathlib import Path

MANUAL = Path(__file__).resolve().parent.parent / "Docs/vm-definitions.md"


def tables() -> dict[str, list[dict[str, object]]]:
    """Returns the settings by the title of their table."""
    generated = MANUAL.read_text(encoding="utf-8").split("<!-- begin: VM settings -->")[1].split("<!-- end: VM settings -->")[0]
    sections = re.findall(r"(?m)^### (.+) fields\n((?:\|.*\n)+)", generated)
    return {title: [setting(*row[2:-2].split(" | ", 5)) for row in rows.splitlines()[2:]] for title, rows in sections}


def setting(key: str, value: str, default: str, level: str, applies: str, description: str) -> dict[str, object]:
    syntax = value.removeprefix("list of ")
    types = {"`NUMBER`": "number", "`NUMBER`, `none`": "number", "`yes`, `no`": "bool"}
    literal = re.match(r"`(.+?)`", default)
    return {
        "key": key.strip("`"), "type": types.get(syntax, "string") if "`" in syntax else "section", "isList": syntax != value,
        "isRequired": default == "required", "default": literal[1] if literal else None, "description": description}


if __name__ == "__main__":
    print(json.dumps(tables(), indent=1))

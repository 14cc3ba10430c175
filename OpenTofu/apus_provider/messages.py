"""Rewrites the messages of `apus apply`, which name the fields of a file and the options of a command, for the attributes of a resource."""

import re
from dataclasses import dataclass

from .client import ApusError
from .schema import snake_case
from .vm_schema import TABLES

# The names of the files in a request. The user never sees them.
OWN_FILE, DEPENDENCY_FILE = "resource", "dependencies"

_KEYS = "|".join(setting["key"] for table in TABLES.values() for setting in table if not setting["key"].islower())
_PHRASES = (
    (r"--accept-loss ", "APUS_ACCEPT_LOSS="),
    (r"use --restart", "set restart = true"),
    (r"use --force to detach it", "create a new plan"),
    (r"or use --force", "or set allow_expiry = true"),
    (r"(There is no network \S+) Add it to the files", r"\1 For a bridge of the host, use bridge. Otherwise, refer to its resource"),
    (r"Add it to the files", "Refer to its resource"),
    (r"see: apus vm list --templates", "see the data source apus_templates."),
    (r"see: apus image add --help", "add it to the library with: apus image add"),
    (r"run `apus vm set \S+ template=no`", "set template = false"),
    (r"\b(Omit the|The) field(s?)\b", r"\1 attribute\2"),
    (r"\b(set|has) (template|secureBoot|tpm): (true|false)", r"\1 \2 = \3"),
    (r"\b(Specify|or) bus: ([\w-]+)", r'\1 bus = "\2"'),
    (r" [^.]*\b[Oo]mit uuid\b[^.]*\.", ""),
)


@dataclass(frozen=True)
class Problem:
    """One reason why a node rejects a request."""

    text: str
    # The top-level attribute, or an empty string if the problem concerns the whole resource.
    attribute: str
    is_in_dependency: bool


class Rejection(ApusError):
    """A node has rejected a request before its first step."""

    def __init__(self, problems: list[Problem], code: str) -> None:
        super().__init__("\n".join(problem.text for problem in problems), code)
        self.problems = problems


def explain(message: str) -> str:
    """Replaces fields and options with attributes. Quoted text and the settings of a recommended command stay unchanged."""
    for pattern, replacement in _PHRASES:
        message = re.sub(pattern, replacement, message)
    return re.sub(rf'"[^"\n]*"|\bapus [^`\n]*|\b({_KEYS})\b', lambda match: snake_case(match[1]) if match[1] else match[0], message)


def rejection(error: ApusError) -> Rejection:
    """Splits an error into its problems, each of which starts with a file, a line and usually a field."""
    parts = re.split(rf"(?m)^({OWN_FILE}|{DEPENDENCY_FILE}):\d+: (?:([\w.\[\]]+): )?", str(error))
    problems = [Problem(explain(parts[0].rstrip()), "", False)] if parts[0] else []
    for file, field, text in zip(parts[1::3], parts[2::3], parts[3::3]):
        if field == "uuid":
            field, text = "name", "Another request has taken this name or deleted the VM. Create a new plan."
        path = snake_case(field or "")
        problems.append(Problem((f"{path}: " if path else "") + explain(text.rstrip()), re.split(r"[.\[]", path)[0], file != OWN_FILE))
    return Rejection(problems, error.code)

"""Dialogs through the debconf protocol of Debian's installer. The file `templates` declares them."""
import re
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import TypeVar

from . import InstallerError

Value = TypeVar("Value")


class GoBack(Exception):
    """The user selected Go Back."""


def start() -> None:
    _send("CAPB backup escape")
    _send("TITLE Install Apus")


def ask(title: str, text: str, convert: Callable[[str], Value], default: str = "", kind: str = "string") -> Value:
    """Repeats the question until `convert` accepts the answer."""
    while True:
        answer = _show(kind, title, text, default)
        try:
            return convert(answer)
        except InstallerError as error:
            show_error("Invalid value", str(error))
        default = answer if kind == "string" else ""


def choose(title: str, text: str, choices: list[Value], label: Callable[[Value], str] = str) -> Value:
    _send("SUBST apus/select LABELS " + _escape(", ".join(label(choice).replace(",", "\\,") for choice in choices)))
    _send("SUBST apus/select VALUES " + ", ".join(map(str, range(len(choices)))))
    return choices[int(_show("select", title, text, "0"))]


def confirm(title: str, text: str) -> bool:
    return _show("boolean", title, text, "false") == "true"


def show_error(title: str, text: str) -> None:
    try:
        _show("error", title, text, "")
    except GoBack:
        return  # Both buttons close the message.


@contextmanager
def progress() -> Iterator[None]:
    _send("PROGRESS START 0 100 apus/progress")
    try:
        yield
    finally:
        _send("PROGRESS STOP")


def show_progress(percent: int, text: str | None = None) -> None:
    _send(f"PROGRESS SET {percent}")
    if text:
        _send(f"SUBST apus/step TEXT {_escape(text)}")
        _send("PROGRESS INFO apus/step")


def _show(kind: str, title: str, text: str, default: str) -> str:
    name = f"apus/{kind}"
    for command in (f"SUBST {name} TITLE {_escape(title)}", f"SUBST {name} TEXT {_escape(text)}", f"SET {name} {_escape(default)}",
                    f"FSET {name} seen false", f"INPUT critical {name}", "GO"):
        _send(command)
    answer = _send(f"GET {name}")
    _send(f"RESET {name}")
    return answer


def _escape(text: str) -> str:
    return text.replace("\\", "\\\\").replace("\n", "\\n")


def _send(command: str) -> str:
    print(command, flush=True)
    status, _, reply = sys.stdin.readline().removesuffix("\n").partition(" ")
    if status == "30" and command == "GO":
        raise GoBack
    if status == "1":
        return re.sub(r"\\(.)", lambda match: "\n" if match[1] == "n" else match[1], reply)
    if status != "0":
        raise RuntimeError(f"debconf rejected {command.split()[0]}: {status} {reply}")
    return reply

"""The options of the OpenTofu command that has started the provider.

The plugin protocol does not include them. Before a destroy, OpenTofu plans the whole configuration with the requests of a normal plan,
and stops at the first error. Only the command line distinguishes the two.
"""

import os
import shlex
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

DEFAULT_PARALLELISM = 10
FALSE = ("0", "f", "false")


@dataclass(frozen=True)
class Command:
    """The defaults describe a normal plan or apply."""

    is_destroy: bool = False
    # Whether the command refreshes and then deletes every object in the state.
    is_full_destroy: bool = False
    # The number of requests that OpenTofu sends at the same time.
    parallelism: int = DEFAULT_PARALLELISM


def current() -> Command:
    """Returns the command of the parent process, or the defaults on a system without /proc."""
    try:
        arguments = Path(f"/proc/{os.getppid()}/cmdline").read_bytes().split(b"\0")[1:-1]
    except OSError:
        return Command()
    return parse([os.fsdecode(argument) for argument in arguments], os.environ)


def parse(arguments: list[str], environment: Mapping[str, str]) -> Command:
    """Reads the arguments after the program name. They override those in the variables TF_CLI_ARGS and TF_CLI_ARGS_name."""
    name = next((word for word in arguments if not word.startswith("-")), "")
    words = [*shlex.split(environment.get(f"TF_CLI_ARGS_{name}", "")), *shlex.split(environment.get("TF_CLI_ARGS", "")), *arguments]
    options: dict[str, str] = {}
    for word, following in zip(words, [*words[1:], ""]):
        if word.startswith("-"):
            option, separator, value = word.lstrip("-").partition("=")
            options[option] = value.lower() if separator else following if option == "parallelism" else "true"
    is_destroy = name == "destroy" or options.get("destroy", "false") not in FALSE
    is_partial = any(option.startswith(("target", "exclude")) for option in options) or options.get("refresh") in FALSE
    parallelism = options.get("parallelism", "")
    return Command(is_destroy, is_destroy and not is_partial, int(parallelism) if parallelism.isdecimal() else DEFAULT_PARALLELISM)

#!/usr/bin/env python3
"""Keeps commands.txt, the list of all `apus` command lines in the manuals of the releases.

inventory.py add RELEASE COMMIT   adds the command lines of the manual at this commit
inventory.py arguments            prints the arguments of each `apus` call in the list, as JSON
"""

import itertools
import json
import re
import shlex
import subprocess
import sys
from collections import defaultdict
from pathlib import Path, PurePath

from sequence_file import replace_words

COMMANDS = Path(__file__).with_name("commands.txt")
COMPLETIONS = Path(__file__).with_name("completions.txt")
HEADER = """\
# Every `apus` command line in the manuals of the releases, by page. `inventory.py add` writes this file. Do not change or remove a line.
"""
# The word `apus` where a shell would run it: at the start, or after an operator, a variable, a crontab schedule or `ssh HOST`.
CALL = re.compile(r"""(?:^|[|;(]\s*|&& |^SHUTDOWNCMD "|^\w+=\w+ |^[\d* ]+ (?:root )?|\bssh (?:-\w (?:[\d.:]+ )?)*[\w@]+ )apus (?=\S)""")

Inventory = dict[tuple[str, str], list[str]]
"""The releases that have a command line on a page, by page and command line."""


def command_lines(page: str) -> list[str]:
    """Returns the lines of code blocks and the code spans that call `apus`, without prompts and comments."""
    found, is_fenced = [], False
    for line in re.sub(r" *\\\n *", " ", page).splitlines():
        found += re.findall(r"(?:Example|undo with|later): (apus [^`]+)$", line)
        if line.lstrip().startswith("```"):
            is_fenced = not is_fenced
        elif is_fenced or line.startswith("    "):
            line = re.sub(r"^\w*[#$] ", "", line.strip())
            # Two spaces separate a comment, but can also align a redirection or the fields of a crontab.
            line = re.sub(" +", " ", line) if line[:1].isdigit() else re.sub(r" +> ", " > ", line)
            found.append(re.split(r"  | # ", line)[0])
        else:
            found += [span.replace("\\|", "|") for span in re.findall(r"`([^`]+)`", line)]
    # The generated synopses of the command reference are no examples.
    return [line for line in dict.fromkeys(found) if CALL.search(line) and not line.endswith("[options]")]


def read() -> Inventory:
    """Reads commands.txt."""
    inventory: Inventory = {}
    releases, page = list[str](), ""
    for line in COMMANDS.read_text().splitlines():
        if found := re.fullmatch(r"from ([^:]+): (\S+)", line):
            releases, page = found[1].split(), found[2]
        elif line and not line.startswith("#"):
            inventory[page, line] = list(releases)
    return inventory


def add(release: str, commit: str) -> None:
    """Adds the README and the pages in Docs/ of a commit to commands.txt."""
    def git(*words: str) -> str:
        return subprocess.run(["git", *words], cwd=COMMANDS.parents[2], stdout=subprocess.PIPE, text=True, check=True, timeout=60).stdout

    inventory = read()
    for path in git("ls-tree", "--name-only", commit, "README.md", "Docs/").splitlines():
        for line in command_lines(git("show", f"{commit}:{path}")) if path.endswith(".md") else []:
            if release not in (releases := inventory.setdefault((PurePath(path).name, line), [])):
                releases.append(release)
    sections = defaultdict(list)
    for (page, line), releases in inventory.items():
        sections[page, " ".join(releases)].append(line + "\n")
    COMMANDS.write_text(HEADER + "".join(f"\nfrom {names}: {page}\n" + "".join(lines) for (page, names), lines in sorted(sections.items())))


def read_completions() -> tuple[dict[str, str], dict[str, str]]:
    """Returns the sample values of placeholders, and the complete forms of fragments."""
    lines = [line for line in COMPLETIONS.read_text().splitlines() if line and not line.startswith("#")]
    values = dict(line.removeprefix("let ").split(" = ", 1) for line in lines if line.startswith("let "))
    pairs = [line.split(" => ", 1) for line in lines if not line.startswith("let ")]
    return values, {fragment: re.sub(r"^\.\.\.", lambda _: fragment, form) for fragment, form in pairs}


def calls(line: str) -> list[list[str]]:
    """Returns the arguments of each `apus` call in a shell command or synopsis.

    A synopsis gives a call without and with its optional parts, and a call for each alternative.
    """
    found = []
    for start in CALL.finditer(line):
        # The result of a command substitution is one word. An operator or a redirection ends the call.
        text = re.sub(r"\$\([^)]*\)", "value", line[start.end():])
        text = re.split(r" \| | && |;|\)| [<>]", text)[0].removesuffix(" &")
        required = text
        while (shorter := re.sub(r" ?\[[^][]*\]", "", required)) != required:
            required = shorter
        for variant in dict.fromkeys([required, re.sub(r"[][]", "", text)]):
            words = [word.split("|") for word in shlex.split(variant.replace("...", ""))]
            found += [list(choice) for choice in itertools.product(*words)]
    return found


def arguments() -> dict[str, list[list[str]]]:
    """Returns the calls of each command line. The key also names a release and a page that have the line."""
    values, forms = read_completions()
    sources = {line: f"{line} ({releases[0]}, {page})" for (page, line), releases in read().items()}
    return {source: calls(replace_words(forms.get(line, line), values)) for line, source in sources.items()}


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["add", release, commit]:
            add(release, commit)
        case ["arguments"]:
            print(json.dumps(arguments()))
        case _:
            sys.exit(__doc__)

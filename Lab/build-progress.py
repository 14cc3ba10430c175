#!/usr/bin/env python3
"""build-progress.py CACHE CHECKOUT main|test - filters the output of `swift build`, and prints its progress with an estimate.

SwiftPM's own counter says little, because most of its steps are small C files, and most of the time goes to a few large modules.
"""

import json
import os
import re
import sys
import time
from pathlib import Path

INTERVAL_SECONDS = 20
STEP = re.compile(r"\[\d+/\d+\] (?:Compiling (?:plugin )?|Linking |Emitting module |Wrapping AST for |Write |Copying )?(\S+)")
# With -wmo, the compiler prints the remark for every module, and no option suppresses it.
# One dependency causes a warning about its CMake files.
NOISE = re.compile(
    r"remark: .*Incremental compilation|Fetch(ing|ed) |Comput(ing|ed) |Creating working copy|Working copy of |Building for "
    r"|warning: 'swift-distributed-tracing': found 1 file| +/.*/checkouts/.*/CMakeLists.txt$")
# The relative cost of one C file, and of one byte of Swift in a dependency and in Apus. Dependencies have more comments and inactive code.
C_FILE, DEPENDENCY_BYTE, OWN_BYTE = 2500, 0.25, 1.0


def missing_products(cache: Path, goal: str) -> dict[str, float]:
    """Returns the cost of each module and C object that a goal of the build plan needs, and that does not exist."""
    plan = (cache / "build/debug.yaml").read_text()
    commands = [[json.loads(paths) for paths in pair] for pair in re.findall(r"^ +inputs: (\[.*\])\n +outputs: (\[.*\])$", plan, re.M)]
    producers = {path: (inputs, outputs) for inputs, outputs in commands for path in outputs}
    pending = [path for paths in re.findall(rf'^  "{goal}": (\[.*\])$', plan, re.M) for path in json.loads(paths)]
    costs: dict[str, float] = {}
    while pending:
        inputs, outputs = producers.get(pending.pop(), ([], [""]))
        if outputs[0] in costs:
            continue
        pending += inputs
        sources = [path for path in inputs if path.endswith(".swift") and os.path.exists(path) and outputs[-1].endswith(".swiftmodule")]
        swift = sum(os.path.getsize(path) * (DEPENDENCY_BYTE if "/checkouts/" in path else OWN_BYTE) for path in sources)
        costs[outputs[0]] = C_FILE if outputs[0].endswith((".c.o", ".cc.o")) else swift
    return {path: cost for path, cost in costs.items() if cost and not os.path.exists(path)}


def estimate(costs: dict[str, float], seconds: float) -> str:
    """Describes how much of `costs` is done after `seconds`. A rebuild of existing modules has no estimate."""
    done, total = sum(cost for path, cost in costs.items() if os.path.exists(path)), sum(costs.values())
    if not 0.05 * total < done < total:
        return ""
    return f", {int(100 * done / total)}% done, about {max(1, round(seconds * (total - done) / done / 60))} min left"


def main(cache: Path, checkout: str, goal: str) -> None:
    began = compiling = printed = time.monotonic()
    costs = None
    for line in sys.stdin:
        now, step = time.monotonic(), STEP.match(line)
        if step and costs is None and "plugin" not in line:
            compiling, costs = now, missing_products(cache, goal)
        if step and now - printed >= INTERVAL_SECONDS:
            minutes, seconds = divmod(int(now - began), 60)
            print(f"Building for {minutes}:{seconds:02}{estimate(costs or {}, now - compiling)}: {os.path.basename(step[1])}", flush=True)
            printed = now
        elif not step and not NOISE.match(line):
            print(line.replace(f"{cache}/source", checkout), end="", flush=True)


if __name__ == "__main__":
    main(Path(sys.argv[1]), sys.argv[2], sys.argv[3])

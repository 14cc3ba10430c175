#!/bin/bash
# storm.sh SUITE - runs a suite of StormLabTests without a time limit, and shows its output. Build it first with `make build-tests`.
set -euo pipefail
cd "$(dirname "$(realpath "$0")")/.."
output=$(mktemp)
trap 'rm -f "$output"' EXIT
.build/debug/apusPackageTests.xctest --testing-library swift-testing --no-parallel --filter "^StormLabTests\\.$1/" 2>&1 | tee "$output"
# Swift Testing also succeeds if it has found no test, or has skipped all. In a pipe, a color code follows the check mark.
grep -aqP '✔\S* Test (?!run with)' "$output" || { echo "Lab/storm.sh: no test of $1 has run" >&2; exit 1; }

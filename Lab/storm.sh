#!/bin/bash
# storm.sh [TARGET.]SUITE - runs a suite without a time limit, and shows its output. Build it first with `make build-tests`.
# The default target is StormLabTests.
set -euo pipefail
cd "$(dirname "$(realpath "$0")")/.."
[[ $1 == *.* ]] || set -- "StormLabTests.$1"
output=$(mktemp)
trap 'rm -f "$output"' EXIT
.build/debug/apusPackageTests.xctest --testing-library swift-testing --no-parallel --filter "^$1/" 2>&1 | tee "$output"
# Swift Testing also succeeds if it has found no test, or has skipped all. In a pipe, a color code follows the check mark.
grep -aqP '✔\S* Test (?!run with)' "$output" || { echo "Lab/storm.sh: no test of $1 has run" >&2; exit 1; }

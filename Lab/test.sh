#!/bin/sh
# test.sh [OPTION...] [NAME...] - builds and runs the tests, without the check for missing packages. See `Lab/test.sh --help`.
exec python3 -B "$(dirname "$(realpath "$0")")/../Tests/Runner/main.py" "$@"

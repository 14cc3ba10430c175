#!/bin/bash
# compare.sh COMMIT [OPTION...] - measures this checkout against an earlier commit, in pairs. The options are those of apus-bench.
#
# The checkout must have a release build. The programs of the commit are built once, and kept in /var/cache/apus-build/baselines.
set -euo pipefail
cd "$(dirname "$(realpath "$0")")/.."
die() { echo "Bench/compare.sh: $*" >&2; exit 1; }
[ -n "${1:-}" ] || die "specify the earlier commit, as in: make bench-compare BASE=HEAD~10"
commit=$(git rev-parse --verify --quiet "$1^{commit}") || die "\"$1\" is not a commit of this repository"
build=${SWIFTPM_BUILD_DIR:-.build} baseline=/var/cache/apus-build/baselines/$commit

if [ ! -d "$baseline" ]; then
  work=$baseline.source
  if [ ! -d "$work" ]; then
    mkdir -p "$work.new"
    git archive "$commit" | tar -x -m -C "$work.new"
    # SwiftPM reuses the compiled dependencies only with the same options and at the same path.
    cp -a Lab/build.sh Lab/setup.sh "$work.new/Lab/"
    cp -a Package.resolved "$work.new/"
    cp -aT "$build" "$work.new/.build"
    mv "$work.new" "$work"
  fi
  echo "Building the programs of ${commit:0:8}."
  # shellcheck disable=SC2016
  env -u SWIFTPM_BUILD_DIR unshare --mount bash -euc 'mount --bind "$0" "$PWD"; cd "$PWD"
    for program in Sources/Programs/*; do Lab/build.sh --release --product "${program##*/}"; done' "$work"
  mkdir -p "$baseline.new/bin"
  for program in "$work"/Sources/Programs/*; do cp "$work/.build/release/${program##*/}" "$baseline.new/bin/"; done
  mv "$baseline.new" "$baseline"
  rm -rf "$work"
fi
exec "$build/release/apus-bench" --baseline "$baseline/bin" "${@:2}"

#!/bin/bash
# build.sh [--release] [OPTION...] - runs `swift build`. All make targets use it, so they reuse each other's work.
#
# DEBUG_INFO=1 adds debug information and the index store for editors, and recompiles single files instead of modules.
# Changing this setting rebuilds everything.
set -euo pipefail
cd "$(dirname "$(realpath "$0")")/.."
swift=${SWIFT:-swift}
options=()
optimization=''
if [ "${1:-}" = --release ]; then
  shift
  # With Swift's libraries linked in, the programs start faster and run where Swift is not installed.
  options+=(-c release --static-swift-stdlib)
  optimization=-O2
elif [ -z "${DEBUG_INFO:-}" ] && [ "$(nproc)" -le 4 ]; then
  # One compiler process per module needs about a third less CPU time than several, but cannot use many cores.
  for option in -wmo -num-threads "$(nproc)" -disable-batch-mode -no-emit-module-separately-wmo; do options+=(-Xswiftc "$option"); done
fi
[ -n "${DEBUG_INFO:-}" ] || options+=(--disable-index-store -debug-info-format none)

# The two copies of BoringSSL have over 500 C++ files, which spend half of their compile time in the same standard headers.
clang=$(dirname "$(realpath "$(command -v "$swift")")")/clang
if [ -z "${CC:-}" ] && [ -x "$clang" ]; then
  header=${SWIFTPM_BUILD_DIR:-$PWD/.build}/standard-library$optimization.h
  compiler=("$clang" -std=c++17 -fblocks -fPIC ${optimization:+"$optimization"})
  # Clang rejects the precompiled header after an update of the compiler or of a system header.
  if ! "${compiler[@]}" -include-pch "$header.pch" -fsyntax-only -x c++ /dev/null 2>/dev/null; then
    mkdir -p "${header%/*}"
    printf '#include <%s>\n' algorithm array atomic iterator limits memory optional string_view tuple utility variant >"$header"
    "${compiler[@]}" -fpch-instantiate-templates -x c++-header "$header" -o "$header.pch"
  fi
  options+=(-Xcxx -include-pch -Xcxx "$header.pch")
fi

# With -wmo, the compiler prints this remark for every module, and no option suppresses it.
"$swift" build "${options[@]}" "$@" | sed --unbuffered '/remark: .*Incremental compilation has been disabled/d'

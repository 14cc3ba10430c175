#!/bin/bash
# build.sh - runs `swift build`. All make targets use it, so they reuse each other's work.
#
#   Lab/build.sh                          all programs, in .build/debug
#   Lab/build.sh --build-tests            all programs and tests
#   Lab/build.sh TARGET...                only these targets of Package.swift, and what they need
#   Lab/build.sh --clean                  deletes the build cache
#   Lab/build.sh --release [OPTION...]    a release build in .build/release, with further options of `swift build`
#
# Debug builds of all checkouts share a cache in /var/cache/apus-build/debug, or in $APUS_BUILD_CACHE/debug (decision 0090).
# DEBUG_INFO=1 builds in the checkout instead. It adds debug information and the index store, and recompiles files instead of modules.
set -euo pipefail
# Unprivileged users in the lab must be able to reach the programs.
umask 022
cd "$(dirname "$(realpath "$0")")/.."
checkout=$PWD
die() { echo "Lab/build.sh: $*" >&2; exit 1; }
swift=$(command -v "${SWIFT:-swift}") || die "Swift is not installed, or not in PATH; see https://www.swift.org/install/linux/"
tools=$(dirname "$(realpath "$swift")")
options=()

# has_changed FILE - stores standard input in FILE.new. Succeeds if it differs from FILE.
has_changed() { cat >"$1.new" && ! cmp --silent "$1" "$1.new"; }

# has_only_additions FILE - whether FILE.new has all lines of FILE. No existing module was compiled with a header that is new.
has_only_additions() { [ -e "$1" ] && ! grep -qvxFf "$1.new" "$1"; }

# remove_stale_products BUILD CONFIGURATION - SwiftPM recompiles nothing after a change to a C header, so this deletes the project's modules.
remove_stale_products() {
  local stamp=$1/$2.headers list directory
  mkdir -p "$1"
  if {
    find Sources \( -name '*.h' -o -name '*.modulemap' \) -print0 | LC_ALL=C sort -z | xargs -0 -r sha256sum
    # The headers of Debian's packages. Other systems have no such list.
    if command -v dpkg-query >/dev/null; then "$checkout/Lab/setup.sh" --versions compiler | sed -n '/-dev /p'; fi
  } | has_changed "$stamp" && ! has_only_additions "$stamp"; then
    [ ! -e "$stamp" ] || echo "C headers have changed. Compiling all modules of Apus again."
    for list in "$1"/*-linux-*/"$2"/*.build/sources; do
      directory=${list%/sources}
      if [ -f "$list" ] && ! grep -qF "$1/checkouts/" "$list"; then
        find "$directory" \( -name '*.o' -o -name '*.swiftdeps' -o -name '*.priors' \) -delete
      fi
    done
    rm -rf "$1"/*-linux-*/"$2"/ModuleCache
  fi
  mv "$stamp.new" "$stamp"
}

# precompile_header BUILD [OPTIMIZATION] - the two copies of BoringSSL spend half of their compile time in the same standard headers.
precompile_header() {
  local clang=$tools/clang header=$1/standard-library${2:-}.h compiler
  [ -z "${CC:-}" ] && [ -x "$clang" ] || return 0
  compiler=("$clang" -std=c++17 -fblocks -fPIC "${@:2}")
  [ -s "$header" ] ||
    printf '#include <%s>\n' algorithm array atomic iterator limits memory optional string_view tuple utility variant >"$header"
  # Clang rejects the precompiled header after an update of the compiler or of a system header.
  if "${compiler[@]}" -M -x c++ "$header" | grep -o '/[^ ]*' | xargs stat -L -c '%n %Y' "$clang" | has_changed "$header.times" ||
    [ ! -e "$header.pch" ]; then
    "${compiler[@]}" -fpch-instantiate-templates -x c++-header "$header" -o "$header.pch"
  fi
  mv "$header.times"{.new,}
  options+=(-Xcxx -include-pch -Xcxx "$header.pch")
}

# build_in_checkout CONFIGURATION OPTION... - builds without the cache.
build_in_checkout() {
  local build=${SWIFTPM_BUILD_DIR:-$checkout/.build}
  remove_stale_products "$build" "$1"
  if [ "$1" = release ]; then precompile_header "$build" -O2; else precompile_header "$build"; fi
  "$swift" build -c "$1" "${options[@]}" "${@:2}"
}

# is_usable DIRECTORY - whether a cache there is writable and has 2 GiB of free space.
is_usable() { mkdir -p "$1" && touch "$1/debug.lock" && [ "$(df --output=avail -m "$1" | tail -n 1)" -ge 2048 ]; }

# Selects the cache and locks it on descriptor 9.
open_cache() {
  root=${APUS_BUILD_CACHE:-/var/cache/apus-build}
  if ! is_usable "$root" 2>/dev/null; then
    echo "The build cache $root is not writable or has less than 2 GiB of free space. Building in .build/cache."
    root=$checkout/.build/cache
    mkdir -p "$root"
  fi
  root=$(realpath "$root") cache=$root/debug
  exec 9>"$root/debug.lock"
  flock --nonblock 9 && return
  echo "Waiting for another build that uses $cache."
  flock --timeout 3600 9 || die "another build has used $cache for an hour; stop it, or set APUS_BUILD_CACHE to another directory"
}

# copy_sources [TARGET...] - makes the cache's sources equal to the checkout's. Only files with other content get a new modification time.
copy_sources() {
  local names
  mkdir -p "$cache/source"
  rsync --recursive --links --checksum --delete Sources Tests "$cache/source/"
  names=$(printf '"%s", ' "$@")
  { cat Package.swift; [ $# = 0 ] || echo "package.keepOnly([$names])"; } >"$cache/Package.swift"
  rsync --checksum "$cache/Package.swift" "$cache/source/"
}

# publish GOAL - links the products of this build into a directory of the checkout's own, which builds of other checkouts do not change.
publish() {
  local programs other product
  # The lab finds its scripts, the console's pages and the benchmarks' sources above the programs.
  for other in "$root"/programs/*; do [ -e "$other/Lab" ] || rm -rf "$other"; done
  programs=$root/programs/$(sha256sum <<<"$checkout" | cut -c 1-12)
  mkdir -p "$programs/debug" "$checkout/.build"
  ln -sfn -t "$programs" "$checkout/Lab" "$checkout/Web" "$checkout/Bench"
  # The cache also has products of other builds, so the list comes from the build plan.
  grep "^  \"$1\":" "$cache/build/debug.yaml" | grep -oP '<\K[^<]+-debug\.(exe|test)(?=>)' |
    sed -E 's/-[^-]+-[^-]+-linux-[^-]+-debug//; s/\.exe$//; s/\.test$/.xctest/' | while read -r product; do
    [ "$cache/build/debug/$product" -ef "$programs/debug/$product" ] || ln -f "$cache/build/debug/$product" "$programs/debug/"
  done
  ln -sfn "$programs/debug" "$checkout/.build/debug"
  # The objects of the latest build, from whichever checkout.
  ln -sfn "$cache/build/debug" "$checkout/.build/objects"
}

build_in_cache() {
  local goal=main option environment
  open_cache
  if { grep -F '.package(' Package.swift || :; "$swift" --version 2>&1; } | has_changed "$root/debug.key"; then rm -rf "$cache"; fi
  mv "$root/debug.key"{.new,}
  if [ "${1:-}" = --build-tests ]; then copy_sources; else copy_sources "$@"; fi
  cd "$cache/source"
  remove_stale_products "$cache/build" debug
  if [ "$(nproc)" -le 4 ]; then
    # One compiler process per module needs about a third less CPU time than several, but cannot use many cores.
    for option in -wmo -num-threads "$(nproc)" -disable-batch-mode -no-emit-module-separately-wmo; do options+=(-Xswiftc "$option"); done
  fi
  options+=(-Xswiftc -use-ld=lld --disable-index-store -debug-info-format none)
  precompile_header "$cache/build"
  [ $# = 0 ] || { options+=(--build-tests); goal="test"; }
  # SwiftPM evaluates all manifests again if any variable has changed, which takes 20 s.
  environment=("PATH=$tools:/usr/local/bin:/usr/bin:/bin")
  for option in $(compgen -e | grep -xiE 'HOME|CC|CXX|LD_LIBRARY_PATH|.*_proxy|(GIT_CONFIG|GIT_SSL|SSL|SWIFTLY|XDG_C).*'); do
    environment+=("$option=${!option}")
  done
  env -i "${environment[@]}" "$swift" build --scratch-path "$cache/build" "${options[@]}" 2>&1 9>&- |
    "$checkout/Lab/build-progress.py" "$cache" "$checkout" "$goal" ||
    die "the build failed. If the errors are not in your code, the cache may be damaged: run \`make clean\`."
  publish "$goal"
}

case ${1:-} in
  # With Swift's libraries linked in, the programs start faster and run where Swift is not installed.
  --release) build_in_checkout release --static-swift-stdlib --disable-index-store -debug-info-format none "${@:2}" ;;
  --clean) open_cache && rm -rf "$cache" ;;
  *) if [ -n "${DEBUG_INFO:-}" ]; then build_in_checkout debug ${1:+--build-tests}; else build_in_cache "$@"; fi ;;
esac

#!/bin/bash
# packages.sh - Debian packages of the debug build, for emulated hosts: made in a minute, and large. Users get those of `make package`.
set -euo pipefail
cd "$(dirname "$(realpath "$0")")/../.."
DEBUG_INFO='' Lab/build.sh PackagedPrograms
build=.build/objects
programs=$(mktemp -d); trap 'rm -rf "$programs"' EXIT
# Swift's libraries are linked in, because the hosts have none.
libraries=(Foundation FoundationInternationalization FoundationEssentials _FoundationICU _FoundationCollections _FoundationCShims CoreFoundation
  _CFXMLInterface BlocksRuntime dispatch swiftDispatch swiftSynchronization swift_StringProcessing swift_RegexParser)
# To the linker as they are: swiftc would put them elsewhere.
group=(-Xlinker --start-group)
for library in "${libraries[@]}"; do group+=(-Xlinker "-l$library"); done
group+=(-Xlinker --end-group)
for program in apus apusd apus-checkpoint apus-diskd apus-heartbeat apus-relay apus-watchdog apus-lab-client; do
  case $program in apus-lab-client) module=LabClient ;; *) module=${program//-/_} ;; esac
  swiftc -static-stdlib -emit-executable -o "$programs/$program" "@$build/$program.product/Objects.LinkFileList" \
    -Xlinker --defsym -Xlinker "main=${module}_main" -lstdc++ -ldl -lm -lz -lpam "${group[@]}" 2>&1 | { grep -v 'mktemp. is dangerous' || :; }
done
QUICK=1 DPKG_DEB_COMPRESSOR_TYPE=none Packaging/build.sh "$programs" build-packages

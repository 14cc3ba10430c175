#!/bin/bash
# incremental-build.sh - checks Lab/build.sh and the rules at the end of Package.swift on a package of four small modules.
set -euo pipefail
project=$(dirname "$(realpath "$0")")/..
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export APUS_BUILD_CACHE=$work/cache

# expect OUTPUT DESCRIPTION - builds the current directory and runs its program.
expect() {
  local output
  Lab/build.sh
  output=$(.build/debug/App)
  [ "$output" = "$1" ] || { echo "After $2, the program prints \"$output\" instead of \"$1\"." >&2; exit 1; }
}
model() { echo "public struct Model { public var $1; public init() {} }" >Sources/Model/Model.swift; }

mkdir -p "$work"/first/{Lab,Web,Tests,Sources/{App,Middle,Model,CLimit}}
cd "$work/first"
cp "$project"/Lab/{build.sh,build-progress.py,setup.sh} Lab/
cat - <(sed -n '/^\/\/ SwiftPM recompiles/,$p' "$project/Package.swift") >Package.swift <<'SWIFT'
// swift-tools-version:6.2
import PackageDescription
let package = Package(name: "sample", targets: [
    .systemLibrary(name: "CLimit"), .target(name: "Model"), .target(name: "Middle", dependencies: ["Model"]),
    .executableTarget(name: "App", dependencies: ["CLimit", "Middle"]),
])
SWIFT
echo 'module CLimit [system] { header "shim.h" }' >Sources/CLimit/module.modulemap
echo '#define LIMIT 5' >Sources/CLimit/shim.h
model 'value = 1'
echo 'import Model; public func make() -> Model { Model() }' >Sources/Middle/Middle.swift
echo 'import CLimit; import Middle; print(make().value, LIMIT)' >Sources/App/main.swift
expect '1 5' 'the first build'

model 'added = 77, value = 1'
expect '1 5' 'a change to a struct in an indirect dependency'
echo '#define LIMIT 6' >Sources/CLimit/shim.h
expect '1 6' 'a change to a C header'
touch Sources/CLimit/new.h
! Lab/build.sh | grep 'C headers have changed' || { echo "A new header has caused a full build." >&2; exit 1; }

mkdir "$work/second"
cp -r Lab Web Tests Sources Package.swift "$work/second/"
cd "$work/second"
expect '1 6' 'a copy to another directory'
[ .build/debug/App -ef ../first/.build/debug/App ] || { echo "The same sources were compiled again." >&2; exit 1; }

model 'added = 77, value = 2'
touch --date 2001-01-01 Sources/Model/Model.swift
expect '2 6' 'a change with an old modification time'
[ "$(../first/.build/debug/App)" = '1 6' ] || { echo "The build has changed the program of another checkout." >&2; exit 1; }

find "$work/cache/debug/build" \( -name '*.swift.o' -o -name Model.swiftmodule -o -name App \) -type f -exec truncate --size 100 {} +
expect '2 6' 'damage to the cache'
APUS_BUILD_CACHE=/dev/null/cache expect '2 6' 'the loss of the cache'

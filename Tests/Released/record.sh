#!/bin/bash
# record.sh PROGRAMS STORAGE ARCHIVE - stores what the programs of a release leave on one server after a power cut. Needs root.
#
# PROGRAMS is the directory with the release's `apus`, and STORAGE is local or ceph. The archive has the state directory and the volume,
# or the whole Ceph cluster, because the ID of a Ceph volume depends on that cluster. EarlierVersionTests opens it.
set -euo pipefail
[ $# = 3 ] || { sed -n 2,5p "$0" >&2; exit 64; }
apus=$(realpath "$1")/apus storage=$2 archive=$(realpath "$3")
work=$(mktemp -d)
chmod 755 "$work"
trap 'rm -rf "$work"; "$apus" lab down --prefix keep' EXIT
options=(--prefix keep --nodes 1 --storage "$storage" --csv-gib 1)
[ "$storage" = local ] || options+=(--hyperconverged)
timeout 300 "$apus" lab up "${options[@]}"
APUS_SOCKET=$("$apus" lab path --prefix keep n1)
export APUS_SOCKET

# create NAME THIN - creates a VM whose disk has 1 MiB of numbered lines with its name.
create() {
  seq -f "$1 %010g" 65536 >"$work/$1.img"
  printf 'name: %s\nmemory: 32 MiB\ntags: [kept]\ndisks: [{ name: root, size: 8 MiB, thin: %s }]\n' "$1" "$2" >"$work/$1.yaml"
  timeout 120 "$apus" vm create "$work/$1.yaml" --image "$work/$1.img"
}
create full false
create thin true
create gone false
create save true
for command in "image add $work/full.img" "vm snapshot create thin first" "vm delete gone --yes" "vm start save" "vm save save" "vm start full"; do
  # shellcheck disable=SC2086
  timeout 120 "$apus" $command
done
"$apus" lab kill --prefix keep n1
[ "$storage" = local ] || rm /var/lib/apus-lab/keep/backends/ceph/*.log
tar -C / --sparse -I 'zstd -19' -cf "$archive" run/apus-lab/keep/n1/state var/lib/apus-lab/keep/backends

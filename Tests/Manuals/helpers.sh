# shellcheck shell=bash
# The functions that the files in Sequences/ use to set up and inspect a lab. replay.py loads them before each command.
set -euo pipefail
shopt -s inherit_errexit

# Adds the prefix of this test's lab to `apus lab`.
apus() {
  case "$1 ${2:-}" in
    "lab guest") command apus "$@" ;;
    "lab link") command apus "$@" --prefix "$LAB_PREFIX" ;;
    "lab "*) command apus lab "$2" --prefix "$LAB_PREFIX" "${@:3}" ;;
    *) command apus "$@" ;;
  esac
}

# Writes guest.img, the minimal guest, and creates the directories that replace those of the manual.
prepare() {
  "$CHECKOUT/Lab/minimal-guest/image.sh" guest.img --size 20 apus.journal=200
  mkdir -p srv/backup mnt/nas mnt/elsewhere root
}

# Raises the timeouts, so that a busy host fences no node.
relax() { apus cluster quorum set --token-timeout 5s --heartbeat-timeout 10s; }

# define VM [DISKS]: writes VM.yaml. The default is one thin disk.
define() {
  local disks=${2:-'{ name: root, thin: true }'}
  printf 'name: %s\nmemory: 64 MiB\ndisks: [%s]\nnetworks: [{ name: lan, bridge: br0 }]\n' "$1" "$disks" >"$1.yaml"
}

# create VM [DISKS]: creates a stopped VM with the minimal guest on csv1.
create() {
  define "$@"
  apus vm create "$1.yaml" --image guest.img --volume csv1
}

# Prints the names of all VMs, or with --deleted of those that can be undeleted, in one sorted line.
vms() { apus vm list --json "$@" | jq -r 'map((.machine // .).definition.name) | sort | join(" ")'; }

# field VM FILTER: prints a part of the status of a VM.
field() { apus vm show "$1" --json | jq -r "$2"; }

# state VM: prints the state and the owner, such as "running n1".
state() { field "$1" '"\(.state) \(.owner)"'; }

# role VM: prints the replication role and the state, such as "replica stopped".
role() { field "$1" '"\(.replication.role // "none") \(.state)"'; }

# volume VM DISK: prints the label of the volume that holds a disk.
volume() {
  local id
  id=$(field "$1" ".machine.extents.$2.disk")
  apus disk list --json | jq -r --arg id "$id" '.[] | select(.id == $id) | .content[].label'
}

# export_disk VM DISK: backs up a VM to files, and prints the path of the disk's image.
export_disk() {
  rm -rf "$WORK/export"
  apus vm backup "$1" "$WORK/export" >&2
  echo "$WORK/export/$1-$2.img"
}

# checksum VM [DISK]: prints the checksum of a disk.
checksum() {
  local image
  image=$(export_disk "$1" "${2:-root}")
  cksum <"$image"
}

# records VM [DISK]: verifies the guest's code and journal on a disk, and prints the number of the last record.
records() {
  local image
  image=$(export_disk "$1" "${2:-root}")
  cmp --ignore-initial=17M --bytes=2M "$image" "$WORK/guest.img" >&2
  if cmp --silent --ignore-initial=1M --bytes=16M "$image" /dev/zero; then echo 0; else apus-lab-client journal "$image" | jq .last; fi
}

# writes VM [DISK]: waits until the running guest has written to its disk again.
writes() {
  local before now
  before=$(records "$@")
  while true; do
    now=$(records "$@")
    [ "$now" -le "$before" ] || return 0
    [ "$SECONDS" -lt 90 ] || { echo "The guest of $1 wrote nothing after record $before." >&2; return 1; }
    sleep 0.5
  done
}

# change_data VM: runs a stopped VM until its guest has changed the disk.
change_data() {
  apus vm start "$1"
  writes "$1"
  apus vm stop "$1"
}

# each_vm CONDITION COMMAND...: runs a command for each VM whose status satisfies a jq condition. The VM's name is the last argument.
each_vm() { apus vm list --json | jq -r ".[] | select($1) | .machine.definition.name" | xargs --no-run-if-empty --max-args=1 "${@:2}"; }

# Ends all replication, and purges the VMs and deleted VMs that an earlier sequence has left.
purge_vms() {
  each_vm '.replication.role == "primary"' apus replica remove --force --yes
  each_vm '.state != "stopped"' apus vm stop --force
  each_vm true apus vm delete --purge --yes
  apus vm purge --all --yes
}

# old_backup PLAN VM TIME: adds a backup with this time, and always the same VM ID, to the repository $WORK/PLAN. The file `key` has the backup key.
old_backup() {
  RESTIC_PASSWORD=$(cat key) restic --quiet --no-cache --repo "$WORK/$1" backup --host 2C1F7A90-0000-4000-8000-000000000001 \
    --tag "machine=$2,plan=$1" --time "$3" key
}

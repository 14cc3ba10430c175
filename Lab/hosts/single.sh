#!/bin/bash
# single.sh [--bench] [PACKAGE.deb...] - tests one emulated host without a SAN as a new user would: installation, `apus init`, a VM, a reboot,
# a power cut, moves to a file and to a block device, and a purge. --bench also compares the volume with a raw file under libvirt, which
# needs release packages, including apus-lab. Needs root. KEEP=1 keeps the host.
# shellcheck source=Lab/hosts/kvm-common.sh
. "$(dirname "$(realpath "$0")")/kvm-common.sh"
nodes=(n1) variant=() packages=() lab_package=
volume=/var/lib/apus-volumes/local.img file=/var/lib/apus-volumes/file.img
if [ "${1:-}" = --bench ]; then variant=(--kvm); export APUS_HOSTS_MEMORY=${APUS_HOSTS_MEMORY:-2560}; shift; fi
[ $# != 0 ] || set -- "$here"/../../build-packages/${DEBIAN:+$DEBIAN/}{,lab/}*.deb
for package; do
  [ -e "$package" ] || die "there is no $package; build the packages with \`make package\` or Lab/hosts/packages.sh"
  case ${package##*/} in apus_* | apus-node_*) packages+=("$package") ;; apus-lab_*) lab_package=$package ;; esac
done
[ ${#variant[@]} = 0 ] || [ -n "$lab_package" ] || die "--bench needs the package apus-lab"

# prints PATTERN COMMAND - whether a command succeeds on the host, and its output contains the pattern.
prints() {
  local output status=0
  output=$(on n1 600 "$2") || status=$?
  echo "$output"
  [[ $status == 0 && $output == *$1* ]]
}
network() { on n1 60 "ip -brief link; ip -brief -4 address; ip route"; }
has_rebooted() { local id; id=$(boot_id n1) && [ "$id" != "$1" ]; }

# has_device VM - whether the QEMU of a VM has a block device open.
has_device() {
  local pid
  pid=$(vm_field "$1" processID) && prints "/proc/$pid/fd/" "find -L /proc/$pid/fd -maxdepth 1 -type b"
}

# check_vm BOOTS VOLUME - checks that the guest writes through its own file or a kernel device, and that VOLUME has all records of that many boots.
check_vm() {
  local pid disk=$2 offset=0 journal
  eventually 240 "the guest writes" goes_on n1
  if [ "$2" = $volume ]; then
    pid=$(vm_field tick processID) || die "cannot find the QEMU process"
    disk=$(on n1 60 "readlink /proc/$pid/fd/* | grep '^$volume/'") || die "QEMU does not use the file of its disk"
    [[ $disk == $volume/disks/*.raw && $disk != *$'\n'* ]] || die "QEMU has other files of the volume open: $disk"
  else
    has_device tick || die "QEMU does not use the direct path"
    offset=$(vm_field tick byteOffset) || die "cannot find the disk of the VM"
    # The volume starts after a label of 1 MiB.
    offset=$((offset + 1048576))
  fi
  journal=$(on n1 60 "dd if=$disk bs=1M skip=$offset count=4 iflag=direct,skip_bytes status=none" | "$here/guest/journal.sh") \
    || die "the journal of the guest is damaged"
  echo "$journal"
  [[ $journal == *" of $1 boots"* ]] || die "the journal does not have the records of $1 boot(s)"
  eventually 60 "the protection report is OK" prints "OK: Single server without failover" "apus cluster protection"
}

trap clean_up EXIT
"$hosts" up "${variant[@]}" n1
step "installing"
"$hosts" install "${packages[@]}" -- n1

step "apus init rejects invalid input before it changes anything"
before=$(network)
prints "several addresses" "! apus init 2>&1" || die "apus init did not ask for an address"
prints "free space" "! apus init --address 10.90.0.1 --size 1TiB 2>&1" || die "apus init did not reject the size"
on n1 60 "[ ! -e /etc/apus/node.yaml ] && [ ! -e ${volume%/*} ]" || die "a rejected command left files"

step "apus init"
prints "https://10.90.0.1:7061/*Password*bridge: br0" "apus init --address 10.90.0.1" || die "apus init failed"
prints "already set up" "apus init && apus init --volume $volume" || die "apus init cannot be repeated"
[ "$(network)" = "$before" ] || die "apus init changed the network"

step "creating a VM"
start_tick
check_vm 1 $volume
prints "A single server has no failover" "apus cluster status" || die "the status does not mention the missing failover"

step "a thin disk in the directory uses a kernel device"
echo '{name: thin, memory: 64 MiB, cpu: Nehalem, disks: [{name: root, size: 16 MiB, thin: true}]}' >"$share/thin.yaml"
on n1 300 "apus vm create /srv/share/thin.yaml --image /srv/share/guest.img && apus vm start thin" || die "cannot start the VM"
eventually 240 "the second guest writes" goes_on n1 thin
has_device thin || die "QEMU does not use the direct path"
on n1 300 "apus vm stop thin --force && apus vm delete thin --yes --purge" || die "cannot delete the VM"

step "rebooting"
before=$(boot_id n1)
# The reboot can close the connection before the command returns.
on n1 60 "systemctl reboot" || :
eventually 600 "the host reboots" has_rebooted "$before"
check_vm 2 $volume

step "cutting the power"
before=$(ticks n1)
"$hosts" power-off n1
"$hosts" power-on n1
check_vm 3 $volume
first=$(on n1 60 "grep -a -m 1 TICK $(serial_log tick)" | tr -cd 0-9)
((10#$first > before)) || die "the guest lost completed writes: it had written record $before, and continued with $first"

if [ ${#variant[@]} != 0 ]; then
  step "comparing with libvirt"
  dpkg-deb --fsys-tarfile "$lab_package" | tar -x -C "$share" --strip-components 3 ./usr/bin/apus-lab-client
  on n1 120 "apus vm pause tick" || die "cannot pause the VM"
  STORAGE=local "$here/bench.sh"
  on n1 300 "apus vm delete bench --yes --purge && apus vm resume tick" || die "cannot clean up after the benchmark"
fi

step "moving the running VM to a file"
on n1 600 "apus disk add local $file --size 256M --label file && apus disk drain local --to file" || die "cannot drain the volume"
check_vm 3 $file

step "moving the running VM to a block device"
device=$(on n1 60 "truncate -s 256M /root/disk && losetup --find --show /root/disk") || die "cannot create a loop device"
on n1 600 "apus disk add local $device --label disk && apus disk drain file --to disk" || die "cannot drain the volume"
check_vm 3 "$device"

step "destroying the cluster and purging the package"
on n1 600 "apus vm stop tick --force && apus cluster destroy n1 --yes && dpkg --purge apus-node" || die "cannot remove Apus"
on n1 60 "[ -s $volume/volume.img ] && [ ! -e /var/lib/apus ]" || die "the purge must remove the state directory and keep the volume"
step "done"

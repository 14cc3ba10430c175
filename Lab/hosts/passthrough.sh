#!/bin/bash
# passthrough.sh [STEP...] [PACKAGE.deb...] - tests PCI and USB passthrough with VFIO, on two emulated nodes with an IOMMU.
#
#   cluster    starts the hosts, installs the packages and creates a cluster
#   refusals   maps devices that the host uses, and a device that shares its IOMMU group, which must all fail
#   usb        boots a guest from a USB disk, and removes the disk and plugs it in again
#   pci        boots a guest from an NVMe disk that both nodes reach, which cannot migrate live
#   drain      drains the node, which restarts the guest with the other node's device
#   fenced     cuts the node off from the cluster and the SAN; the guest must wait for the watchdog, and its disk must have one writer
#   release    removes the mapping, which returns the device to its driver
#
# Without steps it runs all of them, and then removes the hosts unless KEEP=1 is set. With steps it keeps the hosts, so you can repeat a step.
# Without packages it takes those in build-packages. Needs root.
# shellcheck source=Lab/hosts/kvm-common.sh
. "$(dirname "$(realpath "$0")")/kvm-common.sh"
all_steps=(cluster refusals usb pci drain fenced release)
# The addresses that hosts.sh gives the devices, and the file behind the NVMe disk.
nvme=0000:01:00.0 behind_bridge=0000:02:01.0 adapter=${share%/*}/adapter.lun

# refuses HOST COMMAND PATTERN - checks that a command fails with a message that matches.
refuses() {
  local output
  ! output=$(on "$1" 180 "$2" 2>&1) || die "\`$2\` succeeded"
  echo "$output"
  grep -qiE "$3" <<<"$output" || die "the error of \`$2\` does not match \"$3\""
}
# pci_address HOST PATH - prints the address of the PCI device above a path in /sys.
pci_address() { on "$1" 20 "realpath $2" | grep -oE '0000:[0-9a-f:.]{7}' | tail -n 1; }
has_driver() { [ "$(on "$1" 20 "basename \$(realpath /sys/bus/pci/devices/$nvme/driver)")" = "$2" ]; }
# owned_files HOST - prints the device files of VFIO and USB that do not belong to root.
owned_files() { on "$1" 20 "find /dev/vfio /dev/bus/usb -type c ! -uid 0 2>/dev/null || :"; }
has_owned_file() { [ -n "$(owned_files "$1")" ]; }
has_no_owned_file() { ! has_owned_file "$1"; }
# shows VM CONDITION - checks a jq condition on `apus vm show`.
shows() { on n1 120 "apus vm show $1 --json" | jq -e "$2"; }
is_protected() { on n1 120 "apus cluster protection --json" | jq -e '.machines[0].failover.state == "protected"'; }
# start_from_device VM SETTING - starts a VM on n1. It has no disks, so the firmware boots the guest from the device.
start_from_device() {
  echo "{name: $1, memory: 64 MiB, cpu: Nehalem, disks: [], $2}" >"$share/$1.yaml"
  on n1 300 "apus vm create /srv/share/$1.yaml && apus vm start $1" || die "cannot start $1"
  eventually 180 "the guest writes to the device" goes_on n1 "$1"
  has_owned_file n1 || die "QEMU does not have its own user, or that user does not own the device"
}
# check_journal FILE BOOTS - checks that the disk had one writer at a time, over this number of boots.
check_journal() { "$here/guest/journal.sh" <"$1" | grep "of $2 boots" || die "the journal in $1 is damaged, or does not have $2 boots"; }

step_cluster() {
  form_cluster --iommu "${packages[@]}"
  clean_up_on_exit
  on n1 120 "apus device scan"
}

step_refusals() {
  refuses n1 "apus device add bad n1:$(pci_address n1 /sys/block/vda)" 'vda'
  refuses n1 "apus device add bad n1:$(pci_address n1 /sys/class/net/cluster0)" 'cluster0'
  refuses n1 "apus device add bad n1:$behind_bridge" 'IOMMU group'
  on n1 120 "mkfs.ext4 -qF /dev/nvme0n1 && mount /dev/nvme0n1 /mnt" || die "cannot mount the NVMe disk"
  refuses n1 "apus device add bad n1:$nvme" 'nvme0n1'
  on n1 60 "umount /mnt && dd if=/dev/zero of=/dev/nvme0n1 bs=1M count=16 oflag=direct status=none"
  has_driver n1 nvme || die "a refused device has lost its driver"
}

step_usb() {
  local disk=${share%/*}/n1.usb port
  "$here/guest/image.sh" "$share/guest.img"
  dd if="$share/guest.img" of="$disk" conv=notrunc status=none
  port=$(on n1 20 "cd /sys/bus/usb/devices; echo [0-9]-1")
  on n1 180 "apus device add stick n1:$port" || die "cannot map the USB disk"
  start_from_device stick "usbDevices: [stick]"
  "$hosts" usb n1 out
  eventually 120 "the node reports the missing device" shows stick '.devices[0].isPresent == false'
  "$hosts" usb n1 in
  eventually 120 "the node attaches the device again" on n1 60 "apus events | grep 'was attached to stick'"
  # The firmware does not support hot-plugging.
  on n1 120 "apus vm reset stick"
  eventually 180 "the guest writes to the device again" goes_on n1 stick
  on n1 300 "apus vm stop stick --force && apus vm delete stick --yes --purge && apus device remove stick" || die "cannot remove the VM"
  check_journal "$disk" 2
  eventually 60 "root owns the device again" has_no_owned_file n1
}

step_pci() {
  local host
  "$here/guest/image.sh" "$share/guest.img"
  dd if="$share/guest.img" of="$adapter" conv=notrunc status=none
  on n1 180 "apus device add adapter n1:$nvme n2:$nvme" || die "cannot map the NVMe disk"
  for host in "${nodes[@]}"; do eventually 120 "vfio-pci has the device on $host" has_driver "$host" vfio-pci; done
  start_from_device tick "pciDevices: [adapter]"
  on n1 300 "apus validate --tests hypervisor/passthrough" | tee /dev/stderr | grep -qiE 'BMC|watchdog' || die "the validation does not ask for power fencing"
  refuses n1 "apus vm migrate tick --to n2" 'passthrough'
  on n1 120 "systemctl restart apusd"
  eventually 120 "apusd knows the device after its restart" shows tick ".devices[0].address == \"$nvme\""
  goes_on n1 || die "the restart of apusd stopped the guest"
}

step_drain() {
  refuses n1 "apus node pause n1 --drain" 'restart-vms'
  on n1 600 "apus node pause n1 --drain --restart-vms" || die "the drain failed"
  eventually 180 "the guest writes on n2" goes_on n2
  eventually 60 "root owns the device of n1 again" has_no_owned_file n1
  on n1 120 "apus node resume n1"
  check_journal "$adapter" 2
}

step_fenced() {
  local host network boot
  for host in "${nodes[@]}"; do
    on "$host" 120 "printf 'watchdog:\n  seconds: 20\n' >>/etc/apus/node.yaml; sync; systemctl restart apusd"
    eventually 120 "$host rejoins" on "$host" 60 "apus cluster status"
  done
  eventually 180 "the VM is protected" is_protected
  boot=$(boot_id n2)
  on n1 20 "rm -f $(serial_log tick)"
  "$hosts" split cluster0
  for network in storage0 storage1; do "$hosts" cut n2 $network; done
  eventually 300 "the VM starts on n1" qemu_of n1
  [ "$(boot_id n2 2>/dev/null || :)" != "$boot" ] || die "the VM started before the watchdog reset n2"
  eventually 180 "the guest writes on n1" goes_on n1
  for network in storage0 storage1; do "$hosts" mend n2 $network; done
  "$hosts" join cluster0
  eventually 400 "vfio-pci has the device of n2 after its reboot" has_driver n2 vfio-pci
  check_journal "$adapter" 3
  on n1 60 "apus events | tail -n 15"
}

step_release() {
  local host
  refuses n1 "apus device remove adapter" 'tick'
  on n1 300 "apus vm stop tick --force && apus vm delete tick --yes --purge && apus device remove adapter" || die "cannot remove the mapping"
  for host in "${nodes[@]}"; do eventually 120 "the driver nvme has the device on $host again" has_driver "$host" nvme; done
}

run_steps "$@"

#!/bin/bash
# memory.sh [PACKAGE.deb...] - tests the cgroup limits of dynamic memory on one emulated host with KVM. The kernel must throttle a guest that
# ignores its balloon, and apusd must pause it. It needs root and release packages. KEEP=1 keeps the host.
# shellcheck source=Lab/hosts/kvm-common.sh
. "$(dirname "$(realpath "$0")")/kvm-common.sh"
export APUS_HOSTS_MEMORY=${APUS_HOSTS_MEMORY:-2560}
nodes=(n1)
[ $# != 0 ] || set -- "$here"/../../build-packages/${DEBIAN:+$DEBIAN/}*.deb

# has VM FIELD VALUE - whether a field of `apus vm show` has a value.
has() { [ "$(vm_field "$1" "$2")" = "$3" ]; }
is_shrunk() { has greedy balloon working && [ "$(vm_field greedy assignedMiB)" -lt 600 ]; }
scope_of() { echo "/sys/fs/cgroup/apusvm.slice/apus-vm-greedy-$1.scope"; }
has_ended() { on n1 20 "[ ! -e /proc/$1/exe ]"; }
# overrun PID - unloads the balloon driver, and writes as much data as the throttling limit allows for the whole QEMU process.
overrun() {
  local high
  high=$(on n1 60 "cat $(scope_of "$1")/memory.high")
  [[ $high =~ ^[0-9]+$ ]] || die "memory.high is $high"
  in_guest n1 greedy "(sleep 20; rmmod virtio_balloon; mkdir /t; mount -t tmpfs -o size=1g t /t; \
dd if=/dev/zero of=/t/x bs=1M count=$((high >> 20))) >/dev/null 2>&1 &"
}
# check_host - checks that the other VM still has its process, and that the host never ran out of memory.
check_host() {
  ! has_ended "$bystander" || die "the other VM has ended"
  on n1 60 "! dmesg | grep constraint=CONSTRAINT_NONE" || die "the host ran out of memory"
}

trap clean_up EXIT
"$hosts" up --kvm n1
step "installing"
"$hosts" install "$@" -- n1
on n1 600 "apus init --address 10.90.0.1" || die "apus init failed"

step "starting two VMs"
"$here/../guest/image.sh" "$share/linux.img"
echo '{name: greedy, memory: 1 GiB, minMemory: 256 MiB, disks: [{name: root, size: 64 MiB}]}' >"$share/greedy.yaml"
echo '{name: other, memory: 256 MiB, disks: [{name: root, size: 64 MiB}]}' >"$share/other.yaml"
for vm in greedy other; do
  on n1 300 "apus vm create /srv/share/$vm.yaml --image /srv/share/linux.img && apus vm start $vm" || die "cannot start $vm"
done
eventually 400 "the balloon works" has greedy balloon working
bystander=$(vm_field other processID)

step "the node reclaims memory, and the kernel has the limits"
on n1 120 "echo 'vmMemory: 1000 MiB' >>/etc/apus/node.yaml && systemctl restart apusd" || die "cannot limit the node"
eventually 300 "the guest shrinks" is_shrunk
pid=$(vm_field greedy processID)
limit=$(on n1 60 "cat $(scope_of "$pid")/memory.max")
if [[ ! $limit =~ ^[0-9]+$ ]] || ((limit > 1000 << 20)); then die "memory.max is $limit"; fi
on n1 60 "grep -E 'THP_enabled:\s+0' /proc/$pid/status" || die "QEMU can use transparent huge pages"

step "the guest reboots on the full node"
on n1 120 "apus vm reset greedy" || die "cannot reset the guest"
eventually 60 "the node notices the reset" has greedy balloon untested
eventually 400 "the balloon works again" is_shrunk
check_host

step "without apusd, the kernel throttles the guest that ignores its balloon"
pid=$(vm_field greedy processID)
on n1 120 "systemctl stop apusd" || die "cannot stop apusd"
overrun "$pid"
eventually 300 "the kernel throttles the guest" on n1 20 "grep -E '^high [0-9]{4}' $(scope_of "$pid")/memory.events"
check_host

step "apusd pauses that guest, and resumes it when memory is free"
on n1 120 "systemctl start apusd" || die "cannot start apusd"
eventually 300 "the guest is paused" has greedy isPaused true
check_host
on n1 120 "sed -i '/^vmMemory:/d' /etc/apus/node.yaml && systemctl restart apusd" || die "cannot remove the limit of the node"
eventually 300 "the guest resumes" has greedy isPaused false
! has_ended "$pid" || die "the guest was killed"

step "validation can set a limit"
report=$(on n1 300 "apus validate --tests system/dynamic-memory --json") || die "the validation failed: $report"
[[ $report == *"n1 can limit the memory of VMs"* ]] || die "the validation did not pass: $report"
step "done"

#!/bin/bash
# test.sh [--nvme] [PACKAGE.deb...] - a cluster of real Debian hosts, as an administrator makes one: packages, nodes, volume, machine; then the
# machine and its disk move, the hosts are updated, paths to the SAN go and come, a host loses its networks for a while, and its power. With --nvme the
# SAN speaks that instead of iSCSI. With DEBIAN=trixie the hosts have Debian 13.
#
# Without packages it takes those in build-packages: of `make package`, or of Lab/hosts/packages.sh. Takes about 15 minutes, and leaves the hosts with KEEP=1. Needs root.
. "$(dirname "$(realpath "$0")")/common.sh"
# has_keys COUNT - registrations at the volume with the machine: one for each path of each node. With NVMe a node has one for all.
has_keys() { [ ${#protocol[@]} != 0 ] || [ "$(run n1 "sg_persist --in --read-keys /dev/disk/by-id/dm-uuid-mpath-360014050000000300004000800000000" | grep -c '^ *0x')" = "$1" ]; }

form_cluster "$@"
step "starting a machine"
start_tick
step "moving its disk"
run n1 "apus vm move-disks tick more"
eventually 60 "the guest counts on" goes_on n1
step "moving it"
eventually 120 "it moves" run n1 "apus vm migrate tick --to n2"
eventually 60 "the guest counts on n2" goes_on n2
step "updating the hosts, of which one restarts"
mkdir -p "$share/update" "$share/note/DEBIAN"
printf 'Package: apus-lab-note\nVersion: 1\nArchitecture: all\nMaintainer: Lab <lab@localhost>\nDescription: something to install\n' >"$share/note/DEBIAN/control"
dpkg-deb --build "$share/note" "$share/update/apus-lab-note.deb" >/dev/null
run n2 "touch /run/reboot-required"
boot=$(run n2 "cat /proc/sys/kernel/random/boot_id")
run n1 "apus cluster update --packages /srv/share/update" || die "the hosts are not updated"
for host in n1 n2; do run $host "dpkg -s apus-lab-note >/dev/null" || die "$host did not get the package"; done
[ "$(run n2 "cat /proc/sys/kernel/random/boot_id")" != "$boot" ] || die "n2 did not restart"
eventually 120 "the machine is back on n2" runs_on n2
eventually 60 "the guest counts on n2" goes_on n2
step "a host is without networks for 15 s, while its guest writes"
for network in cluster0 storage0 storage1; do "$hosts" cut n2 $network; done
sleep $((15 * slowdown))
# One of the paths to the disks stays away.
for network in cluster0 storage0; do "$hosts" mend n2 $network; done
eventually 120 "the machine runs on n1" runs_on n1
eventually 90 "the guest counts on n1" goes_on n1
eventually 120 "n2 is registered again" has_keys 3
written_once n1
step "the path that was down when n2 registered has to do"
"$hosts" mend n2 storage1
eventually 90 "n2 is registered through both paths" has_keys 4
eventually 120 "the machine moves back" run n1 "apus vm migrate tick --to n2"
"$hosts" cut n2 storage0
eventually 60 "the guest goes on by that path" goes_on n2
"$hosts" mend n2 storage0
step "a host loses power, and the SAN still has a write of it"
before=$(ticks n2)
"$hosts" hold data2
sleep $((3 * slowdown))
"$hosts" power-off n2
sleep $((20 * slowdown))
! runs_on n1 || die "the machine runs on n1 while an old write may land"
"$hosts" let-go data2
eventually 90 "the machine runs on n1" runs_on n1
eventually 90 "the guest counts on n1" goes_on n1
[ "$(ticks n1)" -ge "$before" ] || die "the guest lost what it had written: it counts from $(ticks n1), and was at $before"
written_once n1
step "the host comes back"
"$hosts" power-on n2
eventually 120 "n2 is a member again" run n2 "apus cluster status"
step "done"

#!/bin/bash
# volumes.sh [PACKAGE.deb...] - grows, drains and removes a volume on emulated hosts with multipath, while guests write.
#
# It also tests late and unmapped paths. Without packages it takes those in build-packages. Takes about 10 minutes.
# KEEP=1 keeps the hosts. Needs root.
# shellcheck source=Lab/hosts/common.sh
. "$(dirname "$(realpath "$0")")/common.sh"

target=/sys/kernel/config/target
# registrations LUN-NAME - prints the number of registrations that the SAN has stored.
registrations() { run san "grep -c 'Key:' $target/core/iblock_0/$1/pr/res_pr_registered_i_pts || :"; }
has_registrations() { [ "$(registrations "$1")" = "$2" ]; }
reports_growth() { run "$1" "apus disk list" | grep "apus disk grow vms"; }

# Creating a thick disk reads all of it, which takes minutes per GiB on these hosts.
APUS_HOSTS_LUN_MIB=128 form_cluster "$@"
step "starting a VM on the volume that is replaced"
run n1 "apus disk drain vms"
start_tick
run n1 "apus disk resume vms"
eventually 120 "the VM migrates" run n1 "apus vm migrate tick --to n2"
qemu=$(run n2 "pgrep qemu-system")

step "a LUN grows"
"$hosts" grow data1 1
for host in "${nodes[@]}"; do eventually 60 "$host reports the new size" reports_growth "$host"; done
# This VM fills the volume, so the first guest's disk will be moved into the new space.
echo '{name: filler, memory: 64 MiB, cpu: Nehalem, disks: [{name: root, size: 102 MiB}]}' >"$share/filler.yaml"
run n1 "apus vm create /srv/share/filler.yaml --image /srv/share/guest.img --volume vms && apus vm start filler" \
  || die "the volume is unusable before it is grown"
eventually 60 "the second guest counts on n1" goes_on n1 filler
run n2 "apus disk grow vms" | grep "1 GiB" || die "the volume has not grown"

step "a volume is drained and removed"
run n1 "apus disk drain more" || die "the volume was not drained"
# These hosts can lose quorum for a few seconds. Repeating the command completes an interrupted removal.
eventually 90 "the volume is removed" run n1 "apus disk remove more"
has_registrations data2 0 || die "the LUN still has registrations"
for host in "${nodes[@]}"; do
  map=$(run "$host" "multipathd show paths raw format '%i %m'" | awk '$1 ~ /:3$/ {map = $2} END {print map}')
  eventually 30 "$host removes the multipath map" run "$host" "multipath -f $map"
done
run san "rm $target/iscsi/*/tpgt_*/acls/*/lun_3/lun"
goes_on n2 || die "the guest has stopped"
[ "$(run n2 "pgrep qemu-system")" = "$qemu" ] || die "the VM was restarted"
written_once n2
goes_on n1 filler || die "the second guest has stopped"
written_once n1
run n1 "apus vm stop filler --force"

step "the LUN is unmapped at one port"
run san "rm $target/iscsi/*/tpgt_1/acls/*.n1/lun_2/lun"
run n1 "systemctl restart apusd"
eventually 180 "the VM migrates to the node with one path" run n2 "apus vm migrate tick --to n1"
eventually 60 "the guest counts on n1" goes_on n1
written_once n1

step "a new path is registered at the volume and the witness"
volume_keys=$(registrations data1) witness_keys=$(registrations witness)
holder=$(run n1 "apus cluster status" | awk '/holds the witness/ {print $2}')
run "$holder" "iscsiadm -m node -p 10.90.2.9 -o update -n node.session.nr_sessions -v 2 && iscsiadm -m node -p 10.90.2.9 --login"
eventually 90 "the volume has the new path" has_registrations data1 $((volume_keys + 1))
eventually 90 "the witness has the new path" has_registrations witness $((witness_keys + 1))
goes_on n1 || die "the guest has stopped"
step "done"

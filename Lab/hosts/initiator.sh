#!/bin/bash
# initiator.sh [PACKAGE.deb...] - tests `apus node setup --portal` on emulated hosts: a login with open-iscsi and CHAP, the fallback to the
# built-in initiator, migration between the two, and a failover. Needs root. KEEP=1 keeps the hosts.
. "$(dirname "$(realpath "$0")")/common.sh"
target=iqn.2025-01.io.apus.lab:hosts.san
secret=lab-secret-123456
# set_up HOST SECRET [OPTION...]
set_up() {
  deadline=400 run "$1" "(umask 077; echo $2 >/etc/apus/san-secret)
    apus node setup --address 10.90.0.${1#n} --portal 10.90.1.9 --target $target --user apus --secret-file /etc/apus/san-secret ${*:3}"
}
uses_built_in() { run "$1" "grep -q ^san: /etc/apus/node.yaml"; }
has_disks() { [ "$(run "$1" "apus disk list" | grep -c '^ *[123] ')" = 3 ]; }

install_nodes "$@"
step "disconnecting the hosts, and requiring CHAP"
for host in "${nodes[@]}"; do
  run "$host" "set -e; systemctl stop apusd; rm /etc/apus/node.yaml
    systemctl mask --now multipathd.socket multipathd; dmsetup remove_all; : >/etc/multipath/wwids
    iscsiadm -m node --logout; iscsiadm -m node -o delete
    sed -i 's/^node.startup = .*/node.startup = manual/' /etc/iscsi/iscsid.conf"
  run san "set -e; cd /sys/kernel/config/target/iscsi/$target/tpgt_1; echo 1 >attrib/authentication
    cd acls/${target%san}$host/auth; printf apus >userid; printf $secret >password"
done

step "a failed login leaves no settings"
! set_up n1 wrong-secret-123456 --initiator-type kernel || die "n1 logged in with a wrong secret"
run n1 "[ ! -e /etc/apus/node.yaml ] && ! iscsiadm -m node" || die "the failed setup left node.yaml or a node record"
step "a new host uses the kernel's initiator"
set_up n1 $secret
set_up n1 $secret --force
! uses_built_in n1 || die "n1 uses the built-in initiator"
step "a host falls back to the built-in initiator, and keeps it"
run n2 "mv /sbin/iscsiadm /root/"
set_up n2 $secret
run n2 "mv /root/iscsiadm /sbin/"
set_up n2 $secret --force
uses_built_in n2 || die "n2 does not use the built-in initiator"

step "migrating between the initiators"
for host in "${nodes[@]}"; do eventually 180 "$host lists the disks" has_disks "$host"; done
token=$(run n2 "apus node token" 2>/dev/null | sed -n 1p)
deadline=300 run n1 "apus cluster create hosts --nodes n1,n2 --token $token --skip-validation"
init_volume n1 2 vms
start_tick
eventually 120 "the VM migrates to n2" run n1 "apus vm migrate tick --to n2"
eventually 60 "the guest writes on n2" goes_on n2

step "n2 switches to the kernel's initiator, and loses power"
set_up n2 $secret --force --initiator-type kernel
run n2 sync
"$hosts" power-off n2
eventually 120 "the VM fails over" runs_on n1
eventually 90 "the guest writes on n1" goes_on n1
"$hosts" power-on n2
eventually 180 "n2 logs in at boot" has_disks n2
eventually 120 "the VM migrates to n2" run n1 "apus vm migrate tick --to n2"
eventually 60 "the guest writes on n2" goes_on n2
written_once n2
step "done"

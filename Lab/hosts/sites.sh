#!/bin/bash
# sites.sh [PACKAGE.deb...] - tests replication between two single-node clusters on emulated hosts, with KVM and kernel disks.
#
# n1 is the site hq and uses the first data LUN. n2 is the site dr and uses the second. A VM with a thick disk and one with a thin disk are
# replicated, moved live to dr and back, and failed over after a power failure. KEEP=1 keeps the hosts. Needs root.
# shellcheck source=Lab/hosts/kvm-common.sh
. "$(dirname "$(realpath "$0")")/kvm-common.sh"
vms=(thick thin)

# at HOST ARGUMENTS - runs apus on a host, and ends the test if it fails.
at() { on "$1" 600 "apus $2" || die "\`apus $2\` failed on $1"; }

# expect_running HOST VM - checks that the guest counts, under KVM.
expect_running() {
  eventually 120 "$2 counts on $1" goes_on "$1" "$2"
  expect_kvm "$1" "$(vm_field "$2" processID "$1")" 1
}

# verify_journal HOST VM - stops the VM and checks its journal. The conversion makes a thin disk readable on the LUN.
verify_journal() {
  at "$1" "vm stop $2 --force"
  [ "$2" = thick ] || at "$1" "vm convert-disks $2 thick"
  local offset
  offset=$(on "$1" 120 "apus vm show $2 --json" | sed -n '/"root" : {/,$p' | field byteOffset)
  dd if="$share/../data${1#n}.lun" bs=1M skip=$((offset >> 20)) count=16 status=none | "$here/guest/journal.sh" ||
    die "the journal of $2 is damaged"
}

install_nodes --kvm "$@"
step "forming and pairing the clusters"
for site in n1:hq:2 n2:dr:3; do
  IFS=: read -r host name lun <<<"$site"
  eventually 180 "$host's node service" run "$host" "apus disk list"
  at "$host" "cluster create $name --nodes $host --witness none --skip-validation"
  init_volume "$host" "$lun" "$name"
done
token=$(at n2 "site token --quota 2G --network br0=br0 --volume hq=dr --allow-moves")
at n1 "site add dr --address 10.90.0.2 --token $token"

"$here/guest/image.sh" "$share/guest.img"
for vm in "${vms[@]}"; do
  step "replicating and moving $vm"
  cat >"$share/$vm.yaml" <<YAML
name: $vm
memory: 64 MiB
cpu: best
disks: [{ name: root, size: 16 MiB, thin: $([ "$vm" = thin ] && echo true || echo false) }]
networks: [{ name: lan, bridge: br0 }]
YAML
  at n1 "vm create /srv/share/$vm.yaml --image /srv/share/guest.img --volume hq"
  at n1 "vm start $vm"
  expect_running n1 "$vm"
  at n1 "replica add $vm --to dr"
  at n1 "replica sync $vm"
  before=$(ticks n1 "$vm")
  at n1 "vm migrate $vm --to dr/"
  expect_running n2 "$vm"
  at n2 "vm migrate $vm --to hq/"
  expect_running n1 "$vm"
  [ "$(ticks n1 "$vm")" -gt "$before" ] || die "$vm restarted during a live move"
  at n1 "replica sync $vm"
done

step "failing over"
"$hosts" power-off n1
at n2 "replica failover --all --yes"
for vm in "${vms[@]}"; do
  expect_running n2 "$vm"
  verify_journal n2 "$vm"
done
step "passed"

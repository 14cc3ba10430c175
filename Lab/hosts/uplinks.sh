#!/bin/bash
# uplinks.sh [PACKAGE.deb...] - tests bond modes, host VLANs, MTUs and IPv6 on the VM networks of emulated hosts.
#
# Without packages it takes those in build-packages. Takes about 6 minutes. KEEP=1 keeps the hosts. Needs root.
# shellcheck source=Lab/hosts/common.sh
. "$(dirname "$(realpath "$0")")/common.sh"

# is_refused TEXT COMMAND - whether the command fails on n1 with this text.
is_refused() {
  local output
  ! output=$(run n1 "$2" 2>&1) && grep -F "$1" <<<"$output"
}

form_cluster "$@"
step "an unsuitable bond mode"
run n1 "ip link add rr type bond mode balance-rr && ip link add safe type bond mode active-backup"
is_refused balance-rr "apus network add bad --uplink rr" || die "a balance-rr bond was accepted"

step "a trunk with a VLAN of the host"
run n1 "ip link add card type dummy && ip link set card master safe && ip link add link safe name safe.30 type vlan id 30"
run n1 "apus network add office --uplink safe --vlan 20"
guest 1 n1 "network: office"
is_refused "cannot receive VLAN 30" "apus vm set g1 vlans.lan=30-31" || die "the trunk was accepted"
run n1 "apus vm set g1 vlans.lan=31 && apus vm set g1 vlans.lan=none"

step "a running VM moves to a network with jumbo frames"
run n1 "ip link add jumbo mtu 9000 type dummy && apus network add large --uplink jumbo && apus vm set g1 network.lan=network:large"
mtus=$(run n1 "cd /sys/class/net; for name in apus-jumbo \$(ls apus-jumbo/brif); do cat \$name/mtu; done" | paste -sd ' ')
[ "$mtus" = "9000 9000 9000" ] || die "the bridge, the tap and the uplink have the MTUs $mtus"

step "a network without an uplink"
run n1 "apus network add local && apus vm set g1 owners=n1 && apus vm set g1 network.lan=network:local"
[ "$(run n1 "cat /proc/sys/net/ipv6/conf/apus-+local/disable_ipv6; ip -6 address show dev apus-+local")" = 1 ] || die "the host uses IPv6 there"
step "done"

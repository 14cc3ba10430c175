#!/bin/bash
# networks.sh [PACKAGE.deb...] - networks of the cluster on real Debian hosts, whose kernel filters VLANs: guests in two of them, a trunk, isolation,
# a live migration, a switch port that lacks a VLAN, an uplink with the host's own address, and a restart.
#
# Takes packages as test.sh does, and about 15 minutes. Leaves the hosts with KEEP=1. Needs root.
. "$(dirname "$(realpath "$0")")/common.sh"

# switch RULE - what the switch of the machines' network does with frames of n2; nothing for all to pass.
switch() {
  printf 'table netdev lab\ndelete table netdev lab\ntable netdev lab { chain n2 { type filter hook ingress device "%s" priority 0; %s; }; }\n' \
    n2-machine0 "${1:-accept}" | ip netns exec apus-hosts nft -f -
}

form_cluster "$@"

step "two networks on one trunk"
for host in n1 n2; do run $host "ip link delete br0"; done
run n1 "apus network add office --uplink machine0 --vlan 20 && apus network add lab --uplink machine0 --vlan 30"
guest 1 n1 "network: office"
guest 2 n2 "network: office"
guest 3 n2 "network: lab"
eventually 120 "g1 hears g2 alone" hears n1 1 2
hears n2 3 "" || die "g3 is heard in another VLAN"

step "a live migration, there and back"
for host in n1 n2; do run $host "apus vm migrate g2 --to $host"; done
eventually 60 "g1 hears g2 again" hears n1 1 2
last=$(run n1 "grep -a 'PEER 2' /run/apus/machines/g1/serial.log | tail -n 2 | head -n 1")
echo "$last"
[[ $last == *" LOST 0" ]] || die "frames were lost"

step "another VLAN while it runs, a trunk, isolation"
run n1 "apus vm set g1 network.lan=network:lab"
eventually 60 "g1 hears g3 alone" hears n1 1 3
guest 4 n1 "network: office, vlans: [30-31]" tag=30
eventually 120 "g4 hears those of VLAN 30" hears n1 4 "1 3"
run n1 "apus vm stop g4 --force && apus network set lab --isolated"
eventually 60 "g1 hears nobody" hears n1 1 ""
run n1 "apus network set lab --no-isolated --vlan 32"
eventually 60 "g1 hears g3 in the new VLAN" hears n1 1 3

step "a bridge of the host's own for a VLAN comes and goes"
run n2 "ip link add link machine0 name v32 type vlan id 32; ip link add br32 type bridge; ip link set v32 master br32 up; ip link set br32 up"
eventually 90 "g3 is in br32" run n2 "ls /sys/class/net/br32/brif | grep -q ^ap"
eventually 60 "g1 hears g3 there" hears n1 1 3
run n2 "ip link delete br32; ip link delete v32"
eventually 90 "g1 hears g3 without it" hears n1 1 3

step "an uplink with the host's address"
run n1 "apus vm stop g1 --force; apus vm stop g2 --force; apus network add beside --uplink cluster0 --vlan 40"
run n2 "apus node network --plan" | grep -- "--take cluster0" || die "n2 does not ask for the order"
# Once the address is on a bridge the other node's service is not heard: the order is taken back.
run n2 "nft -f -" <<<'table bridge lab { chain in { type filter hook input priority 0; tcp sport 7060 drop; }; }'
run n2 "apus node network --take cluster0" && die "the order is not taken back"
run n2 "nft delete table bridge lab; ip -br address show cluster0" | grep 10.90.0.2 || die "cluster0 has not its address back"
eventually 120 "n2 takes cluster0" run n2 "apus node network --take cluster0"
run n2 "ip -br address show apus-cluster0" | grep 10.90.0.2 || die "the bridge has not the address"

step "the host restarts"
run n1 "apus vm set g3 owners=n2"
"$hosts" power-off n2
"$hosts" power-on n2
eventually 180 "the bridge has the address again" run n2 "ip -br address show apus-cluster0 | grep 10.90.0.2"
# The host makes it at each start, and has machine0 for itself until then.
eventually 180 "g3 says what it waits for" run n1 "apus vm list | grep 'The bridge br0 contains machine0'"
run n2 "ip link delete br0"
eventually 120 "g1 starts" run n1 "apus vm start g1"
eventually 180 "g1 hears g3 again" hears n1 1 3
run n1 "apus network list"

step "a switch port that lacks a VLAN"
# Guests within emulated hosts leave these too little time to answer.
run n1 "apus vm stop g1 --force; apus vm stop g3 --force; apus network remove beside"
run n1 "apus validate --tests network/vlans" || die "the networks do not pass"
switch "vlan id 20 drop"
found=$(run n1 "apus validate --tests network/vlans" 2>&1) && die "the validation passes"
echo "$found"
[[ $found == *"VLAN 20"* && $found != *"VLAN 32"* ]] || die "the validation does not name VLAN 20 alone"
switch
step "done"

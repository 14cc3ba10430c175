#!/bin/bash
# link-delay.sh MILLISECONDS - delays both directions of the link between two lab sites. 0 removes the delay.
#
# Runs in the switch namespace of the first site. It uses wirefilter, because not every kernel has netem:
#   bridge machine - tap near - wirefilter - vde_switch - tap far - bridge delay - link0
set -euo pipefail
state=/run/link-delay

ip link set link0 master machine
if [ -s $state/group ]; then kill -KILL -- "-$(cat $state/group)" 2>/dev/null || :; fi
for interface in near far delay; do
  if [ -e /sys/class/net/$interface ]; then ip link del $interface; fi
done
rm -rf $state
[ "$1" != 0 ] || exit 0

mkdir $state
ip -batch - <<COMMANDS
link add delay up type bridge mcast_snooping 0
tuntap add near mode tap
tuntap add far mode tap
link set near master machine txqueuelen 10000 up
link set far master delay txqueuelen 10000 up
COMMANDS
# Both programs exit when their standard input ends.
setsid --fork sh -s $state "$1" >$state/log 2>&1 <<'SCRIPT'
echo $$ >"$1/group"
sleep infinity | vde_switch --hub --tap far --sock "$1/hub" &
until [ -S "$1/hub/ctl" ]; do sleep 0.05; done
sleep infinity | wirefilter -v "$1/hub:tap://near" -d "$2"
SCRIPT
for _ in {1..200}; do
  if [ "$(bridge link show | grep -cE ' (near|far):.*LOWER_UP.*forwarding')" = 2 ]; then exec ip link set link0 master delay; fi
  sleep 0.05
done
echo "wirefilter did not start within 10 s: $(cat $state/log)" >&2
exit 1

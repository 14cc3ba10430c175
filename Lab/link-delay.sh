#!/bin/bash
# link-delay.sh MILLISECONDS - delays both directions of the link between two lab sites. 0 removes the delay.
#
# Runs in the switch namespace of the first site. It uses link-delay.c, because not every kernel has netem:
#   bridge machine - tap near - link-delay - tap far - bridge delay - link0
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
gcc -O2 -o $state/link-delay "$(dirname "$0")/link-delay.c"
ip -batch - <<COMMANDS
link add delay up type bridge mcast_snooping 0
tuntap add near mode tap
tuntap add far mode tap
link set near master machine txqueuelen 10000 up
link set far master delay txqueuelen 10000 up
COMMANDS
# shellcheck disable=SC2016 # The inner shell expands these variables.
setsid --fork sh -c 'echo $$ >"$0/group"; exec "$0/link-delay" "$1"' $state "$1" >$state/log 2>&1 </dev/null
for _ in {1..200}; do
  if [ "$(bridge link show | grep -cE ' (near|far):.*LOWER_UP.*forwarding')" = 2 ]; then exec ip link set link0 master delay; fi
  sleep 0.05
done
echo "link-delay did not start within 10 s: $(cat $state/log)" >&2
exit 1

#!/bin/bash
# demo.sh - a machine boots from the SAN, moves between two nodes while a client talks to it, leaves one that is drained, and comes back when
# the other loses power.
#
#   [KEEP=1] [STORAGE=ceph] [BIN=.build/debug] Lab/demo.sh    in the sources; the package apus-lab has it as /usr/share/apus/lab/demo.sh
#
# KEEP=1 leaves the lab up at the end. Prints a story for people; everything is measured in this run.
# On a very slow host, raise INTERVAL_MS (2), the time between two requests of the client, and MAX_BLACKOUT (300ms), the longest pause of
# the live migration. Lower MEMORY_MIB (512), the memory of the VM.
set -euo pipefail
lab=$(dirname "$(realpath "$0")")
[ "$lab" != /usr/share/apus/lab ] || BIN=${BIN:-/usr/bin}
bin=$(realpath "${BIN:-$lab/../.build/debug}") prefix=demo vm=web1 address=10.77.0.10
apus=$bin/apus peer=$bin/apus-lab-client
storage=${STORAGE:-iscsi}
case $storage in
  iscsi) backend="the SAN" parts="a two-node cluster, a SAN with three LUNs" ;;
  ceph) backend=Ceph parts="a three-node cluster, a Ceph cluster" ;;
  *) echo "STORAGE must be iscsi or ceph, not \"$storage\"." >&2; exit 64 ;;
esac
work=$(mktemp -d /tmp/apus-demo.XXXXXX)

say() { printf '\n\033[1m%s\033[0m\n' "$*"; }
finish() {
  status=$?
  rm -rf "$work"
  if [ "${KEEP:-}" = 1 ] && [ $status = 0 ]; then
    cat <<TEXT

The lab is still running. For example, try:
  export APUS_SOCKET=$APUS_SOCKET
  $apus vm list
  $apus vm migrate $vm --to n2 --plan
  $apus lab exec --prefix $prefix client -- ping -c 3 $address
Open the web console in a browser on this host:
  $("$apus" lab status --prefix $prefix | grep '^Console')
Remove the lab with:
  $apus lab down --prefix $prefix
TEXT
  else
    timeout 60 "$apus" lab down --prefix $prefix >/dev/null || echo "Failed to remove the lab. Run: $apus lab down --prefix $prefix" >&2
  fi
  exit $status
}
trap finish EXIT
trap 'exit 130' INT TERM

interval=${INTERVAL_MS:-2}

# value FILE KEY: a number out of flat JSON; "-" when it is absent.
value() { grep -o "\"$2\" *: *[-0-9.]*" "$1" | head -1 | sed 's/.*: *//' | grep . || echo -; }
round() { if [ "$1" = - ]; then echo -; else printf '%.0f' "$1"; fi; }

# await_answer: prints dots until the VM answers the client. Fails after five minutes.
await_answer() {
  local end=$((SECONDS + 300))
  until timeout 15 "$apus" lab exec --prefix $prefix client -- "$peer" echo $address --seconds 1 >"$work/answer.json" 2>/dev/null \
    && [ "$(value "$work/answer.json" answers)" -gt 0 ]; do
    [ $SECONDS -lt $end ] || return 1
    printf .; sleep 0.1
  done
}

say "1. Create a lab: $parts, four networks and a client"
timeout 400 "$apus" lab up --prefix $prefix --storage "$storage"
APUS_SOCKET=$("$apus" lab path --prefix $prefix n1); export APUS_SOCKET
if [ "$storage" = ceph ]; then
  echo "Ceph has no witness disk, so n3 provides the third vote. The demo pauses n3 to keep the VM on n1 and n2."
  "$apus" node pause n3
fi
"$apus" cluster status
"$apus" node list

say "2. Create a VM on the shared volume"
"$lab/guest/image.sh" "$work/guest.img" apus.journal=$((5 * interval))
cat >"$work/$vm.yaml" <<YAML
name: $vm
uuid: 6f1b6c6a-3a0e-4a55-9c1e-2f7d1c0e8a10
memory: ${MEMORY_MIB:-512} MiB
vcpus: 1
cpu: Nehalem
machine: pc-q35-7.2
firmware: bios
disks: [{ name: system, size: 64 MiB }]
networks: [{ name: lan, mac: "52:54:00:00:00:0a", bridge: br0 }]
YAML
"$apus" vm create "$work/$vm.yaml" --image "$work/guest.img"
"$apus" vm start $vm
printf 'Waiting for the VM to boot from %s ' "$backend"
await_answer || { echo; echo "The VM does not respond." >&2; exit 1; }
echo " the VM responds at $address."

# move NAME ARGUMENTS...: one migration, with a TCP and a UDP conversation from before to after.
move() {
  name=$1; shift
  "$apus" lab exec --prefix $prefix client -- "$peer" echo $address --interval-ms "$interval" >"$work/$name-tcp.json" & tcp=$!
  "$apus" lab exec --prefix $prefix client -- "$peer" udp $address --interval-ms "$interval" >"$work/$name-udp.json" & udp=$!
  sleep 1.5
  timeout 300 "$apus" vm migrate $vm "$@"
  # A late TCP retransmission belongs to the migration that caused it.
  sleep 3
  kill $tcp $udp
  wait $tcp $udp
  "$apus" migration list --json >"$work/$name.json"
}

say "3. Quick migration to n2: pause the VM, copy its active memory once, and resume it"
move quick --to n2 --quick

say "4. Estimate the duration and downtime of a live migration"
timeout 60 "$apus" vm migrate $vm --to n1 --plan

say "5. Live migration back to n1, with client traffic"
move live --to n1 --max-downtime "${MAX_BLACKOUT:-300ms}"

say "6. Drain n1 for maintenance"
timeout 600 "$apus" node pause n1 --drain
"$apus" node resume n1

say "7. Failover: n2 loses power while it runs the VM"
echo "A client connects to the VM and waits for a reply. It sends nothing, so it cannot notice the failure by itself."
"$apus" lab exec --prefix $prefix client -- "$peer" blocked $address --seconds 360 >"$work/blocked.json" & blocked=$!
# n2 copies its list of connections to the other nodes once a second.
sleep 3
"$apus" lab kill --prefix $prefix n2
cut=$(date +%s%N)
printf 'Waiting for the VM to fail over '
await_answer || { echo; echo "The VM did not fail over." >&2; "$apus" events >&2; exit 1; }
# The last second was spent talking.
away=$((($(date +%s%N) - cut) / 1000000 - 1000))
echo " the VM responds on n1 after $away ms."
wait $blocked
[ "$(value "$work/blocked.json" reset)" = 1 ] || { echo "The waiting client received no reset." >&2; "$apus" events >&2; exit 1; }
reset=$(round "$(value "$work/blocked.json" resetDelayMs)")
echo "The waiting client received a reset $reset ms after the guest's network had returned. Event log:"
"$apus" events | tail -5
"$apus" vm list

say "8. Verify the disk: read every record that the guest wrote from $backend"
"$apus" vm stop $vm
"$apus" vm show $vm --json >"$work/vm.json"
# The machine's disk begins at byteOffset of the LUN; the guest's journal 1 MiB into it, 16 MiB long (Lab/guest/image.sh).
start=$(value "$work/vm.json" byteOffset)
if [ "$storage" = ceph ]; then
  volume=$work/csv1.img
  configuration=$("$apus" lab status --prefix $prefix --json | sed -n 's/.*"cephConfiguration" *: *"\([^"]*\)".*/\1/p')
  timeout 300 "$apus" lab exec --prefix $prefix san -- rbd --conf "$configuration" --id apus export --no-progress apus/csv1 "$volume"
else
  volume=$("$apus" lab path --prefix $prefix --lun 2)
fi
"$peer" journal "$volume" --offset $((start + 1048576)) --bytes 16777216 >"$work/journal.json" \
  && broken=no || broken=yes
cat "$work/journal.json"

row() { printf '%-34s %12s %12s\n' "$@"; }
say "Results"
row "" quick live
row "total time" "$(round "$(value "$work/quick.json" totalMilliseconds)") ms" "$(round "$(value "$work/live.json" totalMilliseconds)") ms"
row "downtime (guest paused)" "$(round "$(value "$work/quick.json" blackoutMilliseconds)") ms" "$(round "$(value "$work/live.json" blackoutMilliseconds)") ms"
row "longest interruption, TCP client" "$(round "$(value "$work/quick-tcp.json" gapMaxMs)") ms" "$(round "$(value "$work/live-tcp.json" gapMaxMs)") ms"
row "longest interruption, UDP client" "$(round "$(value "$work/quick-udp.json" gapMaxMs)") ms" "$(round "$(value "$work/live-udp.json" gapMaxMs)") ms"
row "datagrams sent" "$(value "$work/quick-udp.json" sent)" "$(value "$work/live-udp.json" sent)"
row "datagrams lost" "$(value "$work/quick-udp.json" lost)" "$(value "$work/live-udp.json" lost)"
row "frames forwarded" "$(value "$work/quick.json" forwardedFrames)" "$(value "$work/live.json" forwardedFrames)"
row "memory sent" "$(($(value "$work/quick.json" transferredBytes) >> 20)) MiB" "$(($(value "$work/live.json" transferredBytes) >> 20)) MiB"
[ "$broken" = no ] || { echo "The disk journal is corrupt." >&2; exit 1; }
row "downtime after the power failure" "" "$away ms"
row "reset of a waiting client after" "" "$reset ms"
echo "disk journal: intact, one writer at a time"

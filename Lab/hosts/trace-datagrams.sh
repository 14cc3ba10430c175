#!/bin/bash
# trace-datagrams.sh DIRECTORY - for each datagram of `apus-lab-client udp` that was not answered exactly once, prints where the captures of kvm.sh saw it.
#
# A request passes machine0 and nN-machine0 of the switch, then machine0 and the VM's tap of the node. A datagram that appears on a tap
# as a request and never as a reply was dropped by the tap, QEMU or the guest. Each time is that of the capturing host.
set -euo pipefail
[ $# = 1 ] || { sed -n 2,5p "$0" >&2; exit 64; }
cd "$1"
awk '
  / IP / {
    time = $1; device = $2; direction = $3
    is_request = $5 ~ /^10\.77\.255\.254\./
    flow = is_request ? $7 : $5; sub(/:$/, "", flow)
    hex = ""; next
  }
  /^[ \t]+0x/ {
    for (i = 2; i <= NF; i++) hex = hex $i
    # The IPv4 packet has 52 bytes: headers (28), run (8), sequence number (8), time (8). Some versions of tcpdump print a link header before it.
    if (!match(hex, /45..0034/) || length(hex) < RSTART + 103) next
    key = flow " number 0x" substr(hex, RSTART + 80, 8)
    place = FILENAME; sub(/\.txt$/, "", place)
    if (!(key in trace)) order[++count] = key
    trace[key] = trace[key] sprintf("  %s %-6s %-15s %-3s %s\n", time, place, device, direction, is_request ? "request" : "reply")
    if (place == "switch" && device == "machine0" && !is_request) replies[key]++
  }
  END {
    for (i = 1; i <= count; i++) if (replies[order[i]] != 1) printf "%s: %d replies\n%s", order[i], replies[order[i]], trace[order[i]]
    printf "%d datagrams captured\n", count
  }' switch.txt n[0-9].txt

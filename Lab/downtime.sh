#!/bin/bash
# downtime.sh [CAUSE...] - how long a machine does not run when something of its host is away for 1, 10 and 100 s; prints a table.
#
#   AWAY="1 10" Lab/downtime.sh volume firmware     only some of it; BIN=.build/release takes other programs
#
# Causes: volume (of the machine's node), coordinator (its node is that, and loses the volume), san (no node has the volume), firmware (missing when
# QEMU dies), qemu (does not get to run), node (all of it stands still). Three nodes; a guest writes to its disk ten times a second, and what counts is
# from its last write before to the next one, or to when its QEMU started if it was booted anew. Exit code 1 when a machine was down for longer than
# its cause and 5 s, or when the history does not name the cause of what lasted.
set -euo pipefail
cd "$(dirname "$(realpath "$0")")/.."
bin=$(realpath "${BIN:-.build/debug}") prefix=${PREFIX:-down} apus=$bin/apus
work=$(mktemp -d /tmp/apus-downtime.XXXXXX); chmod 755 "$work"
trap 'kill $(jobs -p) 2>/dev/null || true; timeout 60 "$apus" lab down --prefix $prefix >/dev/null; rm -rf "$work"' EXIT
trap 'exit 130' INT TERM
declare -A title=(
  [volume]="volume, away from one node" [coordinator]="volume, away from the coordinator" [san]="volume, away from all nodes"
  [firmware]="firmware, when QEMU dies" [qemu]="QEMU stopped" [node]="node frozen")
# The event log must name each cause with one of these phrases.
no_access="cannot access|lost access to|cannot reach|Input/output"
declare -A named=(
  [volume]=$no_access [coordinator]=$no_access [san]=$no_access
  [firmware]="cannot be started" [qemu]="does not respond" [node]="is unreachable|does not respond")
[ $# -gt 0 ] || set -- volume coordinator san firmware qemu node
for cause; do [ -n "${title[$cause]:-}" ] || { echo "There is no cause \"$cause\": ${!title[*]}" >&2; exit 64; }; done

lab() { local verb=$1; shift; timeout 300 "$apus" lab "$verb" --prefix $prefix "$@"; }
timeout 200 "$apus" lab up --prefix $prefix --nodes 3 --apusd "$bin/apusd" >/dev/null
# The node that nothing happens to.
APUS_SOCKET=$("$apus" lab path --prefix $prefix n3); export APUS_SOCKET
# A ring of 8192 records, as Docs/testing.md describes them.
slots=8192 ring=$((8192 * 512))
Lab/guest/image.sh "$work/guest.img" apus.journal=100:/dev/vda:1048576:$ring
printf 'name: web\nmemory: 128 MiB\ndisks: [{ name: root, size: 64 MiB }]\n' >"$work/web.yaml"
timeout 60 "$apus" vm create "$work/web.yaml" --image "$work/guest.img" >/dev/null
timeout 60 "$apus" vm start web >/dev/null
volume=$(lab path --lun 2)
journal=$(($(timeout 10 "$apus" vm list --json | grep -o '"byteOffset" : [0-9]*' | grep -o '[0-9]*$') + 1048576))
groups=$(findmnt -n -o TARGET -t cgroup2 | head -1)/apus-lab/$prefix

# The number of a QEMU on a node.
qemu() { local pid; for pid in $(pgrep -f 'qemu-system.* -name web,'); do ! grep -qs "/$prefix/$1/" "/proc/$pid/cgroup" || echo "$pid"; done; }
# For how many microseconds the machine's QEMU has been there, on whichever node.
age() {
  local pid; pid=$(pgrep -n -f 'qemu-system.* -name web,')
  awk -v uptime="$(cut -d' ' -f1 /proc/uptime)" -v ticks="$(getconf CLK_TCK)" '{ sub(/.*\) /, ""); printf "%.0f", (uptime - $20 / ticks) * 1000000 }' "/proc/$pid/stat"
}
owner() { timeout 5 "$apus" vm list | awk '$1 == "web" && $2 == "running" { print $3 }'; }
now() { echo "${EPOCHREALTIME/./}"; }
# The number of the last record; 0 before there is one.
written() { { "$bin/apus-lab-client" journal "$volume" --offset $journal --bytes $ring || true; } | grep -o '"last" *: *[0-9]*' | grep -o '[0-9]*$'; }

# bring NODE - has the machine run there, in a whole cluster.
bring() {
  local _ node
  for _ in {1..60}; do
    for node in n1 n2; do timeout 20 "$apus" node resume $node >/dev/null 2>&1 || true; done
    [ "$(owner)" != "$1" ] || return 0
    timeout 60 "$apus" vm migrate web --to "$1" >/dev/null 2>&1 || timeout 60 "$apus" vm start web >/dev/null 2>&1 || sleep 1
  done
  echo "web does not come to $1" >&2; timeout 5 "$apus" vm list >&2; exit 1
}

# keep_away CAUSE NODE SECONDS - takes something away, and gives it back.
keep_away() {
  local pid
  case $1 in
    volume | coordinator) lab exec "$2" -- sh -c "ip link set storage0 down; sleep $3; ip link set storage0 up" ;;
    san) lab exec san -- sh -c "ip link set storage0 down; sleep $3; ip link set storage0 up" ;;
    firmware) lab exec "$2" -- sh -c "mount -t tmpfs none /usr/share/seabios; kill -9 $(qemu "$2"); sleep $3; umount /usr/share/seabios" ;;
    qemu) pid=$(qemu "$2"); kill -STOP "$pid"; sleep "$3"; kill -CONT "$pid" 2>/dev/null || true ;;
    node) echo 1 >"$groups/$2/cgroup.freeze"; sleep "$3"; echo 0 >"$groups/$2/cgroup.freeze" ;;
  esac
}

# follow SECONDS - reads the journal from $last on until the machine has written for ten seconds after $away has ended. Sets $down, in milliseconds, and $boots.
follow() {
  local boot at end=$(($(now) + ($1 + 90) * 1000000)) steady first second sequence clock time gap
  boot='' at=$(now) steady=$at down=0 boots=0
  while (($(now) < end)); do
    read -r first second sequence clock <<<"$(
      od -An -v -tx8 -w32 --endian=big -j $((journal + (last + 1) % slots * 512 + 16)) -N32 "$volume")"
    time=$(now)
    if ((16#$sequence == last + 1)); then
      gap=$((time - at))
      if [ -n "$boot" ] && [ "$boot" != "$first$second" ]; then
        boots=$((boots + 1)) gap=$((gap - $(age)))
        down=$((down + (gap > 0 ? gap : 0) / 1000))
      elif ((gap > 700000)); then down=$((down + gap / 1000)); fi
      last=$((last + 1)) boot=$first$second at=$time
    else
      sleep 0.02
    fi
    if kill -0 "$away" 2>/dev/null || ((time - at > 700000)); then steady=$time; fi
    ((time - steady < 10000000)) || return 0
  done
  down=$((down + (time - at) / 1000)) boots=-1
}

status=0 table=
for cause; do
  row="| ${title[$cause]} |"
  for seconds in ${AWAY:-1 10 100}; do
    node=n2; [ $cause != coordinator ] || node=n1
    bring $node
    # Booted, and at work.
    last=$(written); for _ in {1..120}; do [ "$(written)" = "$last" ] || break; sleep 1; done
    sleep 3
    last=$(written)
    told=$(timeout 10 "$apus" events --json | grep -o '"id" : [0-9]*' | grep -o '[0-9]*$' | sort -n | tail -1)
    keep_away $cause $node "$seconds" & away=$!
    follow "$seconds"
    wait $away || true
    place=$(owner)
    case $boots in
      -1) how="does not run" ;;
      0) how=$([ "$place" = $node ] && echo "goes on" || echo "goes on at another node") ;;
      *) how=$([ "$place" = $node ] && echo "started again" || echo "started at another node") ;;
    esac
    history=$(timeout 10 "$apus" events --json | tr -d '\n' | sed 's/}, *{/}\n{/g' | while read -r event || [ -n "$event" ]; do
      id=$(grep -o '"id" : [0-9]*' <<<"$event" | grep -o '[0-9]*$'); ((id > told)) || continue
      grep -oE '"(cause|sentence)" : "[^"]*"' <<<"$event" | sed 's/^[^:]*: //' | paste -sd' '
    done)
    verdict=
    ((down <= seconds * 1000 + 5000 && boots >= 0)) || { verdict+=" TOO LONG"; status=1; }
    # A moment that nobody would look into is not told.
    ((down < 5000)) || grep -qE "${named[$cause]}" <<<"$history" || { verdict+=" NOT NAMED"; status=1; }
    printf '%s, %s s: %d.%d s, %s%s\n%s\n' "${title[$cause]}" "$seconds" $((down / 1000)) $((down % 1000 / 100)) "$how" "$verdict" \
      "$(sed 's/^/    /' <<<"$history")" >&2
    row+=" $((down / 1000)).$((down % 1000 / 100)) s, $how |"
  done
  table+="$row"$'\n'
done
printf '| what is away |'; printf ' for %s s |' ${AWAY:-1 10 100}; printf '\n|---|'; printf '%.0s---|' ${AWAY:-1 10 100}; printf '\n%s' "$table"
exit $status

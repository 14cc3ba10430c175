#!/bin/bash
# paths.sh [PACKAGE.deb...] - tests the silent loss of a storage path on emulated hosts with multipath and default settings.
#
# A node loses its cluster link together with either path, and no guest may restart or pause. A power cut must still fail over.
# Without packages it takes those in build-packages. Takes about 15 minutes. Needs root.
# KEEP=1 keeps the hosts. STEPS="repair cuts" then repeats only those steps on them.
# shellcheck source=Lab/hosts/common.sh
. "$(dirname "$(realpath "$0")")/common.sh"

declare -A vm=([n1]=tick [n2]=tock)
status() { deadline=30 run "$1" "apus cluster status || :"; }
has_paths() { [ "$("$hosts" status | grep -c 'paths to the disks: 2 2 2')" = 2 ]; }
is_whole() { [ "$(status n1 | grep -cE '^ *[0-9]+ +n[12] +up +yes |^Votes +3 of 3')" = 3 ]; }
is_split() { { status n1; status n2; } | grep -E '^ *[0-9]+ +n[12] +isolated '; }
events() { deadline=30 run n1 "apus events"; }
# has_event AFTER PATTERN - whether an event with a higher ID matches.
has_event() { events | awk -v after="$1" '$1 + 0 > after' | grep -iE "$2"; }
last_event() { events | awk '$1 + 0 > 0 {id = $1} END {print id}'; }
heartbeat_log=/run/apus/heartbeat/apus-heartbeat.log
fallbacks() { run "$1" "grep -c 'writing through single paths' $heartbeat_log || :"; }
# Prints what changes when a guest is restarted, paused or suspended.
guest_history() {
  local host
  for host in "${nodes[@]}"; do
    run "$host" "cat /proc/sys/kernel/random/boot_id; pgrep qemu-system
      journalctl --no-pager -u apusd | cat - $heartbeat_log | grep -E 'paused for want of quorum|suspending all guests' || :"
  done
}
await_guests() {
  local host
  for host in "${nodes[@]}"; do eventually 60 "the guest counts on $host" goes_on "$host" "${vm[$host]}"; done
}

step_cluster() { APUS_HOSTS_LUN_MIB=128 form_cluster "$@"; }

step_guests() {
  step "starting a VM on each node"
  start_tick
  sed 's/^name: tick/name: tock/' "$share/tick.yaml" >"$share/tock.yaml"
  eventually 60 "tock is created" run n2 "apus vm create /srv/share/tock.yaml --image /srv/share/guest.img"
  eventually 120 "tock starts" run n2 "apus vm start tock"
  await_guests
}

step_repair() {
  local host path
  for host in "${nodes[@]}"; do for path in storage0 storage1; do "$hosts" mend "$host" $path; done; done
  "$hosts" join cluster0
  eventually 120 "all paths work" has_paths
  eventually 120 "both nodes and the witness vote" is_whole
}

step_event() {
  step "a lost path raises an event"
  local last; last=$(last_event)
  "$hosts" cut n2 storage1
  eventually 90 "the event about the lost path" has_event "$last" 'storage path on n2'
  has_event "$last" 'storage path'
  step_repair
}

# cut_switch HOST PATH - the host sees no change of any link state.
cut_switch() {
  step "$1 loses its cluster link and $2"
  local before after last
  before=$(guest_history) last=$(last_event)
  "$hosts" split cluster0
  "$hosts" cut "$1" "$2"
  # The fault outlasts the path failover and the timeout for an isolated node.
  sleep $((20 * slowdown))
  eventually 60 "a node is isolated" is_split
  await_guests
  step_repair
  after=$(guest_history)
  [ "$after" = "$before" ] || die "a guest was interrupted: $(diff <(echo "$before") <(echo "$after"))"
  ! has_event "$last" 'was fenced' || die "a node was fenced"
}

# Multipath stays on the remaining path, so at least the second cut of each node hits the active one.
step_cuts() {
  local host path before
  for host in n2 n1; do
    before=$(fallbacks $host)
    for path in storage0 storage1; do cut_switch $host $path; done
    [ "$(fallbacks $host)" -gt "$before" ] || die "no cut has hit the active path of $host"
    written_once $host
  done
}

step_power() {
  step "n2 loses power"
  local before; before=$(ticks n2 tock)
  "$hosts" power-off n2
  nodes=(n1)
  eventually 120 "tock fails over" runs_on n1 tock
  eventually 90 "tock counts on n1" goes_on n1 tock
  [ "$(ticks n1 tock)" -ge "$before" ] || die "tock has lost writes"
}

for name in ${STEPS:-cluster guests event cuts power}; do "step_$name" "$@"; done
step "done"

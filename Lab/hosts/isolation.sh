#!/bin/bash
# isolation.sh [--nvme] [PACKAGE.deb...] - tests isolation on emulated hosts with multipath and watchdogs.
#
# The cluster switch fails for two minutes: no host may reset, and the guest must not pause. Then an isolated node is fenced on request.
# Without packages it takes those in build-packages. Takes about 12 minutes. KEEP=1 keeps the hosts. Needs root.
# shellcheck source=Lab/hosts/common.sh
. "$(dirname "$(realpath "$0")")/common.sh"

boot_ids() { for host in "${nodes[@]}"; do run "$host" "cat /proc/sys/kernel/random/boot_id"; done; }
are_watchdogs_armed() { [ "$(run n1 "apus cluster fencing --json" | grep -c '"watchdogSeconds"')" = 2 ]; }
# interruptions HOST SINCE - prints the log lines about guests that were paused or suspended.
interruptions() {
  run "$1" "journalctl --no-pager -u apusd --since @$2; cat /run/apus/heartbeat/apus-heartbeat.log" \
    | grep -E 'paused for want of quorum|suspending all guests' || :
}

form_cluster "$@"
step "arming the watchdogs"
for host in "${nodes[@]}"; do
  run "$host" "printf 'watchdog:\n  device: /dev/watchdog\n  seconds: 30\n' >>/etc/apus/node.yaml && systemctl restart apusd"
  eventually 120 "$host rejoins" run "$host" "apus cluster status"
done
eventually 120 "the watchdogs are armed" are_watchdogs_armed

step "starting a VM on the node that does not hold the witness"
start_tick
survivor=n1 victim=n2
if has_state n1 n2 up | grep -q 'holds the witness'; then survivor=n2 victim=n1; fi
if [ "$victim" = n2 ]; then eventually 120 "the VM migrates" run n1 "apus vm migrate tick --to n2"; fi
eventually 60 "the guest counts on $victim" goes_on "$victim"
boots=$(boot_ids) qemu=$(run "$victim" "pgrep qemu-system") began=$(run "$victim" "date +%s")

step "the cluster switch fails for two minutes"
end=$((SECONDS + 120 * slowdown))
"$hosts" split cluster0
eventually 60 "$survivor reports $victim as isolated" has_state "$survivor" "$victim" isolated
while [ $SECONDS -lt $end ]; do goes_on "$victim" || die "the guest has stopped"; done
"$hosts" join cluster0
eventually 120 "$victim rejoins" has_state "$survivor" "$victim" up
[ "$(boot_ids)" = "$boots" ] || die "a host was reset"
[ "$(run "$victim" "pgrep qemu-system")" = "$qemu" ] || die "the VM was restarted"
found=$(interruptions "$victim" "$began")
[ -z "$found" ] || die "the guest was interrupted: $found"

step "an isolated node is fenced on request"
"$hosts" split cluster0
eventually 60 "$survivor reports $victim as isolated" has_state "$survivor" "$victim" isolated
run "$survivor" "apus node fence $victim --yes" || die "$victim was not fenced"
eventually 120 "the guest counts on $survivor" goes_on "$survivor"
! goes_on "$victim" 2>/dev/null || die "the old guest is still running"
written_once "$survivor"
step "done"

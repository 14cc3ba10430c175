# shellcheck shell=bash
# kvm-common.sh - what kvm.sh and bench.sh share: the client, VMs with the Linux guest of Lab/guest, and packet captures. Sourced, not run.
# shellcheck source=Lab/hosts/common.sh
. "$(dirname "$(realpath "$0")")/common.sh"
client=$share/apus-lab-client
# Process IDs of the running UDP probes, and of the captures and backup servers on this machine.
probes=() servers=()

# on HOST SECONDS COMMAND - runs a command on a host, with a timeout.
on() { timeout $(($2 * slowdown)) "$hosts" run "$1" "$3" </dev/null; }
# at_client COMMAND... - runs a command on this machine, at the hosts' switches.
at_client() { ip netns exec apus-hosts "$@"; }
# field NAME - prints the first value of a field in the JSON on standard input.
field() { sed -nE "/\"$1\" ?:/ { s/^.*\"$1\" ?: ?\"?([^\",}]*).*/\1/p; q; }"; }
other() { if [ "$1" = n1 ]; then echo n2; else echo n1; fi; }
# vm_field VM NAME [HOST] - a field of `apus vm show`, as HOST or n1 reports it.
vm_field() {
  local json
  json=$(on "${3:-n1}" 120 "apus vm show $1 --json") || return 1
  field "$2" <<<"$json"
}
owner() { vm_field "$1" owner || die "cannot find the owner of $1"; }
boot_id() { on "$1" 20 "cat /proc/sys/kernel/random/boot_id"; }
# qemu_of HOST - prints the process ID of the QEMU of the VM tick, and fails if it has none on that host.
qemu_of() { on "$1" 20 "pgrep -f '^[^ ]*qemu-system.*tick'"; }
serial_log() { echo "/run/apus/machines/$1/serial.log"; }
# serial_has HOST VM PATTERN - prints the parts of the serial log that match.
serial_has() { on "$1" 60 "cat $(serial_log "$2")" | grep -aoE "$3"; }
# in_guest HOST VM COMMAND - runs a command on the serial console, and prints its output as one line.
in_guest() {
  local mark=R$RANDOM$RANDOM line
  # The quotes keep the echo of the input from matching. The space keeps a subshell from being parsed as arithmetic.
  line=$(printf '\n%s\n' "echo $mark'<'\$( $3)'>'" | base64 -w 0)
  on "$1" 120 "(echo $line | base64 -d; sleep 10) | socat - UNIX-CONNECT:/run/apus/machines/$2/serial.sock >/dev/null" \
    || die "cannot open the serial console of $2"
  eventually 180 "$2 runs \`$3\`" serial_has "$1" "$2" "$mark<.*>"
  serial_has "$1" "$2" "$mark<.*>" | sed -E 's/^[^<]*<(.*)>$/\1/'
}

# The guest derives its IP address from its MAC address. NUMBER is 1 to 9.
mac_of() { echo "52:54:00:77:01:0$1"; }
address_of() { echo "10.77.1.$1"; }
# connect_client NUMBER - gives the client a route to a guest. The ARP entry is permanent, because the client drops datagrams when an entry expires
# during a long blackout.
connect_client() {
  ip -n apus-hosts address replace 10.77.255.254/16 dev machine0
  ip -n apus-hosts neighbour replace "$(address_of "$1")" lladdr "$(mac_of "$1")" dev machine0
}
# answers NUMBER [PORT] - whether the guest echoes datagrams.
answers() {
  [ "$(at_client "$client" udp "$(address_of "$1")" --port "${2:-7}" --interval-ms 500 --seconds 1 --linger-ms $((2000 * slowdown)) | field answered)" -gt 0 ]
}

# remove_vm VM - deletes a VM that an earlier run has left.
remove_vm() {
  on n1 300 "if apus vm show $1 >/dev/null 2>&1; then apus vm stop $1 --force; apus vm delete $1 --yes --purge; fi" || die "cannot delete $1"
}
# start_vm VM NUMBER - starts a VM and waits until its guest answers.
start_vm() {
  connect_client "$2"
  on n1 300 "apus vm start $1" || die "$1 does not start"
  eventually 400 "$1 answers the client" answers "$2"
  echo "$1 answers, after $SECONDS s"
}
# expect_kvm HOST PID QUEUES - checks that a QEMU has a KVM vCPU, and one vhost-net device for each queue.
expect_kvm() {
  local files count
  files=$(on "$1" 60 "ls -l /proc/$2/fd") || die "there is no QEMU with process ID $2 on $1"
  [[ $files == */dev/kvm* && $files == *kvm-vcpu* ]] || die "QEMU on $1 does not use KVM: $files"
  count=$(grep -c /dev/vhost-net <<<"$files" || :)
  [ "$count" = "$3" ] || die "QEMU on $1 has /dev/vhost-net open $count times, not $3"
  echo "QEMU $2 on $1 uses KVM, and vhost-net for $3 queue(s)"
}

# start_probes DIRECTORY NUMBER PORT... - sends 20 datagrams per second to a guest, shared among the ports. The results go into DIRECTORY.
start_probes() {
  local directory=$1 number=$2 port; shift 2
  rm -rf "$directory"; mkdir -p "$directory"
  for port in "$@"; do
    ip netns exec apus-hosts "$client" udp "$(address_of "$number")" --port "$port" --interval-ms $((50 * $# * slowdown)) \
      --seconds $((1200 * slowdown)) --linger-ms $((120000 * slowdown)) >"$directory/probe-$port.json" & probes+=($!)
  done
}
# stop_probes - ends the probes. They wait for late answers and then write their results.
stop_probes() {
  [ ${#probes[@]} != 0 ] || return 0
  kill "${probes[@]}" 2>/dev/null || :
  wait "${probes[@]}" || :
  probes=()
}

# start_captures DIRECTORY - records UDP at the client and on the switch ports, and on both nodes at the uplink and the taps. `-i any` also sees the
# tap that a migration creates later.
start_captures() {
  local host dump="tcpdump -i any -l -nn -tt -x udp and net 10.77.0.0/16"
  rm -rf "$1"; mkdir -p "$1"
  # shellcheck disable=SC2086
  ip netns exec apus-hosts timeout $((1500 * slowdown)) $dump >"$1/switch.txt" 2>"$1/switch.log" & servers+=($!)
  for host in "${nodes[@]}"; do
    on "$host" 60 "systemctl stop apus-capture 2>/dev/null; rm -f /run/capture.*
      systemd-run --quiet --collect --unit apus-capture -p RuntimeMaxSec=1500 -p StandardOutput=file:/run/capture.txt \
        -p StandardError=file:/run/capture.log $dump" || die "cannot start tcpdump on $host"
  done
  for host in "${nodes[@]}"; do eventually 60 "tcpdump on $host" on "$host" 30 "grep 'listening on' /run/capture.log"; done
  eventually 30 "tcpdump on this machine (\`make setup\` installs it)" grep 'listening on' "$1/switch.log"
}
# stop_captures DIRECTORY - ends the captures, and collects them and the nodes' logs.
stop_captures() {
  local host
  for host in "${nodes[@]}"; do
    on "$host" 120 "systemctl stop apus-capture; cat /run/capture.txt" >"$1/$host.txt" || echo "cannot fetch the capture of $host" >&2
    on "$host" 120 "cat /run/capture.log; journalctl --no-pager -o short-unix -u apusd -n 200" >"$1/$host.log" || echo "cannot fetch the log of $host" >&2
  done
  stop_servers
}
stop_servers() {
  [ ${#servers[@]} != 0 ] || return 0
  kill "${servers[@]}" 2>/dev/null || :
  wait "${servers[@]}" || :
  servers=()
}

# clean_up - ends the background processes, and removes the hosts unless KEEP is set.
clean_up() {
  stop_servers
  stop_probes
  [ -n "${KEEP:-}" ] || "$hosts" down
}

save_logs() {
  local host directory
  directory=/var/tmp/apus-test-logs/hosts-$(basename "$0" .sh)-$EPOCHSECONDS
  mkdir -p "$directory"
  for host in "${nodes[@]}" san; do
    on "$host" 20 "journalctl --no-pager -o short-precise; tail -n 200 /run/apus/*/*.log /run/apus/machines/*/*.log; grep nfs /proc/mounts
      ps -eo pid,stat,wchan:30,args; timeout 10 apus events; cat /sys/kernel/debug/sunrpc/rpc_clnt/*/tasks" >"$directory/$host.log" 2>&1 &
  done
  wait
  echo "The logs of the hosts are in $directory" >&2
}
clean_up_on_exit() { trap '[ $? = 0 ] || save_logs; clean_up' EXIT; }

# run_steps [STEP...] [PACKAGE.deb...] - sets `packages`, and calls step_STEP for the named steps, or for `all_steps`. Named steps keep the hosts.
# shellcheck disable=SC2154
run_steps() {
  local word steps=()
  packages=()
  for word in "$@"; do
    if [[ $word == *.deb ]]; then packages+=("$word")
    elif [[ " ${all_steps[*]} " == *" $word "* ]]; then steps+=("$word")
    else sed -n '2,/^# shellcheck/ { /^# shellcheck/!p }' "$0" >&2; exit 64; fi
  done
  [ ${#packages[@]} != 0 ] || packages=("$here/../../build-packages/${DEBIAN:+$DEBIAN/}"*.deb)
  if [ ${#steps[@]} = 0 ]; then steps=("${all_steps[@]}"); else KEEP=1; fi
  clean_up_on_exit
  for word in "${steps[@]}"; do
    step "$word"
    "step_$word"
  done
  step "done"
}

#!/bin/bash
# release.sh [PACKAGE.deb...] - three hosts with Debian 12 get Debian 13 by one command, while one guest writes to its disk and another one answers
# datagrams. n3 loses its power at the worst moment of its upgrade.
#
# Takes packages as test.sh does, and two to three hours. Leaves the hosts with KEEP=1. Needs root.
. "$(dirname "$(realpath "$0")")/common.sh"
nodes=(n1 n2 n3)
client=$("${SWIFT:-swift}" build --package-path "$here/../.." --show-bin-path)/apus-lab-client
[ -x "$client" ] || die "there is no $client; run \`make build\`"
guest_address=10.90.3.105
ask() { exec ip netns exec apus-hosts "$client" udp $guest_address --interval-ms 100 "$@"; }
answers() { (ask --seconds 2) | grep -E '"answered" ?: ?[1-9]'; }

form_cluster "$@"
step "starting machines"
start_tick
guest 5 n2 "bridge: br0"
ip -n apus-hosts neighbour replace $guest_address lladdr 52:54:00:00:00:05 dev machine0
eventually 120 "g5 answers" answers
"$hosts" offer trixie

step "the next release"
ask >"$share/datagrams" & asker=$!
# n1 is the last, and its restart ends the display.
run n1 "apus cluster update --release trixie" &
# The worst moment: systemd is still the old one, and its library is gone. bash waits without starting a program.
library=/usr/lib/x86_64-linux-gnu/systemd/libsystemd-shared-252.so
timeout 5400 "$hosts" run n3 "exec 3<> <(:); while [ -e $library ]; do read -t 0.2 -u 3; done; pkill -STOP -x dpkg; sync -f /usr" </dev/null \
  || die "n3 does not get new packages"
step "n3 loses its power"
"$hosts" power-off n3
"$hosts" power-on n3 || echo "Its ssh may be half installed; the upgrade goes on without."
wait $! || :
has_ended() { sleep 10; run n2 "apus events" | grep -E 'All hosts are up to date|The rolling update stopped|The update of the hosts has ended'; }
eventually 5400 "the update ends" has_ended
run n2 "apus events" | grep 'All hosts are up to date' || die "$(run n2 'apus events' | tail -n 5)"

step "all is as before"
for host in "${nodes[@]}"; do
  run "$host" '. /etc/os-release; echo "$(hostname): $PRETTY_NAME, Linux $(uname -r)"
    [ $VERSION_ID = 13 ] && uname -r | grep -q ^6.12 && [ -z "$(dpkg --audit)" ] && systemctl is-system-running --quiet' \
    || die "$host is not a whole Debian 13"
done
eventually 300 "tick is back on n1" runs_on n1
eventually 300 "g5 is back on n2" runs_on n2 g5
eventually 60 "the guest counts on n1" goes_on n1
journal=$(written_once n1); echo "$journal"
[[ $journal == *" of 1 boots"* ]] || die "the guest was started anew"
kill $asker; wait $asker
cat "$share/datagrams"
grep -qE '"lost" ?: ?0\b' "$share/datagrams" || die "datagrams were lost"
step "done"

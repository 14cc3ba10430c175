#!/bin/bash
# previous-release.sh DIRECTORY - updates two paired sites, node by node, from the programs of the previous release in DIRECTORY.
#
# Each mix of releases must migrate and replicate, and the guest must keep its TCP connection throughout. The new programs are those in
# $APUS_PROGRAMS, or in .build/debug. Takes about two minutes; needs root.
set -euo pipefail
die() { echo "Lab/previous-release.sh: $*" >&2; exit 1; }
[ $# = 1 ] || die "name the directory with the programs of the previous release"
lab=$(dirname "$(realpath "$0")") prefix=prev address=10.77.0.10
old=$(realpath "$1") new=$(realpath "${APUS_PROGRAMS:-$lab/../.build/debug}")
unset APUS_PROGRAMS
work=$(mktemp -d /tmp/apus-previous.XXXXXX)
chmod 755 "$work"
finish() {
  local site
  for site in $prefix-dr $prefix; do timeout 60 "$old/apus" lab down --prefix "$site" >/dev/null; done
  rm -rf "$work"
}
trap finish EXIT

# on PROGRAMS LAB/NODE ARGUMENT... - runs the apus of one release against a node.
on() { APUS_SOCKET=/run/apus-lab/$2/run/apusd.sock timeout 240 "$1/apus" "${@:3}"; }
# await DESCRIPTION COMMAND... - repeats the command until it succeeds, for at most two minutes.
await() {
  local end=$((SECONDS + 120))
  until "${@:2}" >"$work/attempt" 2>&1; do
    [ $SECONDS -lt $end ] || die "timed out waiting for $1: $(cat "$work/attempt")"
    sleep 0.5
  done
}
client() { "$new/apus" lab exec --prefix $prefix client -- "$new/apus-lab-client" "$@"; }
answers() { client echo $address --seconds 1 | jq -e '.answers > 0'; }
has_level() { on "$new" "$1" cluster status --json | jq -e ".configurationLevel == $2"; }
is_updated() { [ -e "/run/apus-lab/$1/run/updated" ] && on "$new" "$1" node list --json | jq -e 'all(.state == "up")' && on "$new" "$1" vm list; }
# update LAB/NODE - restarts the node service with the new programs, as the package does.
update() {
  echo "== Update $1"
  touch "/run/apus-lab/$1/etc/update"
  "$new/apus" lab kill --prefix "${1%/*}" "${1#*/}" --program apusd --signal TERM
  await "the update of $1" is_updated "$1"
}
# replicate - runs a cycle in each direction. A node that has just restarted must connect to the other site first.
replicate() {
  await "a cycle to dr" on "$new" $prefix/n1 replica sync web
  await "a cycle to hq" on "$new" $prefix-dr/n1 replica sync files
}

cat >"$work/apusd" <<SCRIPT
#!/bin/sh
[ -e /etc/apus/update ] || exec "$old/apusd" "\$@"
touch /run/apus/updated
exec "$new/apusd" "\$@"
SCRIPT
chmod 755 "$work/apusd"

echo "== Create two sites with $("$old/apus" --version)"
timeout 400 "$old/apus" lab up --prefix $prefix --sites 2 --nodes 2 --apusd "$work/apusd" >/dev/null
level=$(on "$old" $prefix/n1 cluster status --json | jq -e .configurationLevel)
token=$(on "$old" $prefix-dr/n1 site token --quota 1G --network br0=br0 --volume csv1=csv1 --json | jq -er .token)
on "$old" $prefix/n1 site add dr --address 10.71.1.1 --token "$token"
"$lab/guest/image.sh" "$work/guest.img" apus.journal=10
cat >"$work/web.yaml" <<YAML
name: web
memory: 256 MiB
firmware: bios
disks: [{ name: system, size: 64 MiB }]
networks: [{ name: lan, mac: "52:54:00:00:00:0a", bridge: br0 }]
YAML
printf 'name: files\nmemory: 64 MiB\ndisks: [{ name: data, size: 8 MiB }]\n' >"$work/files.yaml"
on "$old" $prefix/n1 vm create "$work/web.yaml" --image "$work/guest.img"
on "$old" $prefix-dr/n1 vm create "$work/files.yaml"
on "$old" $prefix/n1 vm start web --on n1
on "$old" $prefix/n1 replica add web --to dr --every 1h
on "$old" $prefix-dr/n1 replica add files --to hq --every 1h
await "the guest" answers
replicate
"$new/apus" lab exec --prefix $prefix client -- "$new/apus-lab-client" echo $address --interval-ms 20 >"$work/connection.json" &
connection=$!

update $prefix-dr/n1
update $prefix-dr/n2
await "the new level at dr" has_level $prefix-dr/n1 $((level + 1))
replicate

update $prefix/n2
echo "== Migrate between the releases, each time with the apus of the destination"
on "$new" $prefix/n1 vm migrate web --to n2
replicate
on "$old" $prefix/n2 vm migrate web --to n1
has_level $prefix/n2 "$level" >/dev/null || die "the level rose although n1 runs the previous release"

update $prefix/n1
await "the new level at hq" has_level $prefix/n1 $((level + 1))
echo "== Migrate the QEMU process that the previous release has started"
on "$new" $prefix/n1 vm migrate web --to n2
replicate

kill $connection
wait $connection
jq -e '.answers > 0 and .errors == 0' "$work/connection.json" >/dev/null || die "the guest lost its connection: $(cat "$work/connection.json")"
echo "== All steps passed after $SECONDS s"

#!/bin/bash
# cluster.sh DIRECTORY COMMAND - operates the Ceph cluster of a lab. The lab runs it inside its members. Host N has monitor N and OSD N.
#
#   configure ADDRESS...   write the configuration and the keys for hosts 0, 1, ... with these addresses
#   create N               format and start the daemons of this host; run it on all hosts at once
#   start N                start them again after a power cut
#   start-manager          start a manager
#   hold-maps              keep new OSD maps from the OSD of this host, until release-maps
#   admin ARGUMENT...      run admin.py
#   run PROGRAM...         run a Ceph program as client.admin
#
# If DIRECTORY/usr exists, all programs come from there. It links to /usr of another Debian release.
set -euo pipefail
directory=$1
if [ -e "$directory/usr" ] && [ ! "$directory/usr" -ef /usr ]; then
  # shellcheck disable=SC2016
  exec unshare --mount sh -ec 'mount --bind "$1/usr" /usr; exec "$0" "$@"' "$0" "$@"
fi
export CEPH_CONF=$directory/admin.conf
admin=(/usr/bin/python3 "$(dirname "$0")/admin.py")
# The firewall recognizes the connections of an OSD by this group ID.
osd_group=64045

configure() {
  local fsid monitors=() members=() number=0 address
  fsid=$(cat /proc/sys/kernel/random/uuid)
  touch "$CEPH_CONF"
  key() { ceph-authtool "$directory/keyring" --gen-key --name "$@"; }
  key client.apus --create-keyring --cap mon 'profile rbd' --cap osd 'profile rbd pool=apus' --cap mgr 'profile rbd pool=apus'
  cp "$directory/keyring" "$directory/ceph.client.apus.keyring"
  key client.admin --cap mon 'allow *' --cap osd 'allow *' --cap mgr 'allow *'
  key mon. --cap mon 'allow *'
  key mgr.lab --cap mon 'profile mgr' --cap osd 'allow *'
  for address; do
    key "osd.$number" --cap mon 'profile osd' --cap mgr 'profile osd' --cap osd 'allow *'
    monitors+=("[v2:$address:3300]")
    members+=(--addv "m$number" "[v2:$address:3300]")
    printf '[osd.%s]\npublic_addr = %s\ncluster_addr = %s\n' $number "$address" "$address" >>"$CEPH_CONF"
    number=$((number + 1))
  done
  cat >"$directory/ceph.conf" <<END
[global]
fsid = $fsid
mon_host = ${monitors[*]}
[client.apus]
keyring = $directory/ceph.client.apus.keyring
END
  cat >>"$CEPH_CONF" <<END
[global]
fsid = $fsid
mon_host = ${monitors[*]}
ms_bind_msgr1 = false
keyring = $directory/keyring
run_dir = /run
crash_dir = $directory
log_file = $directory/\$name.log
mon_cluster_log_to_file = false
mon_data = $directory/\$name
osd_data = $directory/\$name
mgr_data = $directory
mgr_initial_modules = iostat
# A cluster that never had a manager is healthy without one.
mon_mgr_mkfs_grace = 31536000
auth_allow_insecure_global_id_reclaim = false
mon_data_avail_crit = 1
mon_data_avail_warn = 1
mon_allow_pool_size_one = true
mon_warn_on_pool_no_redundancy = false
# These must apply before a program has received the settings of admin.py from a monitor.
paxos_propose_interval = 0.1
mon_client_ping_interval = 1
mon_client_hunt_interval = 1
bluestore_block_size = 128G
osd_memory_target = 1G
osd_op_num_shards = 2
osd_pool_default_size = $(($# < 3 ? $# : 3))
osd_pool_default_pg_autoscale_mode = off
# The mClock scheduler runs a benchmark when an OSD starts.
osd_op_queue = wpq
# Tests fail hosts far more often than Ceph expects.
osd_max_markdown_count = 1000
END
  # A placement group without replicas stays "laggy" forever once its read lease has expired. The lease must outlast each stall.
  [ $# != 1 ] || echo "osd_pool_default_read_lease_ratio = 150" >>"$CEPH_CONF"
  monmaptool --create --fsid "$fsid" "${members[@]}" "$directory/monmap"
}

# supervise PROGRAM... - runs a daemon in the background and restarts it when it exits, as systemd does.
supervise() {
  # The OSD of Debian 13 finds its object classes by a path that is relative to the root directory.
  # shellcheck disable=SC2016
  setsid --fork env --chdir / sh -c 'while :; do "$@"; sleep 0.5; done' sh "$@" </dev/null >>"$directory/daemons.log" 2>&1
}
start_monitor() { supervise ceph-mon -f -i "m$1"; }
start_osd() { supervise setpriv --regid $osd_group --clear-groups ceph-osd -f -i "$1" --crush-location "root=default host=$HOSTNAME"; }

create() {
  local uuid format
  uuid=$(cat /proc/sys/kernel/random/uuid)
  mkdir "$directory/osd.$1"
  ceph-osd --mkfs --no-mon-config -i "$1" --osd-uuid "$uuid" & format=$!
  ceph-mon --mkfs -i "m$1" --monmap "$directory/monmap"
  start_monitor "$1"
  "${admin[@]}" add-osd "$1" "$uuid"
  [ "$1" != 0 ] || "${admin[@]}" initialize
  wait $format
  start_osd "$1"
}

# Stalls the connection from the OSD to its monitor, and prevents a new one.
hold_maps() {
  local port
  nft -f - <<END
table ip hold {
  chain input { type filter hook input priority 0; }
  chain output { type filter hook output priority 0; meta skgid $osd_group tcp dport 3300 drop; }
}
END
  for port in $(ss -Htnp dport = :3300 | sed -n '/"ceph-osd"/s/^[^:]*:\([0-9]*\).*/\1/p'); do
    nft add rule ip hold input tcp sport 3300 tcp dport "$port" drop
  done
}

case $2 in
  configure | create) "${@:2}" ;;
  start) start_monitor "$3"; start_osd "$3" ;;
  start-manager) supervise ceph-mgr -f -i lab ;;
  hold-maps) hold_maps ;;
  release-maps) nft 'add table ip hold; delete table ip hold' ;;
  admin) exec "${admin[@]}" "${@:3}" ;;
  run) exec "${@:3}" ;;
  *) echo "cluster.sh: unknown command \"$2\"" >&2; exit 64 ;;
esac

#!/bin/bash
# hosts.sh COMMAND... - real Debian hosts as emulated machines: the nodes n1 to n3, and san, whose disks they share.
#
#   up [--nvme|--kvm|--iommu] [HOST...]   starts n1, n2 and san, or these; takes two or three minutes. The disks come by iSCSI, or by NVMe over TCP.
#                                  With --kvm the nodes have an AMD CPU with SVM, and so a working /dev/kvm
#                                  With --iommu the nodes have an IOMMU and devices for passthrough
#   down                           ends them and removes everything
#   save DIRECTORY                 copies the disks of the running hosts, as a power failure would leave them
#   status                         which run, and how many paths to the SAN each node has
#   run HOST COMMAND...            as root; `run HOST` alone opens a shell. The variable deadline sets a timeout in seconds
#   copy FROM... TO                as scp: n1:/etc/hosts is a file on n1
#   install PACKAGE.deb... [-- HOST...]   on all nodes that run, or these, with everything they depend on
#   offer RELEASE                  gives the nodes that run a source of packages, which has what they need to get that next release
#   cut HOST NETWORK               pulls a plug: cluster0, storage0, storage1 or machine0
#   mend HOST NETWORK              puts it back
#   split NETWORK                  the switch passes nothing between the nodes; their links stay up, and `run` still reaches them
#   join NETWORK                   ends that
#   hold DISK                      the SAN's witness, data1 or data2 answers one more write, and takes its time with all that follow
#   let-go DISK                    has it carry them out
#   grow DISK GIB                  enlarges a LUN of the SAN to that size; the nodes do not rescan it
#   usb HOST in|out                plugs in or removes the USB disk of a node with an IOMMU
#   power-off HOST                 at once, as a power cut; its disk stays
#   power-on HOST                  and waits until it is up
#   emulate HOST OPTION...         runs a node in the foreground with one adapter on cluster0, and with the disks of these QEMU options
#
# Needs root and what `make setup` installs. DEBIAN=trixie starts hosts with Debian 13. APUS_HOSTS_MEMORY is the memory of a node in MiB, 1536 unless told otherwise.
# APUS_HOSTS_CPUS is the number of CPUs of a node (default: 1). APUS_HOSTS_LUN_MIB is the size of data1 and data2 (default: 4096).
# APUS_HOSTS_SLOWDOWN makes the clocks of the hosts run that many times slower (default: 1), so that default timeouts suit emulated CPUs.
# With APUS_HOSTS_DISKS=DIRECTORY, new hosts start from the disks that `save` has written there.
set -euo pipefail
here=$(dirname "$(realpath "$0")")
. "$here/archive.sh"
state=/var/tmp/apus-hosts
space=apus-hosts                  # the network namespace with all switches, and everything that runs
nodes=(n1 n2 n3)
hosts=("${nodes[@]}" san)
networks=(cluster0 storage0 storage1 machine0)
disks=(witness data1 data2)       # of the SAN
target=iqn.2025-01.io.apus.lab:hosts.san
slowdown=$(cat "$state/slowdown" 2>/dev/null || echo "${APUS_HOSTS_SLOWDOWN:-1}")
# TCG emulates AMD's SVM with nested paging. It lacks vme and the mitigation flags, which guests expect; x-force-features reports them anyway.
svm_cpu=EPYC,+svm,+npt,+vme,+ibpb,+amd-ssbd,+amd-stibp,+virt-ssbd
svm_cpu+=,-rdseed,-sha-ni,-fxsr-opt,-misalignsse,-3dnowprefetch,-osvw,-topoext,-nrip-save,-xsavec,x-force-features=on

die() { echo "Lab/hosts/hosts.sh: $*" >&2; exit 1; }
usage() { sed -n 2,29p "$0" >&2; exit 64; }
inside() { ip netns exec $space "$@"; }
[[ $slowdown =~ ^[1-9]$ ]] || die "APUS_HOSTS_SLOWDOWN must be a number from 1 to 9, not \"$slowdown\""

# number HOST - its place in the addresses.
number() {
  case ${1:-} in n[123]) echo "${1#n}" ;; san) echo 9 ;; *) die "\"${1:-}\" is no host; there are ${hosts[*]}" ;; esac
}
is_up() { [ -e "$state" ] && [ -e /run/netns/$space ]; }
need_up() { is_up || die "there are no hosts; start them with \`$0 up\`"; }
# pid HOST - the process that is this host, if it runs. The number alone may be another program's by now.
pid() {
  local pid
  pid=$(cat "$state/$1.pid" 2>/dev/null) && grep -qsF "$state/$1.disk" "/proc/$pid/cmdline" && echo "$pid"
}
running_nodes() { local node; for node in "${nodes[@]}"; do ! pid "$node" >/dev/null || echo "$node"; done; }
# eventually SECONDS COMMAND... - until the command succeeds.
eventually() {
  local end=$((SECONDS + $1 * slowdown)); shift
  until "$@"; do [ $SECONDS -lt $end ] || return 1; sleep 0.5; done
}
remote() { timeout $((${deadline:-120} * slowdown)) ip netns exec $space ssh -F "$state/ssh" "$@" </dev/null; }

make_networks() {
  local network host
  ip netns add $space
  ip -n $space link set lo up
  inside sh -c 'echo 1 >/proc/sys/net/ipv6/conf/default/disable_ipv6'        # a switch has no addresses of its own
  for network in "${networks[@]}"; do
    ip -n $space link add "$network" type bridge
    ip -n $space link set "$network" up
    for host in "${hosts[@]}"; do
      [ "$host:$network" != san:machine0 ] || continue
      ip -n $space tuntap add "$host-$network" mode tap
      ip -n $space link set "$host-$network" master "$network" up
    done
  done
  # The ways in: for ssh, and to guests.
  ip -n $space address add 10.90.0.254/24 dev cluster0
  ip -n $space address add 10.90.3.254/24 dev machine0
}

make_state() {
  local image
  image=$("$here/image.sh" "${DEBIAN:-bookworm}" "$([ "$1" != kvm ] || echo kvm)")
  mkdir -m 700 "$state" "$state/share"
  chmod 755 "$state/share"
  echo "$slowdown" >"$state/slowdown"
  cp --sparse=always "$image"/{disk.img,id} "$state/"
  if [ "$1" = nvme ]; then cp -r "$("$here/nvme.sh")" "$state/nvme"; fi
  [ "$1" != kvm ] || touch "$state/kvm"
  [ "$1" != iommu ] || truncate -s 16M "$state/adapter.lun" "$state"/n{1,2,3}.usb
  truncate -s 64M "$state/witness.lun"
  truncate -s "${APUS_HOSTS_LUN_MIB:-4096}M" "$state/data1.lun" "$state/data2.lun"
  [ -z "${APUS_HOSTS_DISKS:-}" ] || cp --sparse=always "$APUS_HOSTS_DISKS"/* "$state/"
  cat >"$state/ssh" <<CONF
Host n1
  HostName 10.90.0.1
Host n2
  HostName 10.90.0.2
Host n3
  HostName 10.90.0.3
Host san
  HostName 10.90.0.9
Host *
  User root
  IdentityFile $state/id
  IdentitiesOnly yes
  BatchMode yes
  StrictHostKeyChecking no
  UserKnownHostsFile /dev/null
  LogLevel ERROR
  ConnectTimeout 30
  ServerAliveInterval 10
  ServerAliveCountMax 12
  Ciphers aes128-ctr,chacha20-poly1305@openssh.com
  ControlMaster auto
  ControlPath $state/%n.ssh
  ControlPersist yes
CONF
}

# loader HOST WORDS - a GRUB that starts the newest whole kernel of the host's own disk with these words. It lies outside, as there is no partition table.
loader() {
  cat >"$state/$1.grub" <<CONF
set root=hd0
if [ ! -s /initrd.img ]; then old=.old; fi
linux /vmlinuz\$old $2
initrd /initrd.img\$old
boot
CONF
  grub-mkstandalone -O i386-pc -o "$state/$1.loader" --locales= --fonts= --themes= --install-modules='normal test linux' \
    --modules='biosdisk ext2' "boot/grub/grub.cfg=$state/$1.grub" || die "cannot make a boot loader; \`make setup\` installs GRUB"
}

# with_host_clock COMMAND... - runs a command in the namespace. A host that boots later gets the same slowed time as the others.
with_host_clock() {
  local start now library=(/usr/lib/*/faketime/libfaketimeMT.so.1)
  [ "$slowdown" != 1 ] || { inside "$@"; return; }
  [ -e "${library[0]}" ] || die "APUS_HOSTS_SLOWDOWN needs libfaketime. Run: make setup"
  start=$(stat -c %Y "$state/slowdown")
  now=$(date -u -d "@$((start + (EPOCHSECONDS - start) / slowdown))" '+%F %T')
  inside env TZ=UTC LD_PRELOAD="${library[0]}" FAKETIME="@$now x$(awk "BEGIN {print 1 / $slowdown}")" FAKETIME_DONT_FAKE_MONOTONIC=0 "$@"
}

# boot HOST - starts its machine and returns.
boot() {
  local host=$1 n memory i=0 network device=() iommu=() disk unit words cpu=Nehalem cpus=${APUS_HOSTS_CPUS:-1}
  n=$(number "$host") memory=${APUS_HOSTS_MEMORY:-1536}
  rm -f "$state/$host.ssh"        # the last boot's connection
  [ -e "$state/$host.disk" ] || cp --sparse=always "$state/disk.img" "$state/$host.disk"
  words="root=/dev/vda console=ttyS0 quiet mitigations=off nokaslr norandmaps audit=0 apparmor=0 net.ifnames=0"
  words+=" lab.id=$n systemd.hostname=$host systemd.machine_id=0000000000000000000000000000000$n"
  if [ "$host" = san ]; then
    memory=512 cpus=1
    for unit in corosync.service nvmf-autoconnect.service open-iscsi.service {iscsid,multipathd}.{socket,service}; do words+=" systemd.mask=$unit"; done
    for disk in "${disks[@]}"; do device+=(-drive "id=$disk,file=$state/$disk.lun,if=virtio,format=raw,cache=unsafe,discard=unmap"); done
  else
    # The machine type's own watchdog would be /dev/watchdog on some starts, and this one on others.
    words+=" modprobe.blacklist=iTCO_wdt"
    if has_iommu; then
      words+=" intel_iommu=on iommu=pt"
      iommu=(-device "intel-iommu,intremap=on,caching-mode=on")
      # An NVMe disk that all nodes share, in its own IOMMU group. Two devices behind a bridge, which share a group. A USB disk.
      device+=(-device "pcie-root-port,id=slot1,chassis=1,addr=0x10" -device "nvme,bus=slot1,drive=adapter,serial=adapter"
        -drive "id=adapter,if=none,file=$state/adapter.lun,file.locking=off,format=raw,cache=unsafe"
        -device "pcie-pci-bridge,id=bridge,addr=0x11" -device "edu,bus=bridge,addr=1" -device "edu,bus=bridge,addr=2"
        -device "qemu-xhci,addr=0x12" -blockdev "node-name=usb,driver=file,filename=$state/$host.usb" -device "usb-storage,id=usb,drive=usb,port=1")
    fi
    device+=(-device i6300esb -action watchdog=reset)
    ! has_kvm || cpu=$svm_cpu
  fi
  if [ "$host" = san ] && is_nvme; then
    # That kernel has no 9p.
    device+=(-kernel "$state/nvme/vmlinuz" -initrd "$state/nvme/initrd" -append "$words systemd.mask=srv-share.mount")
  else
    loader "$host" "$words"
    device+=(-kernel "$state/$host.loader")
  fi
  for network in "${networks[@]}"; do
    [ "$host:$network" != san:machine0 ] || continue
    device+=(-netdev "tap,id=$network,ifname=$host-$network,script=no,downscript=no"
      -device "virtio-net-pci,netdev=$network,mac=52:54:00:90:0$i:0$n,romfile=")
    i=$((i + 1))
  done
  # A raw disk: what the host has written is in this machine's memory when the process is killed, as if the disk had taken it.
  with_host_clock nice -n 19 qemu-system-x86_64 -daemonize -pidfile "$state/$host.pid" -name "$host" \
    -machine q35 -accel tcg,tb-size=1024 -cpu "$cpu" -smp "$cpus" -m "$memory" -D "$state/$host.qemu" -nodefaults -no-user-config -display none \
    "${iommu[@]}" -drive "file=$state/$host.disk,if=virtio,format=raw,cache=unsafe,discard=unmap" -device virtio-rng-pci \
    -virtfs "local,path=$state/share,mount_tag=share,security_model=none,readonly=on" \
    -serial "file:$state/$host.log" -qmp "unix:$state/$host.qmp,server=on,wait=off" "${device[@]}" \
    || die "QEMU does not start $host; its reason stands above"
}
emulate() {      # HOST OPTION...
  with_host_clock qemu-system-x86_64 -name "$1" -machine q35 -accel tcg,tb-size=1024 -cpu Nehalem -m 2048 \
    -nodefaults -no-user-config -display none -device virtio-rng-pci -netdev "tap,id=cluster0,ifname=$1-cluster0,script=no,downscript=no" \
    -device "virtio-net-pci,netdev=cluster0,mac=52:54:00:90:00:0$(number "$1"),romfile=" "${@:2}"
}
answers() { deadline=20 remote "$1" true 2>/dev/null; }
# await HOST - until it has started all that starts with it.
await() {
  eventually 400 answers "$1" || die "$1 does not answer within 400 s; its console is in $state/$1.log"
  # "degraded" is a start, too: a service of a package under test may have failed.
  remote "$1" 'timeout 200 systemctl is-system-running --wait >/dev/null || :' || die "$1 is still starting after 200 s; see \`$0 run $1 systemctl list-jobs\`"
}
# connect NODE - logs in to the SAN over both networks. Later starts of the node do that by themselves.
connect() {
  if is_nvme; then
    deadline=200 remote "$1" "
      for portal in 10.90.1.9 10.90.2.9; do echo --transport=tcp --traddr=\$portal --trsvcid=4420 --ctrl-loss-tmo=-1; done >/etc/nvme/discovery.conf
      systemctl enable --quiet --now nvmf-autoconnect" || die "$1 cannot connect to the SAN"
  else
    deadline=200 remote "$1" "
      systemctl start iscsid
      for portal in 10.90.1.9 10.90.2.9; do iscsiadm -m discovery -t sendtargets -p \$portal >/dev/null; done
      iscsiadm -m node -T $target --login >/dev/null" || die "$1 cannot log in to the SAN"
  fi
  eventually 150 has_paths "$1" || die "$1 does not see two paths to each disk; see \`$0 run $1 multipath -ll\` or \`nvme list-subsys\`"
}
is_connected() { remote "$1" "iscsiadm -m node -T $target >/dev/null 2>&1 || grep -qs traddr=10.90 /etc/nvme/discovery.conf"; }
is_nvme() { [ -d "$state/nvme" ]; }
has_kvm() { [ -e "$state/kvm" ]; }
has_iommu() { [ -e "$state/adapter.lun" ]; }
has_paths() { [ "$(paths "$1")" = "2 2 2" ]; }
# paths NODE - how many paths to each disk work.
paths() {
  # shellcheck disable=SC2016
  remote "$1" 'for disk in $(ls /dev/disk/by-id/dm-uuid-mpath-* 2>/dev/null); do
    dmsetup status $disk | grep -oE " [0-9]+:[0-9]+ A " | wc -l
  done
  for disk in $(cd /sys/block; ls -d nvme*n* | grep -v c); do
    ! grep -qs pcie /sys/block/$disk/device/transport || continue
    cat /sys/block/${disk%n*}c*n${disk##*n}/device/state | grep -c live
  done' 2>/dev/null | paste -sd ' '
}

up() {
  local variant=plain chosen host
  case ${1:-} in --nvme | --kvm | --iommu) variant=${1#--}; shift ;; esac
  chosen=("$@")
  [ -e /dev/net/tun ] || die "this machine has no /dev/net/tun; load the module tun"
  [ $# -gt 0 ] || chosen=(n1 n2 san)
  for host in "${chosen[@]}"; do number "$host" >/dev/null; done
  if ! is_up; then
    [ ! -e "$state" ] && [ ! -e /run/netns/$space ] || down        # half of an earlier one
    make_state "$variant"
    make_networks
  elif [ "$variant" = nvme ] && ! is_nvme; then
    die "the hosts that run have their disks by iSCSI; end them with \`$0 down\`"
  elif [ "$variant" = kvm ] && ! has_kvm; then
    die "the running hosts have no KVM; remove them with \`$0 down\`"
  elif [ "$variant" = iommu ] && ! has_iommu; then
    die "the running hosts have no IOMMU; remove them with \`$0 down\`"
  fi
  for host in "${chosen[@]}"; do pid "$host" >/dev/null || boot "$host"; done
  for host in "${chosen[@]}"; do await "$host"; done
  if pid san >/dev/null; then
    for host in $(running_nodes); do is_connected "$host" || connect "$host"; done
  fi
  status
}

down() {
  local process
  if [ -e /run/netns/$space ]; then
    # All that runs in the namespace is the hosts' and the connections to them.
    for process in $(ip netns pids $space); do kill -KILL "$process" 2>/dev/null || :; done
    eventually 20 empty || die "processes $(ip netns pids $space | paste -sd ' ') do not end"
    ip netns delete $space
  fi
  rm -rf "$state"
}
empty() { [ -z "$(ip netns pids $space)" ]; }

# save DIRECTORY - all hosts are paused during the copy, so that the disks are from one instant and no host misses a timeout.
save() {
  local host running=()
  for host in "${hosts[@]}"; do ! pid "$host" >/dev/null || running+=("$host"); done
  for host in "${running[@]}"; do remote "$host" sync || die "$host does not answer"; done
  rm -rf "$1.new"
  mkdir -p "$1.new"
  qmp_at_once stop "${running[@]}"
  cp --sparse=always "$state"/*.{disk,lun} "$1.new/"
  qmp_at_once cont "${running[@]}"
  mv -T "$1.new" "$1"
}
qmp_at_once() {      # COMMAND HOST...
  local host job jobs=()
  for host in "${@:2}"; do qmp "$host" "$1" '' & jobs+=($!); done
  for job in "${jobs[@]}"; do wait "$job"; done
}

status() {
  local host
  need_up
  for host in "${hosts[@]}"; do
    [ -e "$state/$host.disk" ] || continue
    if ! pid "$host" >/dev/null; then echo "$host: off"
    elif ! answers "$host"; then echo "$host: on, does not answer"
    elif [ "$host" = san ]; then echo "san: on"
    else echo "$host: on, paths to the disks: $(paths "$host")"; fi
  done
}

power_off() {
  local process
  process=$(pid "$1") || die "$1 is off"
  kill -KILL "$process"
  eventually 20 gone "$process" || die "process $process does not end"
  rm -f "$state/$1.pid"
}
gone() { [ ! -e "/proc/$1" ]; }

release_of() { remote "$1" '. /etc/os-release; echo $VERSION_CODENAME' || die "$1 does not answer"; }
# fetch_packages HOST RELEASE FOLDER WORD... - what apt would fetch on the host with these words. That is done here, where there is a network, by the
# host's own list of what it has.
fetch_packages() {
  local host=$1 folder=$3 file
  open_archive "$2"; shift 3
  mkdir -p "$folder/partial"
  for file in /var/lib/dpkg/status /var/lib/apt/extended_states; do
    remote "$host" cat $file >"$state/$host.${file##*/}" || die "$host does not answer"
  done
  timeout 600 apt-get -q -y --no-install-recommends --download-only "$@" "${archive[@]}" -o Dir::Cache::archives="$folder" \
    -o Dir::State::status="$state/$host.status" -o Dir::State::extended_states="$state/$host.extended_states" >"$state/$host.apt" 2>&1 \
    || die "cannot find or fetch the packages for $host: $(grep -vE '^(Reading|Building)' "$state/$host.apt" | tail -12)"
}
install_packages() {
  local packages=() chosen host removed jobs=() failed=0
  mapfile -t chosen < <(running_nodes)
  while [ $# -gt 0 ] && [ "$1" != -- ]; do
    [[ $1 == *.deb && -f $1 ]] || die "\"$1\" is no package file"
    packages+=("$(realpath "$1")"); shift
  done
  [ ${#packages[@]} -gt 0 ] || usage
  [ $# -lt 2 ] || chosen=("${@:2}")
  for host in "${chosen[@]}"; do number "$host" >/dev/null; done
  for host in "${chosen[@]}"; do
    rm -rf "$state/share/$host"
    fetch_packages "$host" "$(release_of "$host")" "$state/share/$host" install "${packages[@]}"
    cp "${packages[@]}" "$state/share/$host/"
  done
  for host in "${chosen[@]}"; do
    # What nothing depends on goes at the end, although it was there before: see image.sh.
    deadline=900 remote "$host" "export DEBIAN_FRONTEND=noninteractive
      apt-get -qq -y --no-install-recommends --reinstall --allow-downgrades install /srv/share/$host/*.deb && apt-get -qq -y autoremove" \
      >"$state/$host.install" 2>&1 & jobs+=($!)
  done
  for host in "${chosen[@]}"; do
    if wait "${jobs[0]}"; then
      echo "$host: installed $(named 'Setting up' "$host")"
      removed=$(named Removing "$host")
      [ -z "$removed" ] || echo "$host: removed, as nothing depends on them: $removed"
    else
      failed=1; echo "$host: cannot install ${packages[*]##*/}: $(tail -20 "$state/$host.install")" >&2
    fi
    jobs=("${jobs[@]:1}")
  done
  return $failed
}
named() { sed -n "s/^$1 \([^ :]*\).*/\1/p" "$state/$2.install" | paste -sd ' '; }

# Debian's own lists have 60,000 packages, over which an emulated host takes a minute at each call of apt.
offer() {      # RELEASE
  local next=$1 folder=$state/share/debian host present suite list
  [[ $next =~ ^[a-z]+$ ]] || die "\"$next\" is no release of Debian"
  for host in $(running_nodes); do
    present=$(release_of "$host")
    fetch_packages "$host" "$next" "$folder/pool" dist-upgrade
    remote "$host" "echo 'deb [trusted=yes] copy:/srv/share/debian $present main' >/etc/apt/sources.list"
  done
  mkdir -p "$folder"/dists/{"$present","$next"}/main/binary-amd64
  # Of the present release there is what a host has, so nothing of it is ever fetched.
  awk -v RS= -v ORS='\n\n' '/\nStatus: install ok installed/ && !/^Package: apus/ { sub(/\nStatus: [^\n]*/, ""); print }' "$state/$host.status" \
    >"$folder/dists/$present/main/binary-amd64/Packages"
  (cd "$folder" && apt-ftparchive --no-md5 --no-sha1 --no-sha512 packages pool) >"$folder/dists/$next/main/binary-amd64/Packages"
  for suite in "$present" "$next"; do
    open_archive "$suite"
    list=$(cd "$folder/dists/$suite" && rm -f Release && apt-ftparchive release .)
    { grep -hE '^(Origin|Label|Version|Codename):' "$cache/archive-$suite"/lists/*_"$suite"_InRelease; echo "$list"; } >"$folder/dists/$suite/Release"
  done
}

plug() {      # HOST NETWORK up|down
  number "$1" >/dev/null
  ip -n $space link show "$1-$2" >/dev/null 2>&1 || die "$1 has no network \"$2\"; there are ${networks[*]}"
  ip -n $space link set "$1-$2" "$3"
}

isolate_ports() {      # NETWORK on|off
  local node
  [[ " ${networks[*]} " == *" $1 "* ]] || die "there is no network \"$1\"; there are ${networks[*]}"
  for node in $(running_nodes); do bridge -n $space link set dev "$node-$1" isolated "$2"; done
}

# slow DISK BYTES - limits writes to so many bytes a second; 0 removes the limit.
slow() { san_command block_set_io_throttle "$1" '"bps": 0, "bps_rd": 0, "bps_wr": '"$2"', "iops": 0, "iops_rd": 0, "iops_wr": 0'; }

# san_command COMMAND DISK ARGUMENTS - sends a QMP command about a disk to the SAN's QEMU.
san_command() {
  [[ " ${disks[*]} " == *" $2 "* ]] || die "the SAN has no disk \"$2\"; there are ${disks[*]}"
  qmp san "$1" '"device": "'"$2"'", '"$3"
}

# qmp HOST COMMAND ARGUMENTS - sends a command to the QEMU that emulates a host.
qmp() {
  local answer
  pid "$1" >/dev/null || die "$1 is off"
  answer=$({
    echo '{"execute": "qmp_capabilities"}'
    echo '{"execute": "'"$2"'", "id": "set", "arguments": {'"$3"'}}'
    sleep 1
  } | timeout 20 socat -t 5 - "UNIX-CONNECT:$state/$1.qmp" | grep '"id": "set"') || die "the QEMU of $1 does not answer"
  [[ $answer == *'"return"'* ]] || die "the QEMU of $1 says $answer"
}

plug_usb() {      # HOST in|out
  case $2 in
    in) qmp "$1" device_add '"driver": "usb-storage", "id": "usb", "drive": "usb", "port": "1"' ;;
    out) qmp "$1" device_del '"id": "usb"' ;;
    *) usage ;;
  esac
}

[ $# -gt 0 ] || usage
command=$1; shift
[ "$(id -u)" = 0 ] || die "needs root"
case $command:$# in
  up:*) up "$@"; exit ;;
  down:0) down; exit ;;
  status:0 | save:1 | emulate:[1-9]* | run:[1-9]* | copy:[1-9]* | install:[1-9]* | offer:1 | cut:2 | mend:2 | split:1 | join:1 | hold:1 | let-go:1 | grow:2 | usb:2 | power-off:1 | power-on:1) need_up ;;
  *) usage ;;
esac
case $command in
  status) status ;;
  save) save "$1" ;;
  emulate) emulate "$@" ;;
  # --foreground lets ssh read from the terminal. A timeout of 0 means no limit.
  run) number "$1" >/dev/null; exec timeout --foreground "${deadline:-0}" ip netns exec $space ssh -F "$state/ssh" "$@" ;;
  copy) exec ip netns exec $space scp -q -r -F "$state/ssh" "$@" ;;
  install) install_packages "$@" ;;
  offer) offer "$1" ;;
  cut) plug "$1" "$2" down ;;
  mend) plug "$1" "$2" up ;;
  split) isolate_ports "$1" on ;;
  join) isolate_ports "$1" off ;;
  hold) slow "$1" 1 ;;
  let-go) slow "$1" 0 ;;
  grow) san_command block_resize "$1" "\"size\": $(($2 << 30))" ;;
  usb) plug_usb "$1" "$2" ;;
  power-off) number "$1" >/dev/null; power_off "$1" ;;
  power-on) number "$1" >/dev/null; ! pid "$1" >/dev/null || die "$1 is on"; boot "$1"; await "$1" ;;
esac

# common.sh - what the tests on emulated hosts share. Read by them, not run.
set -euo pipefail
here=$(dirname "$(realpath "$0")")
hosts=$here/hosts.sh
share=/var/tmp/apus-hosts/share
nodes=(n1 n2)
slowdown=$(cat "${share%/*}/slowdown" 2>/dev/null || echo "${APUS_HOSTS_SLOWDOWN:-1}")
step() { echo "== $*, after $SECONDS s"; }
die() {
  for host in "${nodes[@]}"; do deadline=20 "$hosts" run "$host" "journalctl --no-pager -u apusd | tail -n 20" 2>&1 | sed "s/^/$host: /" >&2 || :; done
  # The test runner shows only the end of the output.
  echo "Lab/hosts/${0##*/}: $*" >&2
  exit 1
}
run() { "$hosts" run "$@"; }
# eventually SECONDS WHAT COMMAND... - until the command succeeds.
eventually() {
  local end=$((SECONDS + $1 * slowdown)) what=$2 output; shift 2
  until output=$("$@" 2>&1); do [ $SECONDS -lt $end ] || die "$what: not in time${output:+. Last output: $output}"; sleep 1; done
}

# select_hosts [--nvme|--kvm|--iommu] [PACKAGE.deb...] - sets `protocol` and `packages`, and removes the hosts when the script ends.
select_hosts() {
  protocol=()
  case ${1:-} in --nvme | --kvm | --iommu) protocol=("$1"); shift ;; esac
  packages=("$@")
  [ $# != 0 ] || packages=("$here"/../../build-packages/${DEBIAN:+$DEBIAN/}*.deb)
  [ -e "${packages[0]}" ] || die "there are no packages; build them with \`make package\` or Lab/hosts/packages.sh"
  trap '[ -n "${KEEP:-}" ] || "$hosts" down' EXIT
}

# install_nodes [--nvme|--kvm|--iommu] [PACKAGE.deb...] - starts the hosts of `nodes` as standalone nodes with these packages.
install_nodes() {
  select_hosts "$@"
  "$hosts" up "${protocol[@]}" "${nodes[@]}" san
  step "installing"
  "$hosts" install "${packages[@]}"
  for host in "${nodes[@]}"; do deadline=60 run "$host" "apus node setup --address 10.90.0.${host#n}" >/dev/null; done
}

# add_packages HOST DEPENDS - installs Debian packages through a package that depends on them.
add_packages() {
  mkdir -p "$share/depends-$1/DEBIAN"
  printf 'Package: test-depends\nVersion: 1\nArchitecture: all\nMaintainer: Apus\nDescription: test\nDepends: %s\n' "$2" >"$share/depends-$1/DEBIAN/control"
  dpkg-deb --build "$share/depends-$1" "$share/depends-$1.deb" >/dev/null
  "$hosts" install "$share/depends-$1.deb" -- "$1"
}

# init_volume HOST LUN LABEL - creates a volume.
init_volume() { run "$1" "apus disk init $(run "$1" "apus disk list" | awk -v lun="$2" '$1 == lun {print $2}') --label $3"; }

# create_cluster NAME HOST... - creates a cluster of standalone nodes.
create_cluster() {
  local name=$1 host tokens=; shift
  for host in "$@"; do eventually 180 "$host's node service" run "$host" "apus disk list"; done
  for host in "${@:2}"; do tokens+=" --token $(run "$host" "apus node token" | sed -n 1p)"; done
  deadline=300 run "$1" "apus cluster create $name --nodes $(IFS=,; echo "$*") ${tokens:---witness none} --skip-validation" ||
    die "cannot create the cluster $name"
}

# form_cluster [--nvme|--kvm|--iommu] [PACKAGE.deb...] - the hosts of `nodes` with these packages, a cluster of them, and the volumes vms and more.
# The disks of that cluster are saved, and later tests with the same packages and hosts start from them.
form_cluster() {
  local host saved
  select_hosts "$@"
  # The NVMe target loses its reservations when it restarts.
  [ "${protocol[*]}" != --nvme ] || { form_new_cluster "$@"; return; }
  saved=${APUS_LAB_CACHE:-/var/cache/apus-lab}/clusters/$(cat "${packages[@]}" "$here"/{common,hosts,image}.sh | sha256sum | cut -c 1-12)
  saved+=-$(echo "${protocol[*]} ${nodes[*]} ${DEBIAN:-} ${APUS_HOSTS_LUN_MIB:-}" | sha256sum | cut -c 1-12)
  if [ ! -d "$saved" ]; then
    form_new_cluster "$@"
    step "saving the disks"
    # Each cluster needs about 5 GB, so only the two latest are kept.
    mkdir -p "${saved%/*}"
    find "${saved%/*}" -mindepth 1 -maxdepth 1 -printf '%T@ %p\n' | sort -rn | tail -n +2 | cut -d ' ' -f 2- | xargs -r -d '\n' rm -rf
    "$hosts" save "$saved"
    return
  fi
  step "starting the saved cluster"
  "$hosts" down
  # The nodes log in to the SAN while they boot.
  APUS_HOSTS_DISKS=$saved "$hosts" up "${protocol[@]}" san
  "$hosts" up "${nodes[@]}"
  for host in "${nodes[@]}"; do
    eventually 180 "$host has quorum" run "$host" "apus cluster status"
    eventually 180 "$host rejoins the cluster" has_state n1 "$host" up
  done
}
form_new_cluster() {
  install_nodes "$@"
  step "forming a cluster"
  create_cluster hosts "${nodes[@]}"
  init_volume n1 2 vms
  init_volume n1 3 more
}
# has_state OBSERVER NODE STATE
has_state() { deadline=20 run "$1" "apus cluster status || :" | grep -E "^ *[0-9]+ +$2 +$3 "; }

# start_tick - the machine tick, of guest/ticks.S, on n1.
start_tick() {
  "$here/guest/image.sh" "$share/guest.img"
  cat >"$share/tick.yaml" <<'YAML'
name: tick
memory: 64 MiB
cpu: Nehalem
disks:
  - { name: root, size: 16 MiB }
networks:
  - { name: lan, bridge: br0 }
YAML
  eventually 60 "the volume" run n1 "apus vm create /srv/share/tick.yaml --image /srv/share/guest.img"
  eventually 120 "it starts" run n1 "apus vm start tick"
  eventually 60 "the guest counts on n1" goes_on n1
}
# ticks HOST [VM] - the counter of tick, or of that VM, on the host. The last line can be incomplete.
ticks() { deadline=20 run "$1" "tail -n 2 /run/apus/machines/${2:-tick}/serial.log" | head -n 1 | tr -cd 0-9 | sed 's/^0*//'; }
goes_on() {
  local before; before=$(ticks "$@"); sleep $((3 * slowdown))
  [ "$(ticks "$@")" -gt "$before" ]
}
# written_once HOST - by the guest's journal, with its disk as that host sees it.
written_once() { run "$1" "dd if=\$(ls /dev/mapper/apus-*-root) bs=1M count=16 iflag=direct status=none" | "$here/guest/journal.sh" || die "two have written to the disk"; }
# runs_on HOST [MACHINE] - tick, or that one.
runs_on() { deadline=20 run n1 "apus vm show ${2:-tick} --json" | grep -q "\"owner\" : \"$1\""; }

# guest NUMBER HOST ADAPTER [COMMAND LINE] - starts the machine gNUMBER, of guest/frames.c.
guest() {
  if [ ! -e "$share/frames.elf" ]; then
    gcc -m32 -O1 -Wall -Wextra -Werror -ffreestanding -fno-pic -fno-stack-protector -fcf-protection=none -mgeneral-regs-only -c -o "$share/frames.o" "$here/guest/frames.c"
    ld -m elf_i386 -N -Ttext 0x100000 --no-warn-rwx-segments -o "$share/frames.elf" "$share/frames.o"
  fi
  cat >"$share/g$1.yaml" <<YAML
name: g$1
memory: 64 MiB
cpu: Nehalem
machine: pc-i440fx-7.2
vnc: false
firmware: { kernel: /srv/share/frames.elf, commandLine: "${4:-plain}" }
networks: [{ name: lan, mac: "52:54:00:00:00:0$1", $3 }]
YAML
  eventually 60 "g$1 is made" run "$2" "apus vm create /srv/share/g$1.yaml"
  eventually 120 "g$1 starts" run "$2" "apus vm start g$1"
}

# heard HOST GUEST - the guests that answer it now.
heard() {
  local log=/run/apus/machines/g$2/serial.log
  run "$1" "size=\$(stat -c %s $log); sleep 4; tail -c +\$((size + 1)) $log" | { grep -o 'PEER [0-9] ' || :; } | cut -c 6 | sort -u | paste -sd ' '
}
hears() { [ "$(heard "$1" "$2")" = "$3" ]; }

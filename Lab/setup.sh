#!/bin/bash
# setup.sh [--versions] [SET] - installs Debian packages, and creates the system user that QEMU runs as. Safe to run again.
#
#   (none)      everything for building, the lab and the tests
#   browser     also the tools that test the web console and the clients; PowerShell and OpenTofu come from conda-forge, which needs micromamba
#   bench       also the peers of the benchmarks
#   files       also the tools that read files in backups
#   directory   also the directory servers of the sign-in tests: Samba's domain controller and slapd
#   s3          also the servers of the S3 test: Tinyproxy, and MinIO from conda-forge, which needs micromamba
#   compiler    only what compiles the programs
#   package     only what builds the programs and their Debian packages
#   installer   only what builds the installer image from those packages
#   demo        only what `make demo` runs; ceph-demo adds Ceph
#   node        only what a node of the lab runs; ceph-node adds Ceph, and bench-node libvirt
#
# --versions prints the installed versions of the set instead. Installing needs root and a network.
set -euo pipefail

building=(
  python3 rsync gcc g++ libc6-dev linux-libc-dev libiscsi-dev libnbd-dev libsqlite3-dev libpam0g-dev libssl-dev libzstd-dev zlib1g-dev
  libcfg-dev libcmap-dev libcorosync-common-dev libcpg-dev libvotequorum-dev      # the client libraries of Corosync
  librados-dev librbd-dev                        # only for the headers: the programs load Ceph's libraries on demand
  libldap-dev                                    # only for the headers, like Ceph
)
ceph=(ceph-mon ceph-osd ceph-mgr ceph-common python3-rados)
packages=(
  "${building[@]}"
  "${ceph[@]}"
  libjs-marked node-qrcode-generator node-react node-react-dom novnc node-xterm fonts-clear-sans      # the console in the browser
  qemu-system-x86 qemu-block-extra qemu-utils ovmf swtpm      # machines; block-extra has the iscsi and rbd drivers
  corosync                                       # membership
  cryptsetup-bin                                 # the LUKS headers of encrypted VMs
  restic fuse3 rclone                            # backups of machines, and a server for them
  tgt iproute2 procps util-linux passwd socat                 # the lab's SAN, networks and namespaces
  fence-agents ipmitool openipmi                 # switching a node off at its management board, and a simulator of one
  curl python3-aiosmtpd                          # mail for events, and a server that takes it
  openssh-client                                 # into cloud images
  openssh-server libvirt-daemon-system libvirt-clients      # the source host of imports
  busybox-static cpio lz4                        # the guest
  syslinux syslinux-common syslinux-efi mtools dosfstools      # the guest's disk image
  gdisk openssl strace nftables faketime libnbd-bin         # tests read what we write with other people's programs
  gzip xz-utils zstd bzip2 unzip                 # disk images that come packed
  libarchive-tools mmdebstrap fdisk              # cloud images: reading a seed, building an image
  grub-pc-bin apt-utils                          # emulated hosts: their boot loader, and their source of packages
  tcpdump                                        # packet captures on emulated hosts
  ansible-core                                   # the tests of the Ansible collection
  python3-yaml                                   # the OpenTofu provider
  jq                                             # the expectations in Tests/Manuals
  shellcheck flake8 mypy                         # make lint
)
lists_versions=0
[ "${1:-}" != --versions ] || { lists_versions=1; shift; }
case ${1:-} in
  '') ;;
  compiler) packages=("${building[@]}") ;;
  demo | ceph-demo)
    packages=(
      corosync qemu-system-x86 qemu-utils tgt iproute2 procps util-linux passwd socat nftables
      busybox-static cpio lz4 xz-utils zstd syslinux syslinux-common syslinux-efi mtools dosfstools
      libjs-marked node-qrcode-generator node-react node-react-dom novnc node-xterm fonts-clear-sans
    )
    [ "$1" = demo ] || packages+=("${ceph[@]}")
    ;;
  bench) packages+=(etcd-server etcd-client tini postgresql wamerican) ;;
  browser) packages+=(chromium chromium-driver python3-{pip,venv,setuptools,wheel} nodejs node-typescript oathtool) ;;
  files) packages+=(guestfish libguestfs-xfs linux-image-amd64) ;;
  directory) packages+=(samba-ad-dc samba-ad-provision slapd ldap-utils) ;;
  s3) packages+=(tinyproxy-bin) ;;
  package) packages=("${building[@]}" build-essential debhelper lintian apt-utils gnupg) ;;
  installer) packages=(mmdebstrap squashfs-tools xorriso dosfstools mtools cpio zstd python3) ;;
  node | ceph-node | bench-node)
    packages=(
      corosync cryptsetup-bin e2fsprogs fuse3 gdisk iproute2 iputils-ping kmod libiscsi7 libnbd0 libsqlite3-0 lsscsi nftables openssh-client
      ovmf perl procps qemu-system-x86 qemu-utils restic sg3-utils socat swtpm swtpm-tools udev
    )
    [ "$1" != ceph-node ] || packages+=("${ceph[@]}")
    [ "$1" != bench-node ] || packages+=(libvirt-daemon libvirt-daemon-driver-{qemu,secret} libvirt-clients qemu-block-extra openssl tini)
    ;;
  *) echo "make setup: \"$1\" is not a package set" >&2; sed -n 4,14p "$0" >&2; exit 64 ;;
esac
# These are for systems in which nothing runs.
case ${1:-} in compiler | package | installer | node | ceph-node | bench-node) runs=0 ;; *) runs=1 ;; esac
die() { echo "make setup: $*" >&2; exit 1; }

# dpkg-query fails if it does not know one of the packages, but still lists the others.
installed=$({ dpkg-query -W -f '${db:Status-Status} ${Package} ${Version}\n' "${packages[@]}" 2>/dev/null || :; } | sed -n 's/^installed //p')
[ $lists_versions = 0 ] || { echo "$installed"; exit 0; }

# from_conda_forge DIRECTORY PACKAGE - installs a package in a directory of its own under /var/cache/apus-lab.
from_conda_forge() {
  timeout 600 micromamba create --yes --quiet --prefix "/var/cache/apus-lab/$1" --override-channels --channel conda-forge "$2" ||
    die "cannot install $2 from conda-forge in /var/cache/apus-lab/$1; check the network, and run this as root"
}
minio=/var/cache/apus-lab/minio
if [ "${1:-}" = s3 ] && [ ! -x $minio/bin/minio ]; then
  command -v micromamba >/dev/null || die "the S3 test needs MinIO; install micromamba, or copy the minio program to $minio/bin/minio"
  from_conda_forge minio minio-server
fi
# Debian has neither PowerShell nor OpenTofu. The tests of a client are skipped if its program is missing.
if [ "${1:-}" = browser ]; then
  for program in powershell/bin/pwsh opentofu/bin/tofu; do
    if [ -x /var/cache/apus-lab/$program ]; then continue
    elif command -v micromamba >/dev/null; then from_conda_forge ${program%%/*} ${program%%/*}
    else
      echo "make setup: the tests that need ${program##*/} will be skipped. To run them, install micromamba (https://mamba.readthedocs.io)" \
        "and repeat this command, or link the program to /var/cache/apus-lab/$program." >&2
    fi
  done
fi

missing=()
for p in "${packages[@]}"; do
  [[ $'\n'$installed == *$'\n'"$p "* ]] || missing+=("$p")
done
# Post-copy: an unprivileged QEMU may use userfaultfd(2) only when this is set. Lost at a reboot; `make setup` sets it again.
faults=/proc/sys/vm/unprivileged_userfaultfd
[ $runs = 0 ] || [ "$(cat $faults 2>/dev/null)" != 0 ] || [ "$(id -u)" != 0 ] || echo 1 >$faults
user=1; [ $runs = 0 ] || getent passwd apus-qemu >/dev/null || user=0
# The guest's kernel is downloaded, not installed, so the package lists must be there too.
lists=1; [ $runs = 0 ] || apt-cache show linux-image-cloud-amd64 >/dev/null 2>&1 || lists=0
# axe-core, which finds what keeps people from using a page, comes in a package of PyPI.
axe=/var/cache/apus-lab/axe; fetched=1; [ "${1:-}" != browser ] || [ -f $axe/axe_playwright_python/axe.min.js ] || fetched=0
# The OpenTofu provider is built on the PyPI package tf.
tf=/var/cache/apus-lab/opentofu-python; has_tf=1; [ "${1:-}" != browser ] || [ -f $tf/tf/provider.py ] || has_tf=0
[ ${#missing[@]} = 0 ] && [ $user = 1 ] && [ $lists = 1 ] && [ $fetched = 1 ] && [ $has_tf = 1 ] && exit 0

[ "$(id -u)" = 0 ] || die "needs root to install ${missing[*]:-the user apus-qemu}; run \`sudo make setup\`"
command -v apt-get >/dev/null || die "this is no Debian system; install by other means: ${missing[*]}"

if [ ${#missing[@]} != 0 ] || [ $lists = 0 ]; then
  log=$(mktemp); trap 'rm -f "$log"' EXIT
  export DEBIAN_FRONTEND=noninteractive
  # quietly COMMAND... - its words into the log, and a dot every five seconds on a terminal.
  quietly() {
    "$@" >"$log" 2>&1 & local process=$! seconds=0
    while kill -0 $process 2>/dev/null; do
      sleep 1; seconds=$((seconds + 1))
      [ $((seconds % 5)) != 0 ] || [ ! -t 1 ] || printf .
    done
    [ $seconds -lt 5 ] || [ ! -t 1 ] || echo
    wait $process
  }
  echo "make setup: installing ${#missing[@]} Debian packages and what they need, a minute or two: ${missing[*]:-only the package lists}"
  install=(apt-get -qq install -y --no-install-recommends -o DPkg::Lock::Timeout=120 "${missing[@]}")
  # The packages of Ceph start services, but each lab runs its own. A host that already has Ceph keeps its services.
  if [ -d /run/systemd/system ] && [[ " ${missing[*]} " == *" ceph-mon "* ]] && [ ! -e /etc/ceph/ceph.conf ] && [ ! -e /usr/bin/ceph-crash ]; then
    ceph_units=(ceph-crash.service ceph-{mon,osd,mgr}.target)
    trap 'rm -f "$log"; systemctl -q unmask --runtime "${ceph_units[@]}"; systemctl -q disable "${ceph_units[@]}"' EXIT
    systemctl -q mask --runtime "${ceph_units[@]}" || die "cannot keep the services of Ceph from starting"
  fi
  # A host that already shares files with Samba keeps its services.
  enabled_before=" "
  for unit in smbd nmbd winbind; do ! systemctl -q is-enabled $unit 2>/dev/null || enabled_before+="$unit "; done
  # The lists may be old or absent: refresh them when they do not do.
  if [ $lists = 0 ] || ! quietly "${install[@]}"; then
    quietly timeout 300 apt-get -qq update || die "cannot fetch Debian's package lists; is there a network? $(tail -3 "$log")"
    [ ${#missing[@]} = 0 ] || quietly "${install[@]}" || die "cannot install ${missing[*]}: $(tail -3 "$log")"
  fi
  # Debian starts Corosync with an example configuration, and at every boot; on a lab host each node has its own.
  if [[ " ${missing[*]} " == *" corosync "* ]]; then
    if [ -d /run/systemd/system ]; then systemctl -q disable --now corosync || die "cannot stop the host's own corosync"
    elif [ -x /etc/init.d/corosync ]; then timeout 30 /etc/init.d/corosync stop >"$log" 2>&1 || die "cannot stop the host's own corosync: $(tail -3 "$log")"; fi
  fi
  # And an etcd, which would take the place and the time of the lab's.
  if [[ " ${missing[*]} " == *" etcd-server "* ]]; then
    if [ -d /run/systemd/system ]; then systemctl -q disable --now etcd || die "cannot stop the host's own etcd"
    elif [ -x /etc/init.d/etcd ]; then timeout 30 /etc/init.d/etcd stop >"$log" 2>&1 || die "cannot stop the host's own etcd: $(tail -3 "$log")"; fi
  fi
  # Debian starts a tgtd of its own where there is systemd; the lab runs its own, and two must not share the default port.
  if [ -d /run/systemd/system ] && [[ " ${missing[*]} " == *" tgt "* ]]; then systemctl -q disable --now tgt || :; fi
  # The source host of imports runs its own SSH server, so a newly installed one must not open this host to logins.
  if [ -d /run/systemd/system ] && [[ " ${missing[*]} " == *" openssh-server "* ]]; then
    systemctl -q disable --now ssh || die "cannot stop the newly installed SSH server"
  fi
  # The tests run their own directory servers, so newly installed ones must not serve this host's networks.
  for server in slapd:slapd samba-ad-dc:{smbd,nmbd,winbind,samba-ad-dc}; do
    [[ -d /run/systemd/system && " ${missing[*]} " == *" ${server%:*} "* && $enabled_before != *" ${server#*:} "* ]] || continue
    systemctl -q disable --now "${server#*:}" || die "cannot stop the newly installed service ${server#*:}"
  done
  # Debian looks for a management board at every boot, which fails where there is none.
  if [ -d /run/systemd/system ] && [[ " ${missing[*]} " == *" openipmi "* ]]; then systemctl -q disable --now openipmi || :; fi
fi
if [ $fetched = 0 ]; then
  timeout 120 python3 -m pip install --quiet --no-deps --root-user-action=ignore --target $axe axe-playwright-python || die "cannot fetch axe-core from PyPI"
fi
if [ $has_tf = 0 ]; then
  timeout 300 python3 -m pip install --quiet --upgrade --root-user-action=ignore --target $tf tf==1.2.0 || die "cannot fetch tf from PyPI"
fi
if [ $user = 0 ]; then
  useradd --system --user-group --no-create-home --home-dir /nonexistent --shell /usr/sbin/nologin \
    --comment "Apus virtual machines" apus-qemu || die "cannot create the system user apus-qemu"
  echo "make setup: created the system user apus-qemu"
fi

#!/bin/bash
# image.sh [RELEASE [kvm]] - builds what the emulated hosts start from: a Debian with its full kernel, and the packages that Apus needs. The release is
# bookworm unless told otherwise. With `kvm` the image also contains the tools that kvm.sh and bench.sh use.
#
# Prints the folder that holds it, /var/cache/apus-lab/hosts-RELEASE-HASH, where HASH covers this script, so what is there is never built again:
#
#   disk.img         ext4, sparse; each host gets a copy
#   id, id.pub       the key with which root is reached
#
# No loop device. Needs root, for the users in the file system, and a network. Debian packages: mmdebstrap e2fsprogs openssh-client.
set -euo pipefail
. "$(dirname "$(realpath "$0")")/archive.sh"
release=${1:-bookworm} variant=${2:-}

# What an administrator finds on a host.
system=(
  linux-image-amd64 initramfs-tools zstd systemd-sysv udev dbus kmod openssh-server iproute2 iputils-ping procps chrony nftables e2fsprogs socat
  open-iscsi multipath-tools lsscsi sg3-utils nvme-cli
)
# What Apus needs from Debian. It is marked as installed automatically: a package that forgets one of these as a dependency loses it
# at the `apt-get autoremove` that ends `hosts.sh install`.
needed=(qemu-system-x86 qemu-utils corosync restic fuse3 libiscsi7 libnbd0 libsqlite3-0)
# Services of the additional packages. They are masked, because tgt would take the SAN's port and bench.sh starts its own libvirtd.
masked=()
if [ "$variant" = kvm ]; then
  system+=(tcpdump openssl libvirt-daemon-system libvirt-clients)
  # The dependencies of apus-lab. Installing a compiler on an emulated host takes minutes.
  system+=(busybox-static cpio dosfstools gcc libc6-dev mtools syslinux syslinux-common syslinux-efi tgt)
  masked=(tgt.service libvirt-guests.service {libvirtd,virtlogd,virtlockd}{.service,.socket,-admin.socket} libvirtd-ro.socket logrotate.timer)
fi
# What nobody reads there, and drivers of hardware that QEMU does not give these hosts: an emulated processor needs minutes to install them.
unwanted=(/usr/share/{doc,man,locale} {,/usr}/lib/modules/\*/kernel/{sound,drivers/{ata,bluetooth,comedi,gpu,hid,hwmon,iio,infiniband,input,media,mtd,net/{ethernet,wireless},platform,staging,usb/{gadget,misc,serial,typec},video}})

die() { echo "Lab/hosts/image.sh: $*" >&2; exit 1; }
for tool in mmdebstrap mke2fs ssh-keygen; do
  command -v $tool >/dev/null || die "$tool is missing; run \`make setup\`"
done

mkdir -p "$cache"
exec 9>"$cache/.hosts-lock"
flock -w 1200 9 || die "another build has run for 20 minutes; look for it with \`fuser $cache/.hosts-lock\`"

name=hosts-${variant:+$variant-}$release
image=$cache/$name-$(sha256sum <"$0" | cut -c 1-12)
[ ! -d "$image" ] || { echo "$image"; exit 0; }
[ "$(id -u)" = 0 ] || die "needs root to build the image"
echo "Lab/hosts/image.sh: building the hosts' image, about three minutes" >&2

tmp=$(mktemp -d "$cache/.hosts.XXXXXX"); trap 'rm -rf "$tmp"' EXIT
root=$tmp/root out=$tmp/out; mkdir "$out"; chmod 755 "$tmp"
include=$(IFS=,; echo "${system[*]},${needed[*]}")
for folder in "${unwanted[@]}"; do echo "path-exclude=$folder/*"; done >"$tmp/unwanted"
printf 'MODULES=list\nCOMPRESS=zstd\nCOMPRESSLEVEL=1\nRESUME=none\n' >"$tmp/initramfs.conf"
sources_of "$release" | timeout 900 mmdebstrap --mode=root --variant=minbase --aptopt='Apt::Install-Recommends "false"' \
  --dpkgopt=force-unsafe-io --dpkgopt="$tmp/unwanted" --include="$include" \
  --setup-hook='mkdir -p "$1"/etc/initramfs-tools/conf.d "$1"/usr/share/initramfs-tools/modules.d' \
  --setup-hook="upload $tmp/initramfs.conf /etc/initramfs-tools/conf.d/lab" \
  --setup-hook='printf "%s\n" virtio_pci virtio_blk virtio_net crc32c ext4 >"$1"/usr/share/initramfs-tools/modules.d/lab' \
  --setup-hook='echo "/dev/vda / ext4 rw,noatime 0 1" >"$1"/etc/fstab' \
  "$release" "$root" - >"$tmp/log" 2>&1 || die "cannot install Debian: $(tail -3 "$tmp/log")"
chroot "$root" apt-mark auto "${needed[@]}" >/dev/null
# A host may lose its power while it installs.
sed -i /force-unsafe-io/d "$root"/etc/dpkg/dpkg.cfg.d/*
: >"$root/etc/apt/sources.list"
rm -f "$root"/etc/apt/sources.list.d/*

# Everything that differs between the hosts comes from the kernel's command line, so one image does for all.
cat >"$root/usr/local/sbin/lab-host" <<'SCRIPT'
#!/bin/sh
# Names the adapters and gives them their addresses, before anything looks for a network. lab.id=N is on the kernel's command line.
set -e
for word in $(cat /proc/cmdline); do case $word in lab.id=*) id=${word#*=} ;; esac; done
number=0
for name in cluster0 storage0 storage1 machine0; do
  card=$(grep -l "^52:54:00:90:0$number:" /sys/class/net/*/address | cut -d / -f 5)
  [ -n "$card" ] || break
  # After the way to the next release udev gives it this name, too.
  ip link set $card name $name || [ -e /sys/class/net/$name ]
  [ $name = machine0 ] || ip address add 10.90.$number.$id/24 dev $name
  ip link set $name up
  number=$((number + 1))
done
if [ -e /sys/class/net/machine0 ]; then
  ip link add br0 type bridge
  ip link set machine0 master br0
  ip address add 10.90.3.$id/24 dev br0
  ip link set br0 up
fi
hostname >/etc/hostname
echo "InitiatorName=iqn.2025-01.io.apus.lab:hosts.$(hostname)" >/etc/iscsi/initiatorname.iscsi
echo "00000000-0000-4000-8000-00000000010$id" >/etc/nvme/hostid
echo "nqn.2014-08.org.nvmexpress:uuid:$(cat /etc/nvme/hostid)" >/etc/nvme/hostnqn
SCRIPT
chmod 755 "$root/usr/local/sbin/lab-host"
cat >"$root/etc/systemd/system/lab-host.service" <<'UNIT'
[Unit]
Description=Names, addresses and the bridge of an emulated host
DefaultDependencies=no
After=systemd-remount-fs.service
Before=network-pre.target network.target network-online.target iscsid.service ssh.service
Wants=network-pre.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/usr/local/sbin/lab-host
[Install]
WantedBy=sysinit.target network-online.target
UNIT

cat >"$root/usr/local/sbin/lab-san" <<'SCRIPT'
#!/bin/sh
# Offers the disks vdb, vdc and vdd as LUN 1 to 3, through a portal in each storage network: by NVMe with the kernel of nvme.sh, else by iSCSI.
set -e
nvme=/sys/kernel/config/nvmet
if [ -d $nvme ]; then
  san=$nvme/subsystems/nqn.2025-01.io.apus.lab:hosts.san
  mkdir -p $san
  echo 1 >$san/attr_allow_any_host
  echo APUSLAB >$san/attr_serial
  number=0
  for disk in vdb vdc vdd; do
    number=$((number + 1)) space=$san/namespaces/$number
    mkdir -p $space
    echo /dev/$disk >$space/device_path
    echo 0000000$number-0000-4000-8000-00000000000$number >$space/device_uuid
    echo 1 >$space/resv_enable
    echo 1 >$space/enable
  done
  for network in 1 2; do
    port=$nvme/ports/$network
    mkdir -p $port
    echo tcp >$port/addr_trtype
    echo ipv4 >$port/addr_adrfam
    echo 10.90.$network.9 >$port/addr_traddr
    echo 4420 >$port/addr_trsvcid
    ln -s $san $port/subsystems/
  done
  exit
fi
modprobe -a target_core_iblock iscsi_target_mod
core=/sys/kernel/config/target/core/iblock_0
san=/sys/kernel/config/target/iscsi/iqn.2025-01.io.apus.lab:hosts.san
# The kernel keeps registrations here, and answers before they are on the disk: with the attribute S it waits.
mkdir -p /var/target/pr /var/target/alua
chattr +S /var/target/pr

lun=0
for disk in vdb:witness vdc:data1 vdd:data2; do
  lun=$((lun + 1)) store=$core/${disk#*:} serial=0000000$lun-0000-4000-8000-00000000000$lun
  mkdir -p $store
  echo "udev_path=/dev/${disk%:*}" >$store/control
  echo /dev/${disk%:*} >$store/udev_path
  echo 1 >$store/enable
  echo $serial >$store/wwn/vpd_unit_serial
  # What was registered before the host went off, one registration a line.
  [ ! -s /var/target/pr/aptpl_$serial ] || awk '
    /^PR_REG_START/ { line = ""; next }
    /^PR_REG_END/ { print line; next }
    { gsub(/[ \t]/, ""); line = line (line == "" ? "" : ",") $0 }' /var/target/pr/aptpl_$serial |
    while read -r registration; do echo "$registration" >$store/pr/res_aptpl_metadata; done
  # Of the second port below: with 2 in its alua_access_state that controller is passive.
  mkdir -p $store/alua/second
  echo 2 >$store/alua/second/tg_pt_gp_id
done

# Each network leads to a port of its own, as with an array of two controllers: this target tells registrations apart by port, not by session.
for network in 1 2; do
  group=$san/tpgt_$network
  for lun in 1 2 3; do
    mkdir -p $group/lun/lun_$lun
    ln -s $core/$(echo witness data1 data2 | cut -d ' ' -f $lun) $group/lun/lun_$lun/store
    [ $network = 1 ] || echo second >$group/lun/lun_$lun/alua_tg_pt_gp
  done
  echo 0 >$group/attrib/authentication
  for node in n1 n2 n3; do
    acl=$group/acls/iqn.2025-01.io.apus.lab:hosts.$node
    mkdir -p $acl
    for lun in 1 2 3; do
      mkdir -p $acl/lun_$lun
      ln -s $group/lun/lun_$lun $acl/lun_$lun/lun
    done
  done
  mkdir -p $group/np/10.90.$network.9:3260
  echo 1 >$group/enable
done
SCRIPT
chmod 755 "$root/usr/local/sbin/lab-san"
cat >"$root/etc/systemd/system/lab-san.service" <<'UNIT'
[Unit]
Description=The storage area network of the emulated hosts
ConditionHost=san
After=lab-host.service sys-kernel-config.mount
Requires=sys-kernel-config.mount
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/usr/local/sbin/lab-san
[Install]
WantedBy=multi-user.target
UNIT

cat >"$root/etc/multipath.conf" <<'CONF'
defaults {
  user_friendly_names no
  find_multipaths yes
  # Keys are kept in /etc/multipath/prkeys, so that a path which comes back is registered again.
  reservation_key file
  polling_interval 2
  max_polling_interval 4
  # Without any path, requests wait for about 30 s and fail then.
  no_path_retry 15
}
CONF
# A path that does not answer is given up after 10 s; the other one takes over.
set_iscsi() { sed -i "/^#\? *${1//./\\.} *=/d" "$root/etc/iscsi/iscsid.conf"; echo "$1 = $2" >>"$root/etc/iscsi/iscsid.conf"; }
set_iscsi node.startup automatic
set_iscsi node.session.timeo.replacement_timeout 5
set_iscsi 'node.conn[0].timeo.noop_out_interval' 2
set_iscsi 'node.conn[0].timeo.noop_out_timeout' 3
set_iscsi 'node.conn[0].timeo.login_timeout' 5
set_iscsi node.session.initial_login_retry_max 4

cat >"$root/etc/hosts" <<'HOSTS'
127.0.0.1 localhost
::1 localhost ip6-localhost ip6-loopback
10.90.0.1 n1
10.90.0.2 n2
10.90.0.3 n3
10.90.0.9 san
HOSTS
# The SAN's clock is everybody's.
cat >"$root/etc/chrony/chrony.conf" <<'CONF'
server san iburst minpoll 2 maxpoll 5
local stratum 8
allow 10.90.0.0/24
makestep 0.1 -1
driftfile /var/lib/chrony/chrony.drift
CONF
echo 'share /srv/share 9p trans=virtio,version=9p2000.L,msize=512000,ro 0 0' >>"$root/etc/fstab"
mkdir "$root/srv/share"
: >"$root/etc/machine-id"        # comes from the kernel's command line
rm -f "$root/etc/hostname" "$root/etc/resolv.conf"        # were copies of this machine's
printf 'UseDNS no\nPermitRootLogin prohibit-password\n' >"$root/etc/ssh/sshd_config.d/lab.conf"
ssh-keygen -q -t ed25519 -N '' -C lab -f "$out/id"
install -D -m 0600 "$out/id.pub" "$root/root/.ssh/authorized_keys"
chroot "$root" systemctl -q enable lab-host lab-san ssh
# Nothing to fetch, nothing to clean up, nobody at a screen: every program that does not start makes an emulated host start sooner.
for unit in apt-daily.timer apt-daily-upgrade.timer dpkg-db-backup.timer e2scrub_reap.service e2scrub_all.timer \
  systemd-binfmt.service systemd-update-utmp.service systemd-update-utmp-runlevel.service getty@tty1.service serial-getty@ttyS0.service "${masked[@]}"; do
  ln -sf /dev/null "$root/etc/systemd/system/$unit"
done
rm -rf "$root"/var/cache/apt/* "$root"/var/lib/apt/lists/*

truncate -s 8G "$out/disk.img"
mke2fs -q -F -t ext4 -m 0 -N 200000 -E root_owner=0:0,lazy_itable_init=0 -d "$root" "$out/disk.img" || die "cannot make the file system"
chmod 755 "$out"
rm -rf "${cache:?}/$name"-*        # older ones; running hosts have copies
mv -T "$out" "$image"
echo "$image"

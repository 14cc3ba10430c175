#!/bin/bash
# base.sh RELEASE - builds the Debian part of the installer image, and prints the directory that contains it:
#
#   root/        the system of a host, without Apus
#   installer/   the unpacked RAM disk of Debian's installer
#
# The result is cached until this script or Debian's package lists change. Needs root and a Debian mirror.
# shellcheck disable=SC2016  # apt and the hooks of mmdebstrap expand these expressions.
set -euo pipefail
release=$1
cache=${APUS_INSTALLER_CACHE:-/var/cache/apus-installer}
die() { echo "make installer: $*" >&2; exit 1; }
case $release in
  bookworm) version=12 ;;
  trixie) version=13 ;;
  *) die "DEBIAN must be bookworm or trixie, not \"$release\"" ;;
esac

# The system has no os-prober, LVM or mdadm, because they would scan the disks of guests.
packages=(
  linux-image-amd64 initramfs-tools systemd-sysv udev dbus libpam-systemd kmod e2fsprogs dosfstools fdisk squashfs-tools
  grub2-common grub-pc-bin grub-efi-amd64-bin grub-efi-amd64-signed shim-signed efibootmgr ucf
  firmware-{linux-free,bnx2,bnx2x,qlogic,realtek} intel-microcode amd64-microcode
  ifupdown bridge-utils iproute2 iputils-ping netbase ethtool nftables chrony openssh-server ca-certificates curl openssl
  open-iscsi multipath-tools nvme-cli sg3-utils lsscsi nfs-common cifs-utils fence-agents ipmitool
  sudo less nano procps pciutils tzdata bash-completion python3 bzip2 xz-utils zstd
  corosync dmsetup fuse3 restic qemu-system-x86 qemu-utils qemu-block-extra ovmf swtpm swtpm-tools libiscsi7 libnbd0 libsqlite3-0
  cryptsetup-bin
  fonts-clear-sans libjs-marked node-qrcode-generator node-react node-react-dom node-xterm novnc
)

# The packages come from the mirrors of the build system.
mirror() { apt-get indextargets --format '$(SITE)' 'Created-By: Packages' "Label: $1" | sed -n 1p | grep . || echo "$2"; }
main=$(mirror Debian http://deb.debian.org/debian) security=$(mirror Debian-Security http://deb.debian.org/debian-security)
mkdir -p "$cache"
tmp=$(mktemp -d "$cache/.base.XXXXXX"); trap 'rm -rf --one-file-system "$tmp"' EXIT
chmod 755 "$tmp"
for suite in "$main $release" "$main $release-updates" "$security $release-security"; do
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $suite main non-free-firmware" >>"$tmp/sources.list"
  timeout 120 /usr/lib/apt/apt-helper -o APT::Sandbox::User=root download-file "${suite/ //dists/}/InRelease" \
    "$tmp/${suite#* }.release" >/dev/null || die "cannot read ${suite#* } from ${suite% *}. Check the network."
done
base=$cache/base-$release-$(cat "$0" "$tmp"/*.release | sha256sum | cut -c 1-12)
[ ! -d "$base" ] || { echo "$base"; exit 0; }

echo "make installer: installing Debian $version in $cache. This takes about five minutes." >&2
mkdir "$tmp/base"
# The packages grub-pc and grub-efi-amd64 conflict. The installer adds the one that matches the host's firmware.
timeout 1100 mmdebstrap --mode=root --variant=minbase --dpkgopt=force-unsafe-io --include="${packages[*]}" \
  --setup-hook='mkdir -p "$1/etc/initramfs-tools/conf.d" && echo RESUME=none >"$1/etc/initramfs-tools/conf.d/resume"' \
  --customize-hook='mkdir "$1/var/cache/apus-installer"' \
  --customize-hook="chroot \"\$1\" env -C /var/cache/apus-installer apt-get -o APT::Sandbox::User=root download \
    grub-pc grub-efi-amd64 debian-installer-$version-netboot-amd64" \
  "$release" "$tmp/base/root" - <"$tmp/sources.list" >"$tmp/log" 2>&1 || die "cannot install Debian: $(tail -8 "$tmp/log")"

mv "$tmp"/base/root/var/cache/apus-installer/debian-installer-*.deb "$tmp/installer.deb"
mkdir "$tmp/base/installer"
dpkg-deb --fsys-tarfile "$tmp/installer.deb" | tar -xO --wildcards '*/text/debian-installer/amd64/initrd.gz' | gzip -d |
  cpio --quiet -id -D "$tmp/base/installer"
rm -rf --one-file-system "$cache/base-$release"-*
mv "$tmp/base" "$base"
echo "$base"

#!/bin/bash
# build.sh PACKAGES IMAGE - builds the installer image, with all Debian packages in the directory PACKAGES. Needs root and a Debian mirror.
#
#   DEBIAN=trixie   selects the release of the hosts (default: the release of this system)
#   ANSWERS=FILE    adds an answer file, which makes the image install without questions
#   QUICK=1         compresses faster and less, for tests
set -euo pipefail
umask 022
here=$(dirname "$(realpath "$0")")
die() { echo "make installer: $*" >&2; exit 1; }
[ $# = 2 ] || { sed -n 2,6p "$0" >&2; exit 64; }
[ "$(id -u)" = 0 ] || die "needs root to install a Debian system; run \`sudo make installer\`"
compgen -G "$1/apus-node_*.deb" >/dev/null || die "$1 has no package apus-node; run \`make package\`"
[ -z "${ANSWERS:-}" ] || PYTHONPATH=$here python3 -B -m apus_installer.answers "$ANSWERS"
packages=$(realpath "$1") image=$(realpath -m "$2")
release=${DEBIAN:-$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)}

export APUS_INSTALLER_CACHE=${APUS_INSTALLER_CACHE:-/var/cache/apus-installer}
cache=$APUS_INSTALLER_CACHE
mkdir -p "$cache" "${image%/*}"
exec 9>"$cache/lock"
flock -w 1200 9 || die "another build has run for 20 minutes; find it with \`fuser $cache/lock\`"
base=$("$here/base.sh" "$release")
tmp=$(mktemp -d "$cache/.image.XXXXXX"); trap 'rm -rf --one-file-system "$tmp"' EXIT
iso=$tmp/iso; mkdir -p "$iso"/{apus,boot/grub,.disk}
kernel=$(basename "$base"/root/usr/lib/modules/*)

# build_system OUTPUT - adds Apus to a copy of the base, and removes everything that must differ between hosts.
build_system() {
  local root=$tmp/root compression=(-comp zstd -b 1M)
  [ -z "${QUICK:-}" ] || compression=(-comp lz4)
  cp -a "$base/root" "$root"
  # The modes do not depend on the umask of the checkout.
  tar -C "$here/host" --owner=0 --group=0 --mode=u=rwX,go=rX -c . | tar -C "$root" -x
  cp "$packages"/*.deb "$root/tmp/"
  # shellcheck disable=SC2016
  unshare --mount --pid --fork chroot "$root" env DEBIAN_FRONTEND=noninteractive LC_ALL=C.UTF-8 TMPDIR=/tmp sh -euc '
    mount -t proc proc /proc
    printf "#!/bin/sh\nexit 101\n" >/usr/sbin/policy-rc.d; chmod +x /usr/sbin/policy-rc.d
    install="apt-get -qq -y --no-install-recommends install"
    $install --simulate /tmp/*.deb || apt-get -qq update
    $install /tmp/*.deb
    useradd --create-home --shell /bin/bash --groups sudo admin
    systemctl enable apus-host-identity.service apus-first-boot.service apus-screen.timer
    systemctl disable rpcbind.service rpcbind.socket      # An NFSv3 mount starts it.
    rm /usr/sbin/policy-rc.d' >"$tmp/log" 2>&1 </dev/null || die "cannot install the packages: $(tail -8 "$tmp/log")"
  rm -rf "$root"/{tmp/*,var/lib/apt/lists/*,var/cache/apt/*,etc/apt/sources.list.d/*,etc/dpkg/dpkg.cfg.d/99mmdebstrap} \
    "$root"/etc/{hostname,resolv.conf,ssh/ssh_host_*,iscsi/initiatorname.iscsi,nvme/host{id,nqn}} "$root/var/lib/dbus/machine-id"
  : >"$root/etc/machine-id"
  printf 'deb http://deb.debian.org/%s main non-free-firmware\n' "debian $release" "debian $release-updates" \
    "debian-security $release-security" >"$root/etc/apt/sources.list"
  mksquashfs "$root" "$1" -quiet -no-progress "${compression[@]}" 2>"$tmp/log" || die "cannot compress the system: $(tail -4 "$tmp/log")"
}

# The RAM disk has the programs of Debian's installer, and those drivers of the host's kernel that can reach the medium or a keyboard.
build_ram_disk() {
  local root=$tmp/initrd drivers=$base/root/usr/lib/modules/$kernel/kernel/drivers modules
  cp -a "$base/installer" "$root"
  rm -rf "$root"/lib/modules/* "$root"/lib/debian-installer*.d/S*{brltty,speakup,rescue-check,auto-install} \
    "$root/lib/udev/rules.d/brltty.rules"
  mapfile -t modules < <(find "$drivers"/{ata,hid,usb/host,usb/storage,virtio} -name '*.ko*' -printf '%f\n' | sed 's/\.ko.*//')
  modules+=(sd_mod sr_mod virtio_blk virtio_scsi hv_storvsc hyperv_keyboard vmw_pvscsi isofs squashfs loop)
  chroot "$base/root" modprobe --set-version "$kernel" --all --show-depends "${modules[@]}" |
    awk '$1 == "insmod" { print substr($2, 2) }' | sort -u |
    (cd "$base/root" && xargs cp --parents -t "$root" "lib/modules/$kernel"/modules.{order,builtin,builtin.modinfo})
  chroot "$root" depmod "$kernel"
  mkdir "$root/apus"
  cp -r "$here/apus_installer" "$here/menu" "$root/apus/"
  echo "$uuid" >"$root/apus/medium-uuid"
  echo 'export MENU=/apus/menu' >"$root/lib/debian-installer.d/S69apus"
  # The other components of Debian's installer never run, and loading their dialogs takes time.
  find "$root/var/lib/dpkg/info" -name '*.templates' ! -name 'cdebconf*' ! -name 'rootskel.*' ! -name 'di-utils.*' \
    ! -name '*preseed*' -delete
  cp "$here/templates" "$root/var/lib/dpkg/info/apus.templates"
  # With this file, the installer runs on one console instead of all. Nothing may load it, because the loader tries to mount every disk.
  : >"$root/preseed.cfg"
  rm "$root"/lib/debian-installer-startup.d/S*initrd-preseed "$root/bin/mountmedia"
  (cd "$root" && find . | cpio --quiet -o -H newc -R 0:0) | zstd -q -o "$iso/apus/initrd"
}

build_boot_loaders() {
  local efi=$tmp/efi.img grub=$base/root/usr/lib/grub
  cp "$here/grub.cfg" "$iso/boot/grub/"
  cp "$base/root/boot/vmlinuz-$kernel" "$iso/apus/vmlinuz"
  chroot "$base/root" grub-mkimage -O i386-pc-eltorito -p /boot/grub biosdisk iso9660 normal linux serial terminal test \
    >"$iso/boot/grub/bios.img"
  # Debian's signed GRUB finds the medium by this file.
  echo "Apus installer" >"$iso/.disk/info"
  mkfs.vfat -C "$efi" 8192 >/dev/null
  mmd -i "$efi" ::EFI ::EFI/BOOT
  mcopy -i "$efi" "$base/root/usr/lib/shim/shimx64.efi.signed" ::EFI/BOOT/BOOTX64.EFI
  mcopy -i "$efi" "$grub/x86_64-efi-signed/gcdx64.efi.signed" ::EFI/BOOT/grubx64.efi
}

system_inputs() {
  echo "${QUICK:-}"; declare -f build_system; cat "$packages"/*.deb
  tar -C "$here/host" --sort=name --mtime=@0 -c .
}

system=$base/system-$(system_inputs | sha256sum | cut -c 1-12).squashfs
if [ ! -f "$system" ]; then
  echo "make installer: adding the Apus packages and compressing the system"
  build_system "$tmp/system.squashfs"
  rm -f "$base"/system-*.squashfs; mv "$tmp/system.squashfs" "$system"
fi
ln "$system" "$iso/apus/system.squashfs"
[ -z "${ANSWERS:-}" ] || cp "$ANSWERS" "$iso/apus-answers.txt"
# The UUID of an ISO file system is its modification time.
uuid=$(date -u +%Y-%m-%d-%H-%M-%S-00)
build_ram_disk
build_boot_loaders
xorriso -report_about SORRY -as mkisofs -o "$image.partial" -r -J -iso-level 3 -V APUS_INSTALLER --modification-date="${uuid//-/}" \
  --grub2-mbr "$base/root/usr/lib/grub/i386-pc/boot_hybrid.img" --protective-msdos-label -partition_offset 16 \
  -b boot/grub/bios.img -no-emul-boot -boot-load-size 4 -boot-info-table --grub2-boot-info \
  -append_partition 2 0xef "$tmp/efi.img" -eltorito-alt-boot -e --interval:appended_partition_2:all:: -no-emul-boot \
  "$iso" 2>"$tmp/log" || die "cannot write $image: $(tail -4 "$tmp/log")"
mv "$image.partial" "$image"
ls -sh "$image"

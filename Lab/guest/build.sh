#!/bin/bash
# build.sh [--drivers SET] [OUT] - builds the lab's guest from Debian's packages: vmlinuz and initrd.zst (busybox and our programs).
#
#   --drivers virtio          the cloud kernel with virtio drivers (default)
#   --drivers without-virtio  the generic kernel with drivers for SATA, IDE, PVSCSI, e1000, e1000e and vmxnet3
#   --drivers all             the generic kernel with both sets, and virtio-scsi
#
# Prints the folder that holds them, /var/cache/apus-lab/guest-KERNEL-HASH, where HASH covers the sources beside this script, so
# an unchanged guest is never built twice. With OUT the two files are copied there as well. Debian packages: busybox-static cpio
# gcc libc6-dev zstd; the kernel is fetched with apt-get download, not installed.
set -euo pipefail
here=$(dirname "$(realpath "$0")")
cache=${APUS_LAB_CACHE:-/var/cache/apus-lab}

die() { echo "Lab/guest/build.sh: $*" >&2; exit 1; }
for tool in busybox cpio gcc zstd apt-get dpkg-deb; do
  command -v $tool >/dev/null || die "$tool is missing; run \`make setup\`"
done

drivers=virtio
if [ "${1:-}" = --drivers ]; then drivers=${2:-}; shift 2 || :; fi
# Modules in load order, without their dependencies. The common ones handle VLANs, the power button and kernel panics.
common='8021q evdev button pvpanic-mmio'
virtio='virtio_pci virtio_net virtio_blk virtio_balloon virtio_console'
emulated='sd_mod sr_mod ata_piix ahci vmw_pvscsi e1000 e1000e vmxnet3'
# The cloud kernel boots faster, but lacks most drivers for emulated devices.
case $drivers in
  virtio) metapackage=linux-image-cloud-amd64 wanted="$virtio $common" ;;
  without-virtio) metapackage=linux-image-amd64 wanted="$emulated $common" ;;
  all) metapackage=linux-image-amd64 wanted="$virtio $emulated virtio_scsi $common" ;;
  *) die "--drivers takes virtio, without-virtio or all" ;;
esac

# add_module NAME - copies a module from the unpacked kernel package, and appends it to the load order after its dependencies.
add_module() {
  local name=${1//-/_} pattern=${1//[-_]/[-_]} file dependencies dependency
  local copy=$tmp/modules/$name.ko
  [ ! -e "$copy" ] || return 0
  # Debian 13 compresses its modules, and builds some into the kernel.
  file=$(find "$tmp/kernel" -name "$pattern.ko" -o -name "$pattern.ko.xz")
  case $file in
    *.xz) busybox xzcat "$file" >"$copy" ;;
    *.ko) install -m 0644 "$file" "$copy" ;;
    *) grep -rq --include=modules.builtin "/$pattern.ko$" "$tmp/kernel" && return; die "$package has no module $name" ;;
  esac
  dependencies=$(LC_ALL=C sed -zn 's/^depends=//p' "$copy" | tr ',\0' '  ')
  for dependency in $dependencies; do add_module "$dependency"; done
  echo "$name" >>"$tmp/modules/order"
}

mkdir -p "$cache"
exec 9>"$cache/.lock"; flock 9        # two labs may start at once

hash=$(cd "$here" && cat build.sh init ./*.h ./*.c /bin/busybox - <<<"$drivers" | sha256sum | cut -c 1-12)
guest=$({ ls -dt "$cache"/guest-*-"$hash" 2>/dev/null || :; } | head -1)
# Debian's kernel package has the version in its name; the metapackage says which is current, as far as the package lists know. Asking takes
# seconds, so it is done once for each of their updates; and a guest that was built before is good enough when they are not there.
if [ -z "$guest" ] || [ /var/lib/apt/lists -nt "$guest" ]; then
  package=$({ apt-cache depends $metapackage 2>/dev/null || :; } | awk '/Depends: linux-image/ {print $2; exit}')
  [ -n "$package$guest" ] || die "apt knows no $metapackage; run \`apt-get update\` with a network"
  kernel=${package#linux-image-}
  [ -z "$package" ] || guest=$cache/guest-$kernel-$hash
  [ ! -d "$guest" ] || touch "$guest"
fi

if [ ! -d "$guest" ]; then
  tmp=$(mktemp -d "$cache/.build.XXXXXX"); trap 'rm -rf "$tmp"' EXIT
  modules=$cache/kernel-$kernel-$drivers-$(sha256sum <"$here/build.sh" | cut -c 1-8)
  if [ ! -d "$modules" ]; then
    mkdir "$tmp/package"; chmod 755 "$tmp"; chmod 777 "$tmp/package"      # apt downloads as the user _apt
    (cd "$tmp/package" && timeout 300 apt-get -qq download "$package" >log 2>&1) \
      || die "cannot download $package; if Debian has a newer one by now, run \`apt-get update\`: $(tail -2 "$tmp/package/log")"
    dpkg-deb -x "$tmp/package"/linux-image-*.deb "$tmp/kernel"
    mkdir "$tmp/modules"
    install -m 0644 "$tmp"/kernel/boot/vmlinuz-* "$tmp/modules/vmlinuz"
    for module in $wanted; do add_module "$module"; done
    mv -T "$tmp/modules" "$modules"
  fi

  mkdir -p "$tmp"/root/{bin,apus,lib/modules,proc,sys,dev} "$tmp/guest"
  cp /bin/busybox "$tmp/root/bin/"
  cp "$modules"/*.ko "$modules/order" "$tmp/root/lib/modules/"
  install -m 0755 "$here/init" "$tmp/root/init"
  for program in "$here"/*.c; do
    gcc -O2 -Wall -Wextra -Werror -static -s -o "$tmp/root/apus/$(basename "$program" .c)" "$program"
  done
  (cd "$tmp/root" && find . | LC_ALL=C sort | cpio -o -H newc -R 0:0 --quiet | zstd -q -19) >"$tmp/guest/initrd.zst"
  install -m 0644 "$modules/vmlinuz" "$tmp/guest/vmlinuz"
  chmod 755 "$tmp/guest"
  mv -T "$tmp/guest" "$guest"
fi

if [ $# -ge 1 ]; then
  mkdir -p "$1"; install -m 0644 "$guest/vmlinuz" "$guest/initrd.zst" "$1/"
fi
echo "$guest"

#!/bin/bash
# build.sh - builds the minimal guest unless it is cached, and prints the directory with these files:
#
#   kernel       the Multiboot kernel of main.c
#   steps        the Multiboot kernel of steps.c
#   boot-sector  the boot sector for image.sh
#   payload      2 MiB for image.sh: the kernel, 4 KiB for options at 60 KiB, and random data from 64 KiB
#
# Debian packages: gcc binutils.
set -euo pipefail
umask 022
cache=$(realpath -m "${APUS_LAB_CACHE:-/var/cache/apus-lab}")
cd "$(dirname "$(realpath "$0")")"
guest=$cache/minimal-$(cat build.sh kernel.ld ./*.[chS] | sha256sum | cut -c 1-12)

build() {
  local program
  mkdir "$tmp/guest"
  for program in *.[cS]; do
    gcc -m32 -O1 -Wall -Wextra -Werror -ffreestanding -fno-pic -fno-stack-protector -fcf-protection=none -mgeneral-regs-only \
      -fno-strict-aliasing -c -o "$tmp/${program%.?}.o" "$program"
  done
  local common=("$tmp"/{start,library,board,virtio,disk,adapter,network,tcp}.o)
  ld -m elf_i386 -T kernel.ld -o "$tmp/guest/kernel" "${common[@]}" "$tmp"/{journal,bulk,main}.o
  ld -m elf_i386 -T kernel.ld -o "$tmp/guest/steps" "${common[@]}" "$tmp/steps.o"
  ld -m elf_i386 -Ttext 0x7c00 -e 0x7c00 -z noexecstack -o "$tmp/boot-sector" "$tmp/boot-sector.o"
  objcopy -O binary -j .text "$tmp/boot-sector" "$tmp/guest/boot-sector"
  cp "$tmp/guest/kernel" "$tmp/guest/payload"
  dd if=/dev/urandom of="$tmp/guest/payload" bs=64K seek=1 count=31 iflag=fullblock status=none
  chmod 644 "$tmp"/guest/*
  mv -T "$tmp/guest" "$guest"
}

if [ ! -d "$guest" ]; then
  mkdir -p "$cache"
  # Several labs can start at once.
  exec 9>"$cache/.minimal.lock"
  flock 9
  tmp=$(mktemp -d "$cache/.minimal.XXXXXX")
  trap 'rm -rf "$tmp"' EXIT
  [ -d "$guest" ] || build
fi
echo "$guest"

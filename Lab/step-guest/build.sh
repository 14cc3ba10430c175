#!/bin/bash
# build.sh - builds the guest in steps.c, unless it is cached, and prints the path of the kernel.
set -euo pipefail
here=$(dirname "$(realpath "$0")")
cache=${APUS_LAB_CACHE:-/var/cache/apus-lab}
kernel=$cache/steps-$(cat "$here/build.sh" "$here/steps.c" | sha256sum | cut -c 1-12).elf

if [ ! -e "$kernel" ]; then
  mkdir -p "$cache"
  tmp=$(mktemp -d "$cache/.steps.XXXXXX"); trap 'rm -rf "$tmp"' EXIT
  gcc -m32 -O1 -Wall -Wextra -Werror -ffreestanding -fno-pic -fno-stack-protector -fcf-protection=none -mgeneral-regs-only \
    -c -o "$tmp/steps.o" "$here/steps.c"
  ld -m elf_i386 -N -Ttext 0x100000 --no-warn-rwx-segments -o "$tmp/steps.elf" "$tmp/steps.o"
  chmod 644 "$tmp/steps.elf"
  mv "$tmp/steps.elf" "$kernel"
fi
echo "$kernel"

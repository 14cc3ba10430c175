#!/bin/bash
# unpack.sh [--drivers SET] - unpacks the lab guest for a direct kernel boot, and prints the cached directory with vmlinux and initrd.
#
# QEMU loads both files into memory and starts the kernel at its PVH entry point. An emulated guest then skips the boot loader's
# 500 disk reads, the decompression and the module signature checks. Debian packages: binutils lz4 xz-utils, and those of build.sh.
set -euo pipefail
umask 022
die() { echo "Lab/guest/unpack.sh: $*" >&2; exit 1; }
guest=$("$(dirname "$(realpath "$0")")/build.sh" "$@")
unpacked=$guest/unpacked-$(sha256sum <"$0" | cut -c 1-8)

# Two labs may start at once.
exec 9<"$guest"
flock 9
if [ ! -d "$unpacked" ]; then
  tmp=$(mktemp -d "$guest/.unpack.XXXXXX")
  trap 'rm -rf "$tmp"' EXIT
  mkdir "$tmp/root" "$tmp/out"

  # field OFFSET BYTES - prints a field of the kernel's setup header (Documentation/arch/x86/boot.rst).
  field() { od -An -j "$1" -N "$2" -t "u$2" "$guest/vmlinuz"; }
  start=$((($(field 0x1f1 1) + 1) * 512 + $(field 0x248 4)))
  # The last four bytes of the payload are its unpacked size.
  length=$(($(field 0x24c 4) - 4))
  dd if="$guest/vmlinuz" of="$tmp/payload" bs=1M iflag=skip_bytes,count_bytes skip=$start count=$length status=none
  case $(od -An -N 2 -t x1 "$tmp/payload") in
    ' 02 21') decompressor=lz4 ;;
    ' 28 b5') decompressor=zstd ;;
    ' fd 37') decompressor=xz ;;
    *) die "$guest/vmlinuz is not compressed with lz4, zstd or xz; add its format to this script" ;;
  esac
  command -v $decompressor >/dev/null || die "$decompressor is missing; run \`make setup\`"
  $decompressor -dc <"$tmp/payload" >"$tmp/out/vmlinux"

  zstd -dc "$guest/initrd.zst" | cpio -id --quiet -D "$tmp/root"
  # objcopy also drops the signature.
  for module in "$tmp"/root/lib/modules/*.ko; do objcopy --remove-section .BTF "$module"; done
  (cd "$tmp/root" && find . | LC_ALL=C sort | cpio -o -H newc -R 0:0 --quiet) >"$tmp/out/initrd"
  mv -T "$tmp/out" "$unpacked"
fi
echo "$unpacked"

#!/bin/bash
# image.sh OUT [--size MiB] [OPTION...] - writes a raw disk image that boots the minimal guest with BIOS.
#
# The only option of the guest is apus.journal (Tests/README.md). The default size is 64 MiB, and the minimum is 19 MiB.
#
#   0       boot sector, with the checksum of the payload
#   1 MiB   journal area, 16 MiB of zeros, as in Lab/guest/image.sh
#   17 MiB  payload, 2 MiB: the kernel, the options and random data. The guest boots only if all of it is intact.
set -euo pipefail
die() { echo "Lab/minimal-guest/image.sh: $*" >&2; exit 1; }
[ $# -ge 1 ] || { sed -n 2,8p "$0"; exit 64; }
out=$1 size=64 options=''
shift
while [ $# -gt 0 ]; do
  if [ "$1" = --size ]; then
    [[ ${2:-} =~ ^[0-9]{1,6}$ ]] || die "--size takes a number of MiB"
    size=$((10#$2))
    shift 2
  else
    [[ $1 =~ ^apus\.journal=[[:graph:]]+$ ]] || die "invalid option \"$1\": the minimal guest supports only apus.journal"
    options+=" $1"
    shift
  fi
done
[ "$size" -ge 19 ] || die "--size must be at least 19"
[ ${#options} -lt 1024 ] || die "the options must be shorter than 1024 characters"

guest=$("$(dirname "$(realpath "$0")")/build.sh")
image=$(mktemp "$(dirname "$out")/.image.XXXXXX")
trap 'rm -f "$image"' EXIT
# write_at OFFSET - copies standard input into the image.
write_at() { dd of="$image" bs=1M seek="$1" oflag=seek_bytes conv=notrunc status=none; }

payload=$((17 << 20))
write_at 0 <"$guest/boot-sector"
write_at $payload <"$guest/payload"
printf %s "$options" | write_at $((payload + 0xf000))
crc=$(tail -c +$((payload + 1)) "$image" | cksum)
crc=${crc%% *}
printf -v bytes '\\x%02x' $((crc & 255)) $((crc >> 8 & 255)) $((crc >> 16 & 255)) $((crc >> 24))
printf %b "$bytes" | write_at 436
truncate -s "${size}M" "$image"
chmod 644 "$image"
mv -T "$image" "$out"

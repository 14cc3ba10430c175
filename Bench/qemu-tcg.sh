#!/bin/bash
# qemu-tcg.sh ARGUMENT... - libvirt's emulator under TCG: runs QEMU with 64 KiB less guest memory.
#
# Apus does the same under TCG, because QEMU otherwise loses guest writes in a live migration (Docs/decisions/0016-tcg-loses-writes.md). The size
# changes how QEMU tracks dirty pages, so both sides of a benchmark need it. libvirt rounds the memory of a domain up to whole MiB.
set -euo pipefail
arguments=() previous=
for argument in "$@"; do
  if [ "$previous" = -m ]; then
    # libvirt 9 passes MiB, and later versions pass KiB.
    if [[ $argument =~ ^[0-9]+$ ]]; then kibibytes=$((argument * 1024))
    elif [[ $argument =~ ^size=([0-9]+)k$ ]]; then kibibytes=${BASH_REMATCH[1]}
    else echo "qemu-tcg.sh: cannot reduce the memory size \"$argument\"" >&2; exit 1; fi
    argument=size=$((kibibytes - 64))k
  elif [[ $argument =~ ^(.*\"id\":\"pc\.ram\".*\"size\":)([0-9]+)(.*)$ ]]; then
    argument=${BASH_REMATCH[1]}$((BASH_REMATCH[2] - 65536))${BASH_REMATCH[3]}
  fi
  arguments+=("$argument") previous=$argument
done
exec /usr/bin/qemu-system-x86_64 "${arguments[@]}"

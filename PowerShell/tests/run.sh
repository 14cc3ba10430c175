#!/bin/bash
# run.sh TEST [PREFIX] - installs the module from its package in a temporary home directory, and runs PowerShell/tests/TEST.ps1 there.
#
# The test gets a new lab with the options in its line "# Lab:". With PREFIX, it uses that running lab instead.
# It runs on the host, or in the network namespace of the node in its line "# Node:".
set -euo pipefail
[ $# -ge 1 ] || { sed -n 2,5p "$0" >&2; exit 64; }
checkout=$(realpath "$(dirname "$(realpath "$0")")/../..")
script=$checkout/PowerShell/tests/$1.ps1
pwsh=/var/cache/apus-lab/powershell/bin/pwsh
[ -x $pwsh ] || { echo "PowerShell is not installed. Run: Lab/setup.sh browser" >&2; exit 1; }
PATH=$(cd "$checkout" && realpath "${APUS_PROGRAMS:-.build/debug}"):$PATH

# The nodes share /tmp with the host, and QEMU runs as another user.
work=$(mktemp -d /tmp/apus-powershell-XXXXXX)
chmod 755 "$work"
options=$(sed -n 's/^# Lab: //p' "$script")
prefix=${2:-$(printf 'p%.5s' "${1,,}")}
[ $# = 1 ] || options=

finish() {
  local status=$? log logs=/var/tmp/apus-test-logs/$prefix-$$
  if [ -n "$options" ]; then
    if [ $status != 0 ]; then
      mkdir -p "$logs"
      for log in /run/apus-lab/"$prefix"*/n*/run/apusd.log; do [ ! -f "$log" ] || cp "$log" "$logs/$(cut -d/ -f4,5 <<<"$log" | tr / -).log"; done
      echo "Lab logs: $logs" >&2
    fi
    apus lab down --prefix "$prefix" >/dev/null
  fi
  rm -rf "$work"
}
trap finish EXIT

if [ -n "$options" ]; then
  apus lab down --prefix "$prefix" >/dev/null
  read -ra words <<<"$options"
  apus lab up --prefix "$prefix" "${words[@]}" >/dev/null
fi
"$checkout/Packaging/powershell-module" "$work" >/dev/null
cd "$work"
node=$(sed -n 's/^# Node: //p' "$script")
${node:+ip netns exec "$prefix-$node"} env -u PSModulePath -u XDG_DATA_HOME -u XDG_CACHE_HOME -u XDG_CONFIG_HOME \
  HOME="$work" APUS_CHECKOUT="$checkout" LAB_PREFIX="$prefix" \
  POWERSHELL_TELEMETRY_OPTOUT=1 POWERSHELL_UPDATECHECK=Off NO_COLOR=1 \
  timeout --foreground 900 $pwsh -NoProfile -NonInteractive -File "$script" </dev/null

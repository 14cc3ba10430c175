#!/bin/bash
# with-restic.sh CODENAME COMMAND... - runs a command with the restic of another Debian release. Needs root.
# Only the command and its children see that restic, as /usr/bin/restic.
set -euo pipefail
die() { echo "Lab/with-restic.sh: $*" >&2; exit 1; }
[ $# -ge 2 ] || die "usage: Lab/with-restic.sh CODENAME COMMAND..."
[ ! -e /usr/local/bin/restic ] || die "/usr/local/bin/restic takes precedence over Debian's restic; rename it first"
release=$1
shift
restic=/var/cache/apus-build/$release/usr/bin/restic
if [ ! -x "$restic" ]; then
  "$(dirname "$(realpath "$0")")/../Packaging/in-release" "$release" sh -ec 'apt-get -qq update; apt-get -qq install -y restic'
fi
# shellcheck disable=SC2016  # The inner shell expands its arguments.
exec unshare --mount --propagation slave sh -ec 'mount --bind "$0" /usr/bin/restic; restic version; exec "$@"' "$restic" "$@"

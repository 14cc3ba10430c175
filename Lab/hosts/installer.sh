#!/bin/bash
# installer.sh single|cluster [IMAGE] - installs emulated hosts from the image of `make installer`, and runs a browser test on them.
#
# installer.py does the installation, and ConsoleTests.InstalledHostsTests the rest. KEEP=1 keeps the hosts.
set -euo pipefail
cd "$(dirname "$(realpath "$0")")/../.."
case ${1:-} in
  single) nodes=(n1) ;;
  cluster) nodes=(n1 n2) ;;
  *) sed -n 2,4p "$0" >&2; exit 64 ;;
esac
image=${2:-build-installer/apus-installer.iso} state=/var/tmp/apus-hosts
export BIN=${BIN:-.build/debug}
die() { echo "Lab/hosts/installer.sh: $*" >&2; exit 1; }
[ -f "$image" ] || die "$image does not exist. Run: make installer"
[ -x "$BIN/apusPackageTests.xctest" ] || die "$BIN has no tests. Run: make build-tests"

trap '[ -n "${KEEP:-}" ] || Lab/hosts/hosts.sh down' EXIT
Lab/hosts/hosts.sh up san
Lab/hosts/installer.py "$image" "${nodes[@]}"

mkdir "$state/guest"
Lab/hosts/guest/image.sh "$state/guest/boot"
xorriso -report_about SORRY -as mkisofs -o $state/guest.iso -b boot -no-emul-boot -boot-load-size 1 "$state/guest"
# The test program also succeeds if it finds no test.
"$BIN/apusPackageTests.xctest" --testing-library swift-testing --filter "InstalledHostsTests/$1" 2>&1 | tee $state/test.log
grep -q 'Test ".*" passed' $state/test.log || die "the browser test did not run"

#!/bin/bash
# repository.sh [PACKAGES] - publishes the packages on loopback and installs a new Debian system from that repository, without Swift.
#
# PACKAGES defaults to build-packages. Needs root and a Debian mirror. Takes about three minutes.
set -euo pipefail
cd "$(dirname "$(realpath "$0")")/.."
die() { echo "Lab/repository.sh: $*" >&2; exit 1; }
# shellcheck source=Lab/hosts/archive.sh
. Lab/hosts/archive.sh
packages=${1:-build-packages}
suite=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
work=$(mktemp -d /var/tmp/apus-repository.XXXXXX)
server='' tries=0
trap '[ -z "$server" ] || kill "$server"; rm -rf --one-file-system "$work"' EXIT
chmod 755 "$work"
publish() { SIGNING_KEY='' XDG_DATA_HOME=$work/$1 Packaging/repository.sh "$packages" "$work/public"; }

echo "== publishing"
publish key
publish key
if publish other-key 2>"$work/log"; then die "a second key replaced the published one"; fi
grep -F 'hosts would reject' "$work/log"

python3 -u -m http.server --bind 127.0.0.1 --directory "$work/public" 0 >"$work/server.log" 2>&1 &
server=$!
until port=$(grep -oP 'port \K[0-9]+' "$work/server.log"); do
  [ $((++tries)) -lt 100 ] || die "the web server did not start: $(cat "$work/server.log")"
  sleep 0.1
done
curl --noproxy '*' --fail --silent --show-error --max-time 10 --output "$work/key.gpg" "http://127.0.0.1:$port/apus-archive-keyring.gpg"
echo "deb [signed-by=$work/key.gpg] http://127.0.0.1:$port $suite main" >"$work/sources.list"

echo "== installing"
{ sources_of "$suite"; cat "$work/sources.list"; } |
  timeout 900 mmdebstrap --mode=root --variant=apt --include=apus-node --dpkgopt=force-unsafe-io \
    --aptopt='Acquire::http::Proxy::127.0.0.1 "DIRECT"' --chrooted-customize-hook='apus --version >/versions && apusd --version >>/versions' \
    "$suite" "$work/root" - >"$work/log" 2>&1 || die "the installation failed: $(tail -n 20 "$work/log")"
version=$(grep -oP 'current = "\K[^"]+' Sources/Rules/ClusterModel/ApusVersion.swift)
[ "$(cat "$work/root/versions")" = "apus $version"$'\n'"$version" ] || die "the installed programs report $(cat "$work/root/versions")"

echo "== apt rejects a modified index"
mkdir -p "$work/lists/partial"
sed -i 's/^Origin: Apus/Origin: Other/' "$work/public/dists/$suite/InRelease"
if timeout 60 apt-get -o "Dir::Etc::sourcelist=$work/sources.list" -o Dir::Etc::sourceparts=/dev/null -o "Dir::State::lists=$work/lists" \
  -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache= -o Acquire::http::Proxy::127.0.0.1=DIRECT update >"$work/log" 2>&1; then
  die "apt accepted an index with an invalid signature"
fi
grep -E 'BADSIG|[Ss]ignature' "$work/log"
echo "== done"

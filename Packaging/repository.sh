#!/bin/bash
# repository.sh PACKAGES REPOSITORY - adds the Debian packages below PACKAGES to a signed apt repository, and creates it if necessary.
#
# REPOSITORY is a directory of static files that any web server can publish. Each Debian release is a suite, and older versions stay available.
# SIGNING_KEY selects a key in your GnuPG keyring. Without it, the script creates a key once in ~/.local/share/apus/signing-key.
set -euo pipefail
shopt -s nullglob
die() { echo "make repository: $*" >&2; exit 1; }
[ $# = 2 ] || die "usage: Packaging/repository.sh PACKAGES REPOSITORY"
keyring=apus-archive-keyring.gpg

mapfile -t packages < <([ ! -d "$1" ] || find "$1" -name 'apus*.deb' | sort)
[ ${#packages[@]} != 0 ] || die "$1 contains no packages. Build them with \`make package\`."
mkdir -p "$2"
repository=$(realpath "$2")

if [ -z "${SIGNING_KEY:-}" ]; then
  export GNUPGHOME=${XDG_DATA_HOME:-$HOME/.local/share}/apus/signing-key
  SIGNING_KEY='Apus package signing key'
  [[ $(realpath -m "$GNUPGHOME")/ != "$repository"/* ]] || die "$2 would publish the private key in $GNUPGHOME. Choose another directory."
  mkdir -p "$GNUPGHOME"
  chmod 700 "$GNUPGHOME"
  trap 'gpgconf --kill gpg-agent' EXIT
  if ! gpg --quiet --list-secret-keys "$SIGNING_KEY" >/dev/null 2>&1; then
    gpg --quiet --batch --passphrase '' --quick-generate-key "$SIGNING_KEY" ed25519 sign never
    echo "Created a signing key in $GNUPGHOME. Back it up: hosts accept only updates that are signed with it."
  fi
fi
first_fingerprint() { awk -F: '$1 == "fpr" && !found { print $10; found = 1 }'; }
fingerprint=$(gpg --with-colons --list-secret-keys "$SIGNING_KEY" | first_fingerprint) || die "GnuPG has no private key \"$SIGNING_KEY\"."
if [ -f "$repository/$keyring" ]; then
  published=$(gpg --with-colons --show-keys "$repository/$keyring" | first_fingerprint)
  [ "$published" = "$fingerprint" ] ||
    die "$2 is signed with key $published, so hosts would reject key $fingerprint. Use the original key, or delete $2/$keyring and install the new key on every host."
fi

# Check all packages before the repository changes.
targets=()
for package in "${packages[@]}"; do
  version=$(dpkg-deb --field "$package" Version)
  case $version in
    *~deb12) suite=bookworm ;;
    *~deb13) suite=trixie ;;
    *) die "$package has version $version, which names no supported Debian release. Build it with \`make package\`." ;;
  esac
  target=$repository/pool/$suite/${package##*/}
  [ ! -e "$target" ] || cmp -s "$package" "$target" ||
    die "$target is already published with different contents. Hosts would not update to it. Publish a new version."
  targets+=("$target")
done
for index in "${!packages[@]}"; do
  [ -e "${targets[index]}" ] && continue
  install -D -m 644 "${packages[index]}" "${targets[index]}.partial"
  mv "${targets[index]}.partial" "${targets[index]}"
done

cd "$repository"
umask 022
for pool in pool/*; do
  suite=${pool##*/}
  # The new index replaces the old one only after it is signed.
  staging=dists/.$suite
  rm -rf "$staging"
  architectures=$(for package in "$pool"/*.deb; do dpkg-deb --field "$package" Architecture; done | sort -u | paste -sd ' ')
  for architecture in $architectures; do
    mkdir -p "$staging/main/binary-$architecture"
    apt-ftparchive --arch "$architecture" packages "$pool" >"$staging/main/binary-$architecture/Packages"
  done
  option=APT::FTPArchive::Release
  apt-ftparchive -o $option::Origin=Apus -o $option::Label=Apus -o "$option::Suite=$suite" -o "$option::Codename=$suite" \
    -o $option::Components=main -o "$option::Architectures=$architectures" release "$staging" |
    gpg --batch --local-user "$fingerprint" --digest-algo SHA512 --clearsign >"$staging.signed"
  mv "$staging.signed" "$staging/InRelease"
  rm -rf "dists/$suite"
  mv "$staging" "dists/$suite"
  echo "$suite: $(find "$pool" -name '*.deb' | wc -l) packages"
done
gpg --export "$fingerprint" >"$keyring"
echo "Publish $repository with a web server. It is signed with key $fingerprint."

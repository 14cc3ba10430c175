#!/bin/bash
# directory-server.sh create|run samba|slapd DIRECTORY ADDRESS - a directory server for tests. Run it in a network namespace.
#
#   create   writes an empty directory dc=example,dc=org to DIRECTORY, with a certificate for ADDRESS from the CA in DIRECTORY/ca.pem
#   run      serves LDAPS and StartTLS at ADDRESS, in the foreground
#
# The administrator is Administrator@example.org in Samba and cn=admin,dc=example,dc=org in slapd, with the password Lab-admin-1.
set -euo pipefail
[ $# = 4 ] || { sed -n 2,7p "$0" >&2; exit 64; }
action=$1 server=$2 directory=$3 address=$4

create_certificate() {
  local request=(openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2)
  "${request[@]}" -subj "/CN=Lab CA" -keyout ca.key -out ca.pem
  "${request[@]}" -subj /CN=dc1 -CA ca.pem -CAkey ca.key -addext "subjectAltName=IP:$address" -addext basicConstraints=CA:FALSE \
    -keyout key.pem -out cert.pem
}

create_samba() {
  local setting options=()
  for setting in "interfaces=$address/24" "bind interfaces only=yes" "server services=ldap" "log file=$directory/log" \
    "pid directory=$directory" "ncalrpc dir=$directory/rpc" "winbindd socket directory=$directory/winbind" \
    "tls keyfile=$directory/key.pem" "tls certfile=$directory/cert.pem" "tls cafile=$directory/ca.pem" \
    "vfs objects=dfs_samba4 acl_xattr xattr_tdb"; do
    options+=("--option=$setting")
  done
  mkdir etc && : >etc/smb.conf
  samba-tool domain provision --configfile="$directory/etc/smb.conf" --targetdir="$directory" --server-role=dc --realm=EXAMPLE.ORG \
    --domain=EXAMPLE --host-name=dc1 --host-ip="$address" --dns-backend=NONE --adminpass=Lab-admin-1 "${options[@]}"
}

create_slapd() {
  mkdir data
  cat >slapd.conf <<END
include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/nis.schema
include /etc/ldap/schema/inetorgperson.schema
modulepath /usr/lib/ldap
moduleload back_mdb
moduleload ppolicy
TLSCertificateFile $directory/cert.pem
TLSCertificateKeyFile $directory/key.pem
# Like Active Directory, accept a name with an empty password as an anonymous bind.
allow bind_anon_dn
database mdb
directory $directory/data
suffix dc=example,dc=org
rootdn cn=admin,dc=example,dc=org
rootpw Lab-admin-1
access to attrs=userPassword by anonymous auth
access to * by users read
overlay ppolicy
END
  printf '%s\n' "dn: dc=example,dc=org" "objectClass: domain" "dc: example" | slapadd -f slapd.conf
}

mkdir -p "$directory" && cd "$directory"
case $action-$server in
  create-samba) create_certificate; create_samba ;;
  create-slapd) create_certificate; create_slapd ;;
  run-samba) exec samba --foreground --no-process-group --model=single --configfile="$directory/etc/smb.conf" ;;
  run-slapd) exec slapd -d 0 -f slapd.conf -h "ldap://$address/ ldaps://$address/" ;;
  *) sed -n 2,7p "$0" >&2; exit 64 ;;
esac

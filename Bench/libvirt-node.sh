#!/bin/bash
# libvirt-node.sh ADDRESS [CA_DIRECTORY] - turns a bare node of the lab into a libvirt host and runs libvirtd until it is ended.
#
# Runs inside the node, which has its own network, mounts, host name and control group, so that nothing of this is seen outside and
# all of it, guests included, ends with the lab. What the host has configured for libvirt is hidden. Debian packages:
# libvirt-daemon-system libvirt-clients.
set -euo pipefail
ca=${2:-/run/apus}        # contains ca-cert.pem and ca-key.pem

for folder in /etc/libvirt /var/lib/libvirt /var/log/libvirt /var/cache/libvirt; do
  mount -t tmpfs -o mode=755 libvirt "$folder"
done
mkdir -p /run/libvirt

# For `virsh migrate --tls`: a certificate for the address that memory is sent to, by the authority that both nodes have.
tls=/etc/libvirt/tls
mkdir "$tls"
cp "$ca/ca-cert.pem" "$tls"
openssl req -newkey rsa:2048 -nodes -subj "/CN=$(hostname)" -keyout "$tls/server-key.pem" -out "$tls/request.pem" 2>/dev/null
openssl x509 -req -days 30 -in "$tls/request.pem" -CA "$tls/ca-cert.pem" -CAkey "$ca/ca-key.pem" -out "$tls/server-cert.pem" \
  -extfile <(echo "subjectAltName=IP:$1"; echo "extendedKeyUsage=serverAuth,clientAuth") 2>/dev/null
ln "$tls/server-cert.pem" "$tls/client-cert.pem"
ln "$tls/server-key.pem" "$tls/client-key.pem"
# Without this file, each incoming QEMU searches for a prime, which takes a random time of up to a second. Its manual recommends the file.
openssl genpkey -genparam -algorithm DH -pkeyopt group:ffdhe2048 -out "$tls/dh-params.pem"

# Everything that could cost time and is not needed to move a machine is off: no TLS between daemons, no authentication, no relabelling, no
# control groups, no lock or log daemon. The comparison shall not be won by these.
cat >/etc/libvirt/libvirtd.conf <<CONF
listen_tls = 0
listen_tcp = 1
auth_tcp = "none"
auth_unix_rw = "none"
host_uuid = "$(cat /proc/sys/kernel/random/uuid)"
CONF
cat >/etc/libvirt/qemu.conf <<CONF
migrate_tls_x509_cert_dir = "$tls"
migrate_tls_x509_verify = 1
user = "root"
group = "root"
security_driver = "none"
cgroup_controllers = []
namespaces = []
remember_owner = 0
stdio_handler = "file"
CONF
exec libvirtd --listen

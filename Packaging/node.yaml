# What this node knows of itself. Copy this file to /etc/apus, change
# it, and start the service, which reads it when it starts:
#
#     cp /usr/share/doc/apus-node/examples/node.yaml /etc/apus/
#     apusd --check
#     systemctl start apusd
#
# Settings in comments may be left out. What they say is the default, or
# an example.

# The name of this node, unique in its cluster.
node: n1

# Its IP addresses. Host names need a name server at boot.
addresses:
  # Corosync, and the API between the nodes.
  cluster: 10.71.0.1
  # A second network for Corosync. All nodes of a cluster have one, or
  # none has.
#  cluster2: 10.72.0.1
  # Migration traffic, and a fallback for the cluster networks. May be the
  # same as cluster.
  migration: 10.73.0.1

# Without this the shared disks are those that the host's kernel has, by
# Fibre Channel or open-iscsi. With it the node logs in to this iSCSI
# target itself: the same for all nodes, and an initiator for each.
#san:
#  portal: 10.74.0.100:3260
#  target: iqn.2001-05.com.example:storage
#  initiator: iqn.1993-08.org.debian:n1
  # CHAP, where the target asks for it: the secret alone in a file of
  # mode 0600.
#  user: apus
#  secretFile: /etc/apus/san-secret

# How VMs run. With kvm, the node accepts no VMs while KVM does not work.
# With tcg it emulates, which is many times slower. auto is like kvm, but
# a host on which KVM has never worked uses emulation.
#acceleration: auto
# Whether the kernel processes the network packets of VMs under KVM. It
# is faster, and exposes more of the host's kernel to guests.
#vhostNet: true

# The host's watchdog. A host that has neither quorum nor its volumes for
# this long, 10 to 300 seconds, is reset with all its VMs.
#watchdog:
#  device: /dev/watchdog
#  seconds: 15

# The pages for browsers.
#console:
  # The same on all nodes; 0 for no console.
#  port: 7061
  # The only address where they are served; else all of the host.
#  address: 192.0.2.1
  # A certificate that browsers trust; else the node's own.
#  certificate: /etc/apus/console-cert.pem
#  key: /etc/apus/console-key.pem
#  files: /usr/share/apus/web
  # The URLs at which browsers reach the nodes. The default is each node's cluster address.
#  urls: { n1: "https://n1.example.org:7061/", n2: "https://n2.example.org:7061/" }

# TCP port of the API between the nodes, the same on all of them.
#apiPort: 7060

# Machines that leave, and that arrive, at a time. More wait.
#outgoingMigrations: 2
#incomingMigrations: 2

# Each machine runs as a user of its own: a number from this range,
# which nothing else on this host may use.
#machineIDs: 2100000000-2100065535
# The system user whose groups machines have, to open /dev/kvm.
#machineUser: apus-qemu

# What outlives a reboot, sockets, and the certificates of a node with a
# fixed list of nodes. Name all three, or none.
#directories:
#  state: /var/lib/apus
#  runtime: /run/apus
#  identity: /etc/apus/identity

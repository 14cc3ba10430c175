#!/bin/bash
# serve.sh DIRECTORY ADDRESS PORT [libvirt|proxmox] - runs a source host for imports, with an SSH server, until it is terminated.
#
# The host has its own mounts and processes, so its VMs end with it. It accepts the keys in DIRECTORY/authorized_keys, and creates
# DIRECTORY/ready when it has started. `DIRECTORY/run SCRIPT` runs shell commands on it, with the programs of bin/ in the path.
# libvirt is real and runs QEMU without privileges. For Proxmox VE, only QEMU is real.
set -euo pipefail
environment="PATH=/run/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/run XDG_STATE_HOME=$1/state"
if [ $$ != 1 ]; then
  # unshare(1) ignores SIGTERM, so it ends with this shell instead.
  setpriv --pdeathsig KILL unshare --mount --pid --mount-proc --kill-child "$0" "$@" &
  cat >"$1/run" <<RUN
#!/bin/sh
exec nsenter --mount=/proc/$!/ns/mnt --pid=/proc/$!/ns/pid_for_children env -C "$1" $environment sh -ec "\$1"
RUN
  chmod +x "$1/run"
  wait $!
  exit
fi
here=$(dirname "$(realpath "$0")") directory=$1 address=$2 port=$3 product=${4:-libvirt}
cd "$directory"

mount -t tmpfs -o mode=755 source /run
mkdir /run/sshd /run/etc /run/etc.work /run/qemu-server
mount -t overlay -o lowerdir=/etc,upperdir=/run/etc,workdir=/run/etc.work overlay /etc
cp -r "$here/bin" /run/bin
# An empty home directory has no shell profile that could change the environment.
sed -i 's|^root:.*|root:*:0:0::/run:/bin/sh|' /etc/passwd

for key in host_key identity; do ssh-keygen -q -t ed25519 -N '' -f $key; done
cat identity.pub >>authorized_keys
echo "[$address]:$port $(cat host_key.pub)" >known_hosts
cat >sshd_config <<CONF
ListenAddress $address:$port
HostKey $directory/host_key
AuthorizedKeysFile $directory/authorized_keys
AuthenticationMethods publickey
StrictModes no
SetEnv $environment
CONF
/usr/sbin/sshd -f "$directory/sshd_config" -E "$directory/sshd.log"

if [ "$product" = proxmox ]; then
  mkdir -p /etc/pve
  mount -t tmpfs source /etc/pve
  mkdir /etc/pve/qemu-server /etc/pve/ha
else
  for path in /etc/libvirt /var/lib/libvirt /var/log/libvirt /var/cache/libvirt; do mount -t tmpfs -o mode=755 source $path; done
  echo 'auth_unix_rw = "none"' >/etc/libvirt/libvirtd.conf
  printf '%s\n' 'security_driver = "none"' 'cgroup_controllers = []' 'remember_owner = 0' 'stdio_handler = "file"' >/etc/libvirt/qemu.conf
  # The network namespace keeps libvirt away from the firewall of the host.
  unshare --net /usr/sbin/libvirtd --daemon
fi
touch ready
sleep infinity &
wait

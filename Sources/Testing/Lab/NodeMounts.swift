import ClusterModel

/// What a member sees in its file system instead of the host's.
enum NodeMounts {
    /// `/sys` shows the interfaces of the mount's own network namespace, and `/run` is empty as after a boot: sockets of other
    /// members and of the host are out of sight.
    static let common = """
        root=$1
        mount -t sysfs sysfs /sys
        mount -t tmpfs -o mode=755 apus-lab "$root"
        mkdir "$root/run"
        hostname "$2"
        """

    /// A node has its own `/etc/apus`, `/var/lib/apus`, `/run/apus`, its own folders of Corosync, its own `/dev/shm`, and device nodes that an unprivileged QEMU may
    /// open, as udev gives to members of a group on a real host. Where the host has no `/etc/apus`, an overlay makes room for it, so that
    /// nothing stays on the host.
    static let node = """
        etc=$3 state=$4 run=$5 hosts=$6 corosync=$7 system=$8 backends=$9
        [ -z "$system" ] || mount --bind "$system/usr" /usr
        # A lab node must not update the host. It behaves the same whether or not the host has the package apus-node.
        [ ! -d /usr/lib/apus ] || mount -t tmpfs -o mode=755 apus-lab /usr/lib/apus
        room() {
          [ -d "$1/apus" ] && return
          mkdir "$root/$2" "$root/$2.work"
          mount -t overlay -o "lowerdir=$1,upperdir=$root/$2,workdir=$root/$2.work" overlay "$1"
          mkdir "$1/apus"
        }
        room /etc etc
        mount --bind "$etc" /etc/apus
        # The overlay would keep writes to this directory in memory, and lose them in a power cut.
        mkdir -p "$backends" "$root/backends"
        mount --bind "$backends" "$root/backends"
        room /var/lib state
        mount --bind "$root/backends" "$backends"
        mount --bind "$state" /var/lib/apus
        mount --bind "$hosts" /etc/hosts
        # Its paths are built in (corosync(8)); its pid file lies in /run, its sockets belong to the network namespace.
        if [ -d /etc/corosync ]; then
          mount --bind "$corosync/etc" /etc/corosync
          mount --bind "$corosync/lib" /var/lib/corosync
          mount --bind "$corosync/log" /var/log/corosync
        fi
        # Nodes that share processors cannot all have real-time priority. A Corosync that waits for others may keep a processor busy, and
        # several leave nothing to those they wait for.
        if [ -x /usr/sbin/corosync ]; then
          mkdir "$root/run/lab"
          cp /usr/sbin/corosync "$root/run/lab/"
          printf '#!/bin/sh\\nexec setpriv --bounding-set=-sys_nice /run/lab/corosync "$@"\\n' >"$root/corosync"
          chmod 755 "$root/corosync"
          mount --bind "$root/corosync" /usr/sbin/corosync
        fi

        mkdir "$root/dev"
        device() {
          mknod -m 666 "$root/dev/$2" c 10 "$3"
          mount --bind "$root/dev/$2" "$1"
        }
        if [ ! -e /dev/net/tun ]; then echo "/dev/net/tun does not exist. Load the kernel module tun." >&2; exit 1; fi
        device /dev/net/tun tun 200
        if [ -e /dev/kvm ]; then device /dev/kvm kvm 232; fi
        if [ -e /dev/vhost-net ]; then device /dev/vhost-net vhost-net 238; fi
        # Corosyncs that are killed leave memory there, which is to end with the node.
        mkdir -m 1777 "$root/shm"
        mount --bind "$root/shm" /dev/shm

        mkdir "$root/run/apus" "$root/run/lock"
        mount --bind "$run" "$root/run/apus"
        """

    /// Mounts ``LabShare`` where systemd would mount the export. The mount point does not appear on the host.
    private static let share = """
        share=${10} share_mount=${11}
        mkdir "$root/mnt" "$root/mnt.work"
        mount -t overlay -o "lowerdir=/mnt,upperdir=$root/mnt,workdir=$root/mnt.work" overlay /mnt
        mkdir -p "$share_mount"
        mount --bind "$share" "$share_mount"
        """

    /// Last, because it hides the lab's own folder.
    static let end = """
        mount --rbind "$root/run" /run
        """

    /// - Parameter system: Of ``LabDescription/systems``, for a node that has one.
    static func mount(_ keeper: Keeper, in folder: LabFolder, system: String? = nil, hasShare: Bool = false) async throws(LabError) {
        let member = keeper.member
        try Files.makeFolder(folder.mountPoint(member))
        let common = [folder.mountPoint(member), member.name]
        switch member {
        case .node(let name):
            try await keeper.script(
                [self.common, hasShare ? share : "", node, end].joined(separator: "\n"),
                common + [
                    folder.etc(name), folder.state(name), folder.run(name), folder.hosts, folder.corosync(name), system ?? "",
                    folder.backends, folder.share, LabShare.name.mountPoint,
                ])
        case .san, .client, .switches:
            try await keeper.script([self.common, end].joined(separator: "\n"), common)
        }
    }
}

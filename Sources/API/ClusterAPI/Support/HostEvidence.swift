public import ClusterModel

/// Logs and settings of a host, without secrets.
public struct HostEvidence: Hashable, Described {
    public struct Part: Hashable, Sendable, Codable {
        /// File name of this part.
        public var name: String
        /// At most 128 KiB.
        public var text: String
        public init(name: String, text: String) {
            self.name = name
            self.text = text
        }
    }
    public var node: NodeName
    /// Logs and settings, without secrets.
    public var parts: [Part]
    public init(node: NodeName, parts: [Part]) {
        self.node = node
        self.parts = parts
    }

    /// Shell commands that tell it; each ends soon, and of what it says the end is kept, less than 64 KiB.
    public static func commands(days: Int) -> [(part: String, command: String)] {
        [
            ("node.yaml", "cat /etc/apus/node.yaml"),
            ("service-log", "journalctl --no-pager -u apusd -u corosync --since '-\(max(1, days)) days' | tail -c 60000"),
            ("kernel-log", "journalctl --no-pager -k --since '-\(max(1, days)) days' | tail -c 60000"),
            ("data-path-log", "set -- /run/apus/diskd*/apus-diskd.log; tail -v -c $((60000 / $# - 64)) \"$@\""),
            ("machine-logs", "tail -n 50 /run/apus/machines/*/qemu.log | tail -c 60000"),
            ("corosync", "corosync-quorumtool -s; corosync-cfgtool -s; cat /etc/corosync/corosync.conf"),
            (
                "host",
                "uname -a; uptime; free -m; df -h; cat /etc/debian_version; timedatectl; ps -eo pid,stat,etime,rss,comm | tail -c 30000"
            ),
            ("packages", "dpkg -l 'apus*' 'corosync*' 'qemu*' 'linux-image*' multipath-tools open-iscsi swtpm | grep ^ii"),
            ("networks", "ip -s address; ip route; bridge link"),
            ("block-devices", "lsblk -o NAME,SIZE,TYPE,MODEL,SERIAL,MOUNTPOINTS; multipath -ll; dmsetup table; iscsiadm -m session"),
        ]
    }
}

extension HostEvidence.Part: Described {
    public static var schemaName: String? { "EvidencePart" }
}

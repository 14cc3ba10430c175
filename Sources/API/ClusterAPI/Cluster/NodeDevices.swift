import ClusterModel

/// The network interfaces and disks of a host.
public struct NodeDevices: Hashable, Described {
    /// The node on this host.
    public var node: NodeName
    /// Network interfaces, without the loopback interface and the taps of VMs. Absent if they cannot be listed.
    public var interfaces: [NodeInterface]?
    /// Disks of the host's kernel. Absent if they cannot be listed.
    public var disks: [NodeDisk]?
    /// PCI functions and USB devices. Absent if they cannot be listed.
    public var passthrough: [HostDevice]?
    /// Why the interfaces or the disks cannot be listed.
    public var problem: String?

    public init(node: NodeName, interfaces: [NodeInterface]? = nil, disks: [NodeDisk]? = nil, problem: String? = nil) {
        (self.node, self.interfaces, self.disks, self.problem) = (node, interfaces, disks, problem)
    }
}

/// A network interface of a host.
public struct NodeInterface: Hashable, Described {
    /// The type of an interface.
    public enum Kind: String, Hashable, Described, CaseIterable {
        case adapter, bond, bridge, vlan
    }

    /// Name of the interface, such as eno1.
    public var name: String
    /// The type of the interface.
    public var kind: Kind
    /// The bridge or bond that the interface belongs to.
    public var master: String?
    /// Whether the interface is enabled and has a carrier.
    public var hasLink: Bool
    /// Link speed in Mbit/s, if the driver reports it.
    public var megabitsPerSecond: Int?
    /// MAC address.
    public var mac: String
    /// MTU in bytes.
    public var mtu: Int
    /// IP addresses with their prefix lengths, without link-local addresses.
    public var addresses: [String]
    /// Whether Apus created the interface for its VM networks.
    public var isManaged: Bool

    public init(name: String, kind: Kind, master: String? = nil, hasLink: Bool, mac: String, mtu: Int, addresses: [String], isManaged: Bool)
    {
        (self.name, self.kind, self.master, self.hasLink) = (name, kind, master, hasLink)
        (self.mac, self.mtu, self.addresses, self.isManaged) = (mac, mtu, addresses, isManaged)
    }
}

/// A disk of a host.
public struct NodeDisk: Hashable, Described {
    /// Device path, such as /dev/sdb.
    public var path: String
    /// Size in bytes.
    public var byteCount: UInt64
    /// Model that the disk reports.
    public var model: String?
    /// Serial number.
    public var serial: String?
    /// Connection type, such as sata, nvme, iscsi or fc.
    public var transport: String?
    /// What uses the disk, or why it cannot become a local volume. Absent if the disk is unused.
    public var usage: String?

    public init(
        path: String, byteCount: UInt64, model: String? = nil, serial: String? = nil, transport: String? = nil, usage: String? = nil
    ) {
        (self.path, self.byteCount, self.model, self.serial, self.transport, self.usage) = (
            path, byteCount, model, serial, transport, usage
        )
    }
}

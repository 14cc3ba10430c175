/// The present state of everything that a node needs to take over VMs.
///
/// It contains no counters or times, so two values are equal while nothing has changed.
public struct NodeCondition: Hashable, Sendable, Codable {
    /// The access to each volume of the cluster, sorted by disk. The state of a volume that is not listed is unknown.
    public var volumes: [VolumeCondition] = []
    /// Absent if there is no witness or the access is unknown.
    public var hasWitnessAccess: Bool?
    /// Why the node cannot store its state. Absent if it can.
    ///
    /// The text is a predicate whose subject is the node.
    public var systemDiskProblem: String?
    /// False if the node has failed to write its copy of the configuration, so that its vote does not count.
    public var storesConfiguration = true
    /// Kernel and firmware files that VMs need and QEMU cannot read. Absent if unknown.
    public var missingFiles: [String]? = []
    /// Faults of the programs, devices and directories that VMs need, by facility.
    ///
    /// The keys are raw values of ``HostFacility``.
    public var facilityFaults: [String: NodeFault]?
    /// Faults of the repositories that VMs are being restored from, by location.
    public var repositoryFaults: [String: NodeFault]?
    /// Why the firewall rules of a running VM are not in effect, by the UUID of the VM in uppercase.
    public var firewallFaults: [String: NodeFault]?
    /// Faults of the dynamic memory of running VMs, by the UUID of the VM in uppercase. A blocking fault means that the guest is paused.
    public var memoryFaults: [String: NodeFault]?
    /// Faults of mapped PCI and USB devices, by the address of their entry.
    public var deviceFaults: [String: NodeFault]?
    /// Generation of each standby on the node that has a complete checkpoint, by VM name. Absent for none.
    public var standbyGenerations: [VMName: UInt64]?
    /// Why the node cannot use a file share, by share name. Absent if no share has failed.
    public var shareFaults: [String: String]?
    /// Whether the node can use the fence device of another node, by node name. Untested devices are omitted.
    public var fenceDevices: [String: Bool] = [:]
    /// Storage paths, uplinks, and the cluster links that are down. The order is stable.
    public var links: [LinkCondition] = []

    /// Creates a condition without volumes or links.
    public init() {}

    /// The access to a volume; nil if it is unknown.
    public func access(to disk: DiskID) -> VolumeCondition.Access? { volumes.first { $0.disk == disk }?.access }

    /// The health of the storage below a volume; nil if it is unknown.
    public func backend(of disk: DiskID) -> BackendCondition? { volumes.first { $0.disk == disk }?.backend }
}

/// The access of a node to one volume.
public struct VolumeCondition: Hashable, Sendable, Codable {
    /// What the node can do on the volume.
    public enum Access: String, Hashable, Sendable, Codable, CaseIterable {
        /// The node can run VMs from the volume, and fence other nodes from it.
        case registered
        /// The node can run VMs from the volume, which does not support persistent reservations or is reserved by another system.
        case unreserved
        /// The node is connected to the volume, but has not registered yet.
        case pending
        /// The node is not connected to the volume, or the volume does not respond.
        case failed
    }

    /// The disk of the volume.
    public var disk: DiskID
    /// The label of the volume.
    public var label: String
    /// What the node can do on the volume.
    public var access: Access
    /// nil for a LUN of the SAN, and until the first query has completed.
    public var backend: BackendCondition?
    /// Why a test write has not succeeded. Also absent if the node has no access. Absent from older versions.
    public var writeFault: NodeFault?
    /// Why not all OSDs of the Ceph pool have responded. Absent from older versions.
    public var osdFault: NodeFault?

    /// Whether the node has lost its access to the whole volume, or to the part on some OSDs.
    public var isUnreachable: Bool { access == .failed || osdFault?.severity ?? .unknown > .unknown }

    /// Creates the condition of one volume.
    public init(disk: DiskID, label: String, access: Access) { (self.disk, self.label, self.access) = (disk, label, access) }
}

/// The state of one connection of a node. `kind`, `name` and `target` identify it.
public struct LinkCondition: Hashable, Sendable, Codable {
    /// What the connection carries.
    public enum Kind: String, Hashable, Sendable, Codable, CaseIterable {
        /// A Corosync link to another node. It is listed only while it is down and another link reaches that node.
        case cluster
        /// A path to a multipath volume.
        case storage
        /// A network interface below a bridge for VMs. Each member of a bond is listed separately.
        case uplink
    }

    /// What the connection carries.
    public var kind: Kind
    /// The network, path or interface, such as `first cluster network`, `sdb` or `eno1`.
    public var name: String
    /// The node, volume or bridge that the connection serves.
    public var target: String
    /// Whether the connection works.
    public var isUp: Bool

    /// Creates the state of one connection.
    public init(_ kind: Kind, name: String, target: String, isUp: Bool) {
        (self.kind, self.name, self.target, self.isUp) = (kind, name, target, isUp)
    }
}

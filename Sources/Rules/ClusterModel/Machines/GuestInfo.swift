import Foundation

/// What a running guest reports about itself through its agent and its memory balloon.
///
/// The guest controls every value except the two dates. The node limits their size and removes control characters, but they can be false.
public struct GuestInfo: Hashable, Sendable, Codable {
    /// When the VM was last started or reset. A migration does not change it. Absent if unknown.
    public var startedAt: Date?
    /// When the guest agent last responded. Absent without an agent.
    public var reportedAt: Date?
    /// The guest's own host name.
    public var hostName: String?
    /// The name and version of the operating system.
    public var operatingSystem: String?
    /// The kernel release, or the build number of Windows.
    public var kernel: String?
    /// Interfaces that have an IP address, with the network adapters of the VM first.
    public var interfaces: [GuestInterface] = []
    /// The mounted local file systems.
    public var fileSystems: [GuestFileSystem] = []
    /// Absent if the guest has no balloon driver.
    public var memory: GuestMemoryUsage?
    /// Hot-added vCPUs and memory that the guest ignores. Absent if none are known.
    public var unusedResources: UnusedResources?

    /// Creates the information of a guest that has reported nothing yet.
    public init(startedAt: Date? = nil) { self.startedAt = startedAt }

    /// Returns the addresses on the VM's adapters, without those of container bridges and tunnels inside the guest.
    public func addresses(of definition: VMDefinition) -> [IPNetwork] {
        definition.interfaces.flatMap { adapter in interfaces.filter { $0.mac == adapter.mac }.flatMap(\.addresses) }
    }
}

/// A network interface inside a guest.
public struct GuestInterface: Hashable, Sendable, Codable {
    /// The guest's name for the interface.
    public var name: String
    /// Absent if the interface has no Ethernet address.
    public var mac: MACAddress?
    /// Addresses such as 192.0.2.7/24, IPv4 first. Loopback, link-local and multicast addresses are omitted.
    public var addresses: [IPNetwork]

    /// Creates an interface from values that are already sanitized.
    public init(name: String, mac: MACAddress?, addresses: [IPNetwork]) { (self.name, self.mac, self.addresses) = (name, mac, addresses) }
}

/// A file system inside a guest.
public struct GuestFileSystem: Hashable, Sendable, Codable {
    /// A directory or a drive letter, unique within the guest.
    public var mountPoint: String
    /// For example `ext4` or `NTFS`.
    public var type: String
    /// At most ``totalBytes``.
    public var usedBytes: UInt64
    /// The capacity, which is never zero.
    public var totalBytes: UInt64

    /// Creates a file system from values that are already sanitized.
    public init(mountPoint: String, type: String, usedBytes: UInt64, totalBytes: UInt64) {
        (self.mountPoint, self.type, self.usedBytes, self.totalBytes) = (mountPoint, type, usedBytes, totalBytes)
    }
}

/// The memory usage inside a guest.
public struct GuestMemoryUsage: Hashable, Sendable, Codable {
    /// Memory in use, without caches that the guest can drop.
    public var usedBytes: UInt64
    /// Memory that the guest's kernel manages, which is slightly less than the VM has.
    public var totalBytes: UInt64
    /// ``totalBytes`` in MiB.
    public var totalMiB: Int { Int(totalBytes >> 20) }

    /// Creates a usage from values that are already sanitized.
    public init(usedBytes: UInt64, totalBytes: UInt64) { (self.usedBytes, self.totalBytes) = (usedBytes, totalBytes) }
}

/// The name of a device mapping, unique in the cluster.
public struct DeviceMappingName: OperatorName, CodingKeyRepresentable {
    /// The name as text.
    public let rawValue: String
    /// Creates a name without validating it.
    public init(unchecked rawValue: String) { self.rawValue = rawValue }
    /// The term for error messages.
    public static var noun: String { "device mapping name" }
}

/// The bus of a host device.
public enum DeviceKind: String, Hashable, Sendable, Codable, CaseIterable {
    case pci, usb

    /// The name of the bus in a message.
    public var title: String { rawValue.uppercased() }

    /// The maximum number of devices of this kind in a VM.
    public var limitPerVM: Int { self == .pci ? 8 : 3 }

    /// The bus that an address belongs to; nil if the address is invalid.
    public init?(address: String) {
        let shape = String(address.map { "0123456789abcdef".contains($0) ? "x" : $0 == "x" ? "?" : $0 })
        let port = address.split(omittingEmptySubsequences: false) { $0 == "-" || $0 == "." }
        if ["xxxx:xx:xx", "xxxx:xx:xx.x", "xxxxx:xx:xx", "xxxxx:xx:xx.x"].contains(shape) {
            self = .pci
        } else if address.hasPrefix(DeviceEntry.serialPrefix) {
            guard address != DeviceEntry.serialPrefix, address.isOneLine, address.utf8.count <= 133 else { return nil }
            self = .usb
        } else if (2...8).contains(port.count), port.allSatisfy({ UInt8($0).map(String.init) == String($0) }),
            address == port[0] + "-" + port.dropFirst().joined(separator: ".")
        {
            self = .usb
        } else {
            return nil
        }
    }
}

/// One device of a mapping.
public struct DeviceEntry: Hashable, Sendable, Codable, CustomStringConvertible {
    /// The start of an address that selects a USB device by its serial number.
    public static let serialPrefix = "serial:"

    /// Node that has the device.
    public var node: NodeName
    /// One PCI function (0000:01:00.1), all functions of a PCI device (0000:01:00), a USB port (1-2.3), or serial:TEXT for USB.
    public var address: String
    /// The device that was at the address when it was mapped. The node sets it, and compares it before each start.
    public var identity: DeviceIdentity?

    /// Creates an entry.
    public init(node: NodeName, address: String, identity: DeviceIdentity? = nil) {
        (self.node, self.address, self.identity) = (node, address, identity)
    }

    /// Parses `NODE:ADDRESS`; nil if the node name or the address is invalid.
    public init?(_ text: String) {
        let parts = text.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
        guard parts.count == 2, let node = try? NodeName(parts[0]) else { return nil }
        self.init(node: node, address: parts[1].hasPrefix(Self.serialPrefix) ? parts[1] : parts[1].lowercased())
        guard DeviceKind(address: address) != nil else { return nil }
    }

    /// The entry as `NODE:ADDRESS`.
    public var description: String { "\(node):\(address)" }

    /// Whether the address selects a device of the entry's node.
    public func selects(_ device: HostDevice) -> Bool {
        switch device.kind {
        case .pci: device.address == address || device.address.hasPrefix(address + ".")
        case .usb: device.address == address || device.serial.map { Self.serialPrefix + $0 } == address
        }
    }

    /// Whether the addresses of two entries show that they have a device in common.
    public func overlaps(_ other: DeviceEntry) -> Bool {
        guard node == other.node else { return false }
        return address == other.address
            || (address.hasPrefix(other.address + ".") || other.address.hasPrefix(address + ".")) && DeviceKind(address: address) == .pci
    }
}

/// Equivalent host devices on any nodes. A VM names the mapping, and gets a free device on the node where it starts.
public struct DeviceMapping: Hashable, Sendable, Codable {
    /// The maximum number of entries in all mappings of a cluster. Each write to the witness contains them.
    public static let entryLimit = 2_048
    /// The maximum number of mappings in a cluster.
    public static let countLimit = 256

    /// Name of the mapping.
    public var name: DeviceMappingName
    /// Bus of the devices.
    public var kind: DeviceKind
    /// Purpose of the mapping, in one line.
    public var description: String?
    /// The devices.
    public var entries: [DeviceEntry]
    /// Whether a VM with such a device fails over only after its host was powered off or reset. Always true for storage adapters.
    public var needsPowerFencing: Bool?
    /// Whether VMs that are replicated between sites can use the devices.
    public var allowsReplicatedVMs: Bool?

    /// Creates a mapping.
    public init(
        name: DeviceMappingName, kind: DeviceKind, description: String? = nil, entries: [DeviceEntry] = [],
        needsPowerFencing: Bool? = nil, allowsReplicatedVMs: Bool? = nil
    ) {
        (self.name, self.kind, self.description, self.entries) = (name, kind, description, entries)
        (self.needsPowerFencing, self.allowsReplicatedVMs) = (needsPowerFencing, allowsReplicatedVMs)
    }

    /// The devices of one node.
    public func entries(on node: NodeName) -> [DeviceEntry] { entries.filter { $0.node == node } }

    /// The mapping as the cluster stores it: sorted entries, nil for false, and power fencing for storage adapters.
    public var normalized: DeviceMapping {
        let hasStorageAdapter = kind == .pci && entries.contains { $0.identity?.isStorageAdapter == true }
        return DeviceMapping(
            name: name, kind: kind, description: description?.isEmpty == true ? nil : description,
            entries: entries.sorted { ($0.node, $0.address) < ($1.node, $1.address) },
            needsPowerFencing: hasStorageAdapter || needsPowerFencing == true ? true : nil,
            allowsReplicatedVMs: allowsReplicatedVMs == true ? true : nil)
    }

    /// Why the mapping is invalid; nil if it is valid.
    public var problem: String? {
        if let description, !description.isOneLine || description.count > 200 {
            return "The description of device mapping \(name) must be one line of at most 200 characters."
        }
        guard entries.count <= Self.entryLimit else { return "A cluster can have at most \(Self.entryLimit) mapped devices." }
        if let entry = entries.first(where: { DeviceKind(address: $0.address) != kind }) {
            let forms = kind == .pci ? "0000:01:00.1 for one function, or 0000:01:00 for all" : "a port such as 1-2.3, or serial:TEXT"
            return "\(String(entry.address.prefix(40)).debugDescription) is not a valid \(kind.title) address. Use \(forms)."
        }
        for (index, entry) in entries.enumerated() where entries[..<index].contains(where: entry.overlaps) {
            return "Device mapping \(name) contains \(entry.address) on \(entry.node) twice. List each device only once."
        }
        guard Set(entries.compactMap(\.identity?.deviceClass)).count <= 1 else {
            return "The devices of mapping \(name) have different device classes, so they cannot replace each other. Use separate mappings."
        }
        return nil
    }
}

/// The model of a host device.
public struct DeviceIdentity: Hashable, Sendable, Codable, CustomStringConvertible {
    /// Vendor ID.
    public var vendor: UInt16
    /// Product or device ID.
    public var product: UInt16
    /// Class, subclass and programming interface or protocol, one byte each, such as 0x010802 for NVMe.
    public var classCode: UInt32

    /// Creates an identity.
    public init(vendor: UInt16, product: UInt16, classCode: UInt32) {
        (self.vendor, self.product, self.classCode) = (vendor, product, classCode)
    }

    /// The class and the subclass.
    public var deviceClass: UInt32 { classCode >> 8 }

    /// Whether a PCI device is a mass storage controller, or a Fibre Channel or InfiniBand adapter.
    public var isStorageAdapter: Bool { classCode >> 16 == 0x01 || [0x0c04, 0x0c06, 0x0207].contains(deviceClass) }

    /// The IDs as lspci and lsusb show them, such as `8086:10d3`.
    public var description: String { [vendor, product].map { String(0x1_0000 + Int($0), radix: 16).dropFirst() }.joined(separator: ":") }
}

/// A PCI function or a USB device of a host.
public struct HostDevice: Hashable, Sendable, Codable {
    /// Bus of the device.
    public var kind: DeviceKind
    /// PCI address, such as 0000:01:00.1, or USB port, such as 1-2.3.
    public var address: String
    /// Vendor, product and class.
    public var identity: DeviceIdentity
    /// Product name, if the host knows it.
    public var name: String?
    /// Serial number of a USB device.
    public var serial: String?
    /// Kernel driver that is bound to the device.
    public var driver: String?
    /// IOMMU group of a PCI function. Absent if the host has no active IOMMU.
    public var iommuGroup: Int?
    /// Why the host needs the device, as clauses such as `sda1 is mounted on /`. A device with such a use cannot be mapped.
    public var hostUses: [String]
    /// Whether the kernel can reset a PCI function.
    public var canReset: Bool
    /// Whether the host's firmware uses the device as its display.
    public var isBootDisplay: Bool
    /// Address to use in a mapping. It selects all functions of a PCI device if they share an IOMMU group.
    public var entryAddress: String?
    /// Why the device cannot be mapped, and what to do. Absent if it can be mapped.
    public var refusal: String?

    /// Describes a device.
    public init(
        kind: DeviceKind, address: String, identity: DeviceIdentity, name: String? = nil, serial: String? = nil, driver: String? = nil,
        iommuGroup: Int? = nil, hostUses: [String] = [], canReset: Bool = true, isBootDisplay: Bool = false
    ) {
        (self.kind, self.address, self.identity, self.name, self.serial) = (kind, address, identity, name, serial)
        (self.driver, self.iommuGroup, self.hostUses) = (driver, iommuGroup, hostUses)
        (self.canReset, self.isBootDisplay) = (canReset, isBootDisplay)
    }
}

/// A host device that a running VM holds.
public struct AssignedDevice: Hashable, Sendable, Codable {
    /// Mapping that provides the device.
    public var mapping: DeviceMappingName
    /// Address of the mapping's entry.
    public var address: String
    /// False while the device is unplugged.
    public var isPresent: Bool

    /// Creates an assignment.
    public init(mapping: DeviceMappingName, address: String, isPresent: Bool = true) {
        (self.mapping, self.address, self.isPresent) = (mapping, address, isPresent)
    }
}

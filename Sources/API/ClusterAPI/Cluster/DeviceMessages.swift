import ClusterModel

/// The state of one device of a mapping.
public struct DeviceEntryStatus: Hashable, Described {
    /// The device.
    public var entry: DeviceEntry
    /// Running VM that holds the device. Absent if the device is free.
    public var vm: VMName?
    /// Why the device cannot be used. The severity is unknown if its node does not respond.
    public var fault: NodeFault?
    /// Problems that do not prevent passthrough.
    public var warnings: [String]

    /// Creates the status of a device.
    public init(entry: DeviceEntry, vm: VMName? = nil, fault: NodeFault? = nil, warnings: [String] = []) {
        (self.entry, self.vm, self.fault, self.warnings) = (entry, vm, fault, warnings)
    }
}

/// A device mapping, the state of its devices, and the VMs that use it.
public struct DeviceMappingStatus: Hashable, Described {
    /// The mapping.
    public var mapping: DeviceMapping
    /// State of each device, in the order of the mapping.
    public var entries: [DeviceEntryStatus]
    /// VMs that name the mapping, now or after their next start. Sorted by name.
    public var vms: [VMName]
    /// Revision of the mapping, for the header Apus-Revision.
    public var revision: Revision

    /// Creates the status of a mapping.
    public init(mapping: DeviceMapping, entries: [DeviceEntryStatus], vms: [VMName]) {
        (self.mapping, self.entries, self.vms, revision) = (mapping, entries, vms, Revision(of: mapping))
    }
}

public import ClusterModel

/// The change of a VM's emulated disks and network adapters to virtio.
public struct VirtioSwitch: Hashable, Sendable {
    /// The kinds of devices that can be switched separately.
    public enum Devices: String, Hashable, Sendable, CaseIterable { case disks, network }

    /// The definition after the switch.
    public private(set) var definition: VMDefinition
    /// The arguments of `apus vm set` that restore the previous devices. Empty if the switch changes nothing.
    public private(set) var undoSettings: [String] = []
    /// Whether the bus of any disk changes.
    public private(set) var changesDisks = false

    /// Disks on virtio-scsi keep their bus.
    ///
    /// - Parameter only: Limits the switch to one kind of device.
    public init(_ original: VMDefinition, only: Devices? = nil) {
        definition = original
        for (index, disk) in original.disks.enumerated() where only != .network && !disk.effectiveBus.isVirtio {
            definition.disks[index].effectiveBus = .virtio
            undoSettings.append("bus.\(disk.name)=\(disk.effectiveBus.rawValue)")
            changesDisks = true
        }
        for (index, adapter) in original.interfaces.enumerated() where only != .disks && adapter.effectiveModel != .virtio {
            definition.interfaces[index].effectiveModel = .virtio
            undoSettings.append("model.\(adapter.name)=\(adapter.effectiveModel.rawValue)")
        }
    }

    /// A small, empty virtio disk that makes Windows install its storage driver.
    ///
    public static let driverDisk = VMDisk(name: "vio", byteCount: 1 << 20)

    /// Whether the VM has a virtio-blk disk. Windows uses another driver for virtio-scsi.
    public static func hasVirtioDisk(_ definition: VMDefinition) -> Bool { definition.disks.contains { $0.effectiveBus == .virtio } }
}

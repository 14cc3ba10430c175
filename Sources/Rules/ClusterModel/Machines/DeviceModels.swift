/// The controller through which a guest accesses a disk (decision 0083).
public enum DiskBus: String, Hashable, Sendable, Codable, CaseIterable {
    /// virtio-blk, the default.
    case virtio
    case virtioSCSI = "virtio-scsi"
    /// AHCI.
    case sata
    /// VMware Paravirtual SCSI.
    case pvscsi
    /// Requires an i440FX machine type.
    case ide

    /// Parses user input. Ignores letter case and separators, and accepts the names that QEMU uses.
    public init?(anyForm text: String) {
        switch modelKey(text) {
        case "virtioblk": self = .virtio
        case "virtioscsi", "scsi": self = .virtioSCSI
        case "ahci": self = .sata
        case let key: self.init(rawValue: key)
        }
    }

    /// Whether the guest needs a virtio driver. Only these disks support hot-plugging.
    public var isVirtio: Bool { self == .virtio || self == .virtioSCSI }
}

/// The network adapter that a guest sees (decision 0083).
public enum AdapterModel: String, Hashable, Sendable, Codable, CaseIterable {
    /// virtio-net, the default.
    case virtio
    /// Intel 82574L.
    case e1000e
    /// VMware VMXNET3.
    case vmxnet3
    /// Intel 82540EM, for guests without an e1000e driver.
    case e1000

    /// Parses user input. Ignores letter case and separators, and accepts the names that QEMU uses.
    public init?(anyForm text: String) {
        let key = modelKey(text)
        self.init(rawValue: key == "virtionet" ? "virtio" : key)
    }
}

private func modelKey(_ text: String) -> String { text.lowercased().filter { !"-_ ".contains($0) } }

extension VMDisk {
    /// The bus, including the default. Setting it stores the default as nil.
    public var effectiveBus: DiskBus {
        get { bus ?? .virtio }
        set { bus = newValue == .virtio ? nil : newValue }
    }
}

extension VMInterface {
    /// The model, including the default. Setting it stores the default as nil.
    public var effectiveModel: AdapterModel {
        get { model ?? .virtio }
        set { model = newValue == .virtio ? nil : newValue }
    }
}

extension VMDefinition {
    /// Whether any disk has a ``VMDisk/bus``, or any adapter a ``VMInterface/model``.
    public var hasDeviceModels: Bool { disks.contains { $0.bus != nil } || interfaces.contains { $0.model != nil } }

    /// Whether any disk is on a bus other than virtio. This cannot change while the VM runs.
    public var hasEmulatedDisks: Bool { disks.contains { !$0.effectiveBus.isVirtio } }

    /// The ports of the disks on a bus, in ascending order.
    public func ports(on bus: DiskBus) -> [Int] { zip(disks, diskPorts).filter { $0.0.effectiveBus == bus }.map(\.1).sorted() }

    /// Why the VM cannot be migrated or saved while QEMU holds a failed disk request; nil if it can.
    ///
    /// QEMU aborts when it saves a PVSCSI controller that has a pending request (`pvscsi_pre_save`).
    public var failedRequestObstacle: String? {
        guard disks.contains(where: { $0.bus == .pvscsi }) else { return nil }
        return "A disk request of \(name) has failed, and QEMU cannot transfer the pending requests of a PVSCSI controller. "
            + "Try again when the storage has recovered, or power off the VM and start it on another node."
    }

    /// Converts the buses and models of a request to their stored form, in which virtio is nil.
    public mutating func normalizeDeviceModels() {
        for index in disks.indices where disks[index].bus == .virtio { disks[index].bus = nil }
        for index in interfaces.indices where interfaces[index].model == .virtio { interfaces[index].model = nil }
    }
}

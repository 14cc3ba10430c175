/// The memory and device state of a VM, stored on a volume as a QEMU migration stream (decision 0048).
public struct MemoryImage: Hashable, Sendable, Codable {
    /// The key of its extent in ``VirtualMachine/extents``.
    public var extent: String
    /// The length of the stream.
    public var byteCount: UInt64
    /// The checksum of the stream, with the name of the algorithm.
    public var checksum: String
    /// When the guest was stopped for the image.
    public var savedAt: WallTime
    /// The ``VMDefinition/hardware`` of the guest.
    public var hardware: [String: String]
    /// The raw value of the guest's ``HardwareLayout``.
    public var layout: Int
    /// The accelerator that the guest ran with.
    public var acceleration: Acceleration
    /// The vendor of the host's CPU; nil without KVM.
    public var cpuVendor: String?
    /// The ``VMDefinition/hotAdded`` of the guest. A revert restores it, because a later boot has merged the memory modules.
    public var hotAdded: HotAddedResources?
    /// True if the guest has enlarged ``VirtioQueues``.
    public var hasEnlargedQueues: Bool?
    /// The assigned size of a guest with dynamic memory; nil for its maximum.
    public var assignedMiB: Int?

    /// Describes a complete image.
    public init(
        extent: String, byteCount: UInt64, checksum: String, savedAt: WallTime, hardware: [String: String], layout: Int,
        acceleration: Acceleration, cpuVendor: String?
    ) {
        (self.extent, self.byteCount, self.checksum, self.savedAt) = (extent, byteCount, checksum, savedAt)
        (self.hardware, self.layout, self.acceleration, self.cpuVendor) = (hardware, layout, acceleration, cpuVendor)
    }

    /// The prefix of all ``extent`` keys. Disk names cannot contain a period.
    public static let extentPrefix = "memory."

    /// The space for the image of a VM: its memory, 8 bytes per page, and an allowance for video memory, firmware and devices.
    public static func capacity(memoryMiB: Int) -> UInt64 { UInt64(memoryMiB + memoryMiB / 256 + 64) << 20 }

    /// The parts of a definition that differ from the hardware of the image. The image can be loaded only if there are none.
    public func changedHardware(in definition: VMDefinition) -> [String] {
        let current = definition.hardware
        return hardware.filter { current[$0.key] != $0.value }.keys.sorted()
    }

    /// Why a node cannot load the image, as a phrase that follows the node's name; nil if it can.
    public func obstacle(on node: NodeFacts) -> String? {
        if !node.accelerations.contains(acceleration) {
            return "cannot use \(acceleration.rawValue), which the saved state needs"
        }
        if let cpuVendor, let other = node.cpuVendor, other != cpuVendor {
            return "has \(other) CPUs, but the saved state needs \(cpuVendor) CPUs"
        }
        if hasEnlargedQueues == true, VirtioQueues.areRejected(byQEMU: node.qemuVersion) {
            return "has QEMU \(node.qemuVersion), which cannot load the enlarged virtio queues of the saved state"
        }
        return node.layouts.contains(layout) ? nil : "does not support all devices of the saved state"
    }
}

/// The part of a snapshot that is not stored in the thin disks.
public struct SnapshotDetails: Hashable, Sendable, Codable {
    /// The user's description; nil for none.
    public var description: String?
    /// The memory at the time of the snapshot; nil if the snapshot has only disks.
    public var memory: MemoryImage?
    /// The name as typed; nil if that is the identifier.
    public var displayName: DisplayName?

    /// Creates the details of a snapshot.
    public init(description: String? = nil, memory: MemoryImage? = nil) { (self.description, self.memory) = (description, memory) }
}

extension VMDefinition {
    /// The virtual hardware that a memory image depends on, by part. Keys and values are stored: add keys, but never change one.
    public var hardware: [String: String] {
        let firmwareName =
            switch firmware {
            case .bios: "bios"
            case .uefi:
                hasSecureBoot == securityDefault && hasTPM == securityDefault ? "uefi" : "uefi,secure=\(hasSecureBoot),tpm=\(hasTPM)"
            case .kernel(let path, let initrd, _): "kernel \(path) \(initrd ?? "")"
            }
        func suffix(_ model: String?) -> String { model.map { ":" + $0 } ?? "" }
        let adapters = zip(interfacePorts, interfaces).map {
            "\($0):\($1.mac):\($1.queues ?? 1)\(suffix($1.model?.rawValue))\(boots(from: $1) ? ":rom" : "")"
        }
        let drives = zip(diskPorts, disks).map { "\($0):\($1.name):\($1.byteCount):\($1.isThin == true)\(suffix($1.bus?.rawValue))" }
        // Older images are compared by their own keys only, so a new key would not protect them.
        var board = machineType + (hasPCIBridge ? ",pci-bridge" : "") + (hasUSBController && guest != .windows ? ",usb" : "")
        if isFaultTolerant == true { board += ",checkpoints" }
        let modules = memoryModulesMiB.map { String($0) }.joined(separator: "+")
        let memory = maxMemoryMiB.map { "\(memoryMiB),max=\($0),modules=\(modules)" } ?? "\(memoryMiB)"
        let cpus = maxVCPUs.map { "\(vcpus),max=\($0)" } ?? "\(vcpus)"
        return [
            "memory": memory, "vCPUs": cpus, "CPU model": ([cpuModel] + (cpuFeatures ?? [])).joined(separator: ","),
            "machine type": board, "firmware": firmwareName, "display": "\(vnc)", "guest OS": guest?.rawValue ?? "",
            "cloud-init": "\(cloudInit != nil)", "CD-ROM drives": "\(cdroms?.count ?? 0)",
            "disks": drives.sorted().joined(separator: ","), "network adapters": adapters.sorted().joined(separator: ","),
        ]
    }
}

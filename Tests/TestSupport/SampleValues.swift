import ClusterModel
import Foundation

extension VMDefinition {
    /// A small Q35 VM that runs with any supported QEMU. Pass only the settings that matter to the test.
    public static func sample(
        _ name: some CustomStringConvertible, id: UUID = UUID(), memoryMiB: Int = 64, vcpus: Int = 1, cpuModel: String = "Nehalem",
        firmware: Firmware = .bios, disks: [VMDisk] = [], interfaces: [VMInterface] = []
    ) -> VMDefinition {
        VMDefinition(
            name: VMName(unchecked: name.description), id: id, memoryMiB: memoryMiB, vcpus: vcpus, cpuModel: cpuModel,
            machineType: "pc-q35-7.2", firmware: firmware, disks: disks, interfaces: interfaces)
    }
}

extension VirtualMachine {
    /// A VM without extents. Its ownership record is on `disk`.
    public static func sample(_ definition: VMDefinition, on disk: DiskID = DiskID("d"), slot: Int = 0) -> VirtualMachine {
        VirtualMachine(definition: definition, extents: [:], firmwareVariables: nil, ownershipSlot: OwnershipSlot(disk: disk, index: slot))
    }
}

extension NodeFacts {
    /// A node that can run ``VMDefinition/sample(_:id:memoryMiB:vcpus:cpuModel:firmware:disks:interfaces:)``.
    public static func sample(
        _ node: some CustomStringConvertible, qemuVersion: String = "7", acceleration: Acceleration = .kvm,
        machineTypes: [String] = ["pc-q35-7.2"], cpuModels: [String] = ["Nehalem"], totalMiB: Int = 1 << 20, freeMiB: Int,
        bridges: [String] = [], disks: [DiskID] = [], machinesRunning: Int = 0, acceptsPostCopy: Bool = true, cpuFeatures: [String]? = nil,
        cpuVendor: String? = nil
    ) -> NodeFacts {
        NodeFacts(
            node: NodeName(unchecked: node.description), apusVersion: "1", qemuVersion: qemuVersion, acceleration: acceleration,
            accelerationEvidence: "", machineTypes: machineTypes, cpuModels: cpuModels, memoryTotalMiB: totalMiB,
            memoryAvailableMiB: freeMiB, bridges: bridges, disks: disks, machinesRunning: machinesRunning,
            acceptsPostCopy: acceptsPostCopy, cpuFeatures: cpuFeatures, cpuVendor: cpuVendor)
    }
}

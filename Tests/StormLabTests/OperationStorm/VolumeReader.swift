import ClusterAPI
import ClusterModel
import Foundation
import Lab

@testable import ClusterTesting

/// Reads disks from the volumes with `qemu-img`, independently of the nodes.
struct VolumeReader: Sendable {
    let lab: Lab
    let volumes: [SharedDiskStatus]
    /// For temporary files.
    let directory: String

    /// Returns the disks of a VM or of one of its snapshots, as the guest sees them.
    func disks(of machine: VirtualMachine, snapshot: MachineSnapshot? = nil) async throws -> [String: Data] {
        var disks: [String: Data] = [:]
        for disk in machine.definition.disks where snapshot?.disks?.contains(disk.name) ?? true {
            let subject = "\(machine.name)/\(disk.name)"
            let bytes = try await read(machine.extents(of: disk.name), of: subject, isThin: disk.isThin == true, snapshot: snapshot?.name)
            disks[disk.name] = bytes.prefix(Int(disk.byteCount))
        }
        return disks
    }

    func read(
        _ extents: [ClusterModel.Extent], of subject: String, isThin: Bool = false, snapshot: SnapshotName? = nil
    ) async throws -> Data {
        let output = directory + "/disk.raw"
        do { try await LabVolumes(lab, volumes: volumes).export(extents, isThin: isThin, snapshot: snapshot, to: output) } catch {
            throw Unexpected("Cannot read \(subject): \(error)")
        }
        return try Data(contentsOf: URL(filePath: output))
    }
}

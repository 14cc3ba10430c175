import ClusterAPI
import ClusterModel
import Foundation
import Lab

@testable import ClusterTesting

/// Reads disks from the volumes with `qemu-img`, independently of the nodes.
struct VolumeReader: Sendable {
    let lab: Lab
    let volumes: [SharedDiskStatus]
    /// For temporary files and key files.
    let directory: String

    static func keyFile(_ id: EncryptionKeyID, in directory: String) -> String { "\(directory)/\(id).key" }

    /// Returns the disks of a VM or of one of its snapshots, as the guest sees them.
    func disks(of machine: VirtualMachine, snapshot: MachineSnapshot? = nil) async throws -> [String: Data] {
        var disks: [String: Data] = [:]
        for disk in machine.definition.disks where snapshot?.disks?.contains(disk.name) ?? true {
            let subject = "\(machine.name)/\(disk.name)"
            let bytes = try await read(
                machine.extents(of: disk.name), of: subject, isThin: disk.isThin == true, snapshot: snapshot?.name,
                key: machine.encryption?.key)
            disks[disk.name] = bytes.prefix(Int(disk.byteCount))
        }
        return disks
    }

    func read(
        _ extents: [ClusterModel.Extent], of subject: String, isThin: Bool = false, snapshot: SnapshotName? = nil,
        key: EncryptionKeyID? = nil
    ) async throws -> Data {
        let (output, keyFile) = (directory + "/disk.raw", key.map { Self.keyFile($0, in: directory) })
        do {
            try await LabVolumes(lab, volumes: volumes).export(extents, isThin: isThin, snapshot: snapshot, keyFile: keyFile, to: output)
        } catch {
            throw Unexpected("Cannot read \(subject): \(error)")
        }
        return try Data(contentsOf: URL(filePath: output))
    }
}

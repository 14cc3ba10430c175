import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting

/// Reads disks from the SAN's backing files with `qemu-img`, independently of the nodes.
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
        // A VMDK descriptor concatenates ranges of files.
        var descriptor = "version=1\nCID=1\nparentCID=ffffffff\ncreateType=\"monolithicFlat\"\n"
        for extent in extents {
            guard let lun = volumes.first(where: { $0.id == extent.disk })?.lun else { throw Unexpected("\(subject) is on no volume.") }
            descriptor += "RW \(extent.byteCount / 512) FLAT \"\(try lab.backingFile(lun: lun))\" \(extent.byteOffset / 512)\n"
        }
        let (input, output) = (directory + "/extents.vmdk", directory + "/disk.raw")
        try Data(descriptor.utf8).write(to: URL(filePath: input))
        let options = "driver=\(isThin ? "qcow2" : "raw"),file.driver=vmdk,file.file.filename=\(input)"
        let selection = snapshot.map { ["-l", "snapshot.name=\($0)"] } ?? []
        let result = try await lab.client.exec(["qemu-img", "convert", "-U", "--image-opts"] + selection + [options, output])
        guard result.isSuccess else { throw Unexpected("Cannot read \(subject): \(result.errors)") }
        return try Data(contentsOf: URL(filePath: output))
    }
}

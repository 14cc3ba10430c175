import ClusterAPI
import ClusterModel
import DataPath
import Foundation
import ISCSI
import Logging
import QEMU
import SCSI
import SharedDisks
import VMDefinitions

/// Gives QEMU access to the disks of a VM, each through the data path of its volume.
extension StorageAccess {
    /// How QEMU opens what a machine has on shared disks.
    ///
    /// - Parameters:
    ///   - user: Whom that QEMU runs as.
    ///   - images: Those that the cluster keeps.
    ///   - areCopied: Disks that are being moved are copied to their new volume while they are open.
    package func attachments(
        of machine: VirtualMachine, for user: MachineUser, images: [ImageName: LibraryImage], areCopied: Bool = false
    ) async throws -> (disks: [String: DiskAttachment], firmwareVariables: DiskAttachment?) {
        var exports = try exports(of: machine, images: images)
        if areCopied { for (disk, move) in machine.moves ?? [:] where !move.isDone { exports[disk]?.copy = move.extents } }
        // Variables that the firmware does not use are copied like a detached disk.
        if machine.definition.firmware != .uefi { exports[VirtualMachine.firmwareVariablesName]?.copy = nil }
        var attachments: [String: DiskAttachment] = [:]
        if dataPath != nil {
            attachments = try await open(exports, of: machine.definition.id, for: user)
        } else {
            // Nothing grows there.
            for (name, export) in exports { attachments[name] = try await attachment(of: export.extents[0]) }
        }
        let variables = attachments.removeValue(forKey: VirtualMachine.firmwareVariablesName)
        return (attachments, variables)
    }

    /// Replaces the exports of a VM on all paths.
    private func open(_ exports: [String: DataPathExport], of machine: UUID, for user: MachineUser) async throws -> [String: DiskAttachment]
    {
        await backends?.addMissing()
        let extents = exports.values.flatMap { $0.extents + ($0.copy ?? []) }
        for disk in Set(extents.map(\.disk)) where usesKernelDisks || backend(of: disk) != nil {
            try await rescanIfNeeded(disk, for: extents)
        }
        var attachments: [String: DiskAttachment] = [:]
        for (id, path) in paths {
            let own = exports.filter { pathID(of: $0.value.disk) == id }
            if own.isEmpty {
                try path.close(machine)
            } else {
                attachments.merge(try await path.open(own, of: machine, for: user.userID)) { $1 }
            }
        }
        return attachments
    }

    private func exports(of machine: VirtualMachine, images: [ImageName: LibraryImage]) throws -> [String: DataPathExport] {
        var exports: [String: DataPathExport] = [:]
        for disk in machine.definition.disks {
            // All that a thin disk has is its image's.
            exports[disk.name] = DataPathExport(machine.extents(of: disk.name), byteCount: disk.isThin == true ? nil : disk.byteCount)
        }
        if let variables = machine.firmwareVariables { exports[VirtualMachine.firmwareVariablesName] = DataPathExport([variables]) }
        for name in Set((machine.definition.cdroms ?? []).compactMap(\.image)) {
            guard let image = images[name] else {
                throw APIError(
                    .refused,
                    "A CD-ROM drive of \(machine.name) uses the image \(name), which is no longer in the image library. "
                        + "Empty the drive: apus vm set \(machine.name) cdrom=empty", node: self.name)
            }
            exports[name.attachmentKey] = DataPathExport([image.extent], byteCount: image.wholeByteCount, isReadOnly: true)
        }
        return exports
    }

    /// Ends QEMU's access to a detached disk before its space is freed. `apus-diskd` already exports only the attached disks.
    package func revokeAccess(toDetachedDisk disk: String, of machine: UUID) async throws {
        try await (dataPath as? KernelDiskPath)?.removeDevice(of: disk, machine: machine)
        for case let path as DirectDiskPath in paths.values { try await path.removeDevice(of: disk, machine: machine) }
    }

    /// No QEMU of the machine is here any more.
    package nonisolated func detached(_ machine: UUID) {
        for path in paths.values {
            do { try path.close(machine) } catch {
                logger.warning("failed to remove the disk exports of a VM", metadata: ["machine": "\(machine)", "reason": "\(error)"])
            }
        }
    }

    /// See ``DiskPath/endCopies(of:)``.
    package func endCopies(of machine: UUID) async throws { for path in paths.values { try await path.endCopies(of: machine) } }

    private func attachment(of extent: Extent) async throws -> DiskAttachment {
        let target = try Self.target(of: configuration, node: name)
        let lun = try await volume(extent.disk).disk.lun
        return .iscsi(
            ISCSIAttachment(
                portal: target.portal, target: target.name, lun: Int(lun.rawValue), initiator: target.initiator,
                user: target.credentials?.user, secret: target.credentials?.secret, extent: extent))
    }
}

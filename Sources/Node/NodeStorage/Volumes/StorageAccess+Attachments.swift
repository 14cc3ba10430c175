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
    package func attachments(
        of machine: VirtualMachine, for user: MachineUser, images: [ImageName: LibraryImage]
    ) async throws -> (disks: [String: DiskAttachment], firmwareVariables: DiskAttachment?) {
        let exports = try exports(of: machine, images: images)
        var attachments: [String: DiskAttachment] = [:]
        if dataPath != nil {
            attachments = try await open(exports, of: machine, for: user).current
        } else {
            // Nothing grows there.
            for (name, export) in exports { attachments[name] = try await attachment(of: export.extents[0]) }
        }
        let variables = attachments.removeValue(forKey: VirtualMachine.firmwareVariablesName)
        return (attachments, variables)
    }

    /// The attachments of a VM during a disk move, including the UEFI variables.
    package struct MoveAttachments: Sendable {
        /// The locations in the configuration.
        package var current: [String: DiskAttachment] = [:]
        /// For the disks that change their data path: the destination before the commit, and the source after it.
        package var other: [String: DiskAttachment] = [:]
    }

    /// The disks whose move is between two data paths.
    package nonisolated func disksChangingPath(of machine: VirtualMachine) -> Set<String> {
        let moves = (machine.moves ?? [:]).filter { disk, move in
            Set((machine.extents(of: disk) + move.extents).map { pathID(of: $0.disk) }).count > 1
        }
        return Set(moves.keys)
    }

    /// Gives QEMU access to the disks of a VM, and to both locations of those that change their data path.
    ///
    /// - Parameter areCopied: Whether each data path copies the disks that move within it.
    package func moveAttachments(
        of machine: VirtualMachine, for user: MachineUser, images: [ImageName: LibraryImage], areCopied: Bool
    ) async throws -> MoveAttachments {
        await backends?.addMissing()
        var exports = try exports(of: machine, images: images)
        var others: [String: DataPathExport] = [:]
        let changing = disksChangingPath(of: machine)
        // Variables that the firmware does not use are copied like a detached disk.
        for (disk, move) in machine.moves ?? [:] where disk != VirtualMachine.firmwareVariablesName || machine.definition.firmware == .uefi
        {
            if changing.contains(disk) {
                others[disk] = exports[disk].flatMap { DataPathExport(move.extents, byteCount: $0.byteCount) }
            } else if areCopied, !move.isDone {
                exports[disk]?.copy = move.extents
            }
        }
        return try await open(exports, and: others, of: machine, for: user)
    }

    /// Ends QEMU's access to disks and images on the data paths that they have left. QEMU must have closed them.
    package func revokeOtherLocations(of machine: VirtualMachine, for user: MachineUser, images: [ImageName: LibraryImage]) async throws {
        let exports = try exports(of: machine, images: images)
        _ = try await open(exports, of: machine, for: user)
        for (name, export) in exports where pathID(of: export.disk) != .san {
            try await (dataPath as? KernelDiskPath)?.removeDevice(of: name, machine: machine.definition.id)
        }
    }

    /// Replaces the exports of a VM on all paths.
    ///
    /// - Parameter others: Each is on another path than the export of the same name.
    private func open(
        _ exports: [String: DataPathExport], and others: [String: DataPathExport] = [:], of machine: VirtualMachine, for user: MachineUser
    ) async throws -> MoveAttachments {
        await backends?.addMissing()
        let extents = exports.values.flatMap { $0.extents + ($0.copy ?? []) } + others.values.flatMap(\.extents)
        for disk in Set(extents.map(\.disk)) where usesKernelDisks || backend(of: disk) != nil {
            try await rescanIfNeeded(disk, for: extents)
        }
        var attachments = MoveAttachments()
        let (vm, thick) = (machine.definition.id, Set(machine.definition.disks.filter { $0.isThin != true }.map(\.name)))
        for (id, path) in paths {
            let own = exports.filter { pathID(of: $0.value.disk) == id }
            let all = own.merging(others.filter { pathID(of: $0.value.disk) == id }) { first, _ in first }
            if all.isEmpty {
                try path.close(vm)
            } else {
                let opened =
                    if let direct = path as? DirectDiskPath {
                        try await direct.open(all, thick: thick, of: vm, for: user.userID)
                    } else {
                        try await path.open(all, of: vm, for: user.userID)
                    }
                for (name, attachment) in opened {
                    if own[name] != nil { attachments.current[name] = attachment } else { attachments.other[name] = attachment }
                }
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

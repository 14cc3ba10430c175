import ClusterModel
import DiskImages
import NodeContext

/// The parts of a disk move that the data path of a running VM does not write.
extension StorageComponent {
    /// The data path copies only what the guest sees. Space for a pending resize must not keep the data of its previous user.
    package nonisolated func zeroUnexportedSpace(of disks: Set<String>, _ machine: VirtualMachine) async throws {
        for disk in disks {
            guard let location = machine.moveLocation(of: disk), let end = machine.exportedByteCount(of: disk) else { continue }
            let target = try await storage.content(of: location)
            if end < target.byteCount { try await target.zero(at: end, count: target.byteCount - end) }
        }
    }

    /// Copies disks that no QEMU has open to their new locations.
    ///
    /// - Parameter compacting: The thin disks whose images are written again with only their data.
    package nonisolated func copyClosedDisks(
        _ disks: Set<String>, of machine: VirtualMachine, compacting: Set<String>, _ progress: DiskProgress
    ) async throws {
        for disk in disks.sorted() {
            guard let destination = machine.moveLocation(of: disk) else { continue }
            let source = try await storage.content(of: machine.location(of: disk))
            if compacting.contains(disk), let thin = machine.definition.disks.first(where: { $0.name == disk }) {
                let (target, total) = (try await storage.open(thin, at: destination), Double(source.byteCount))
                try await target.create(temporaryDirectory: configuration.directories.state)
                try await target.fill(from: .content(of: storage.open(thin, of: machine))) { progress.advance(to: UInt64($0 * total)) }
                progress.endStep(of: source.byteCount)
                continue
            }
            let target = try await storage.content(of: destination, byteCount: source.byteCount)
            try await target.copy(source, isBlank: false) { progress.advance(to: $0) }
            try await target.synchronize()
            progress.endStep(of: source.byteCount)
        }
    }
}

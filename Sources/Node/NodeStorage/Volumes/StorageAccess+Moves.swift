import ClusterAPI
import ClusterModel
import DataPath
import Executors
import Foundation
import SharedDisks

/// Follows the copies that the data path makes during a disk move.
extension StorageAccess {
    /// Fails if a move has space on another data path that does not respond. The cleanup would hold the VM's lock during the stall.
    package func requireOtherLocations(of machine: VirtualMachine) async throws {
        for volume in Set(disksMirroredByQEMU(of: machine).compactMap { machine.moves?[$0]?.extents.first?.disk }) {
            // A SCSI command outlasts its cancellation, so a child task would not meet the deadline.
            let reading = Task { await Result { () async throws in try await knownDisk(volume).read(byteOffset: 0, count: 4_096) } }
            defer { reading.cancel() }
            guard try await reading.value(until: .now + .seconds(5))?.get() != nil else {
                throw APIError(.timeout, "Disk \(volume) does not respond. Check the storage and its connection to \(name).", node: name)
            }
        }
    }

    /// Waits until the data path has brought disks' new places up to date.
    ///
    /// - Parameter progress: Bytes of all of them.
    package func awaitCopies(of disks: Set<String>, _ machine: VirtualMachine, progress: (UInt64) -> Void) async throws {
        let whole = disks.reduce(0) { $0 + (machine.exportedByteCount(of: $1) ?? 0) }
        // The data path may be starting anew; QEMU finds it again within a second.
        var end = ContinuousClock.now + .seconds(60)
        let isComplete = try await poll(within: nil, every: .milliseconds(100)) {
            let copies = try await copies(of: disks, machine)
            if let problem = copies.lazy.compactMap(\.problem).first {
                throw APIError(.failed, "Failed to copy the disks: \(problem).", node: name)
            }
            let done = copies.reduce(0) { $0 + $1.byteCount }
            progress(done)
            // Each says the last byte only when the rest is durable.
            if copies.count == disks.count, done == whole { return true }
            if copies.count == disks.count {
                end = .now + .seconds(60)
            } else if ContinuousClock.now > end {
                throw APIError(.failed, "The data path on \(name) did not start copying the disks. Check the apus-diskd log.", node: name)
            }
            return false
        }
        guard isComplete else { throw CancellationError() }
    }

    /// Waits until nothing that was copied can be written any more.
    package func awaitEndOfCopies(of disks: Set<String>, _ machine: VirtualMachine) async throws {
        let timeout = APIError(.timeout, "Timed out waiting for the data path on \(name) to stop copying.", node: name)
        try await poll(within: .seconds(30), every: .milliseconds(20), else: timeout) { try await copies(of: disks, machine).isEmpty }
    }

    /// What the data path says of those that it copies.
    private func copies(of disks: Set<String>, _ machine: VirtualMachine) async throws -> [DataPathStatus.Export.Copy] {
        var copies: [DataPathStatus.Export.Copy] = []
        for (disk, move) in machine.moves ?? [:] where disks.contains(disk) {
            guard let volume = move.extents.first?.disk else { continue }
            guard let link = try await servedLink(of: volume) else { throw APIError(.failed, "\(name) has no data path.", node: name) }
            let export = DataPathFolder.exportName(machine.definition.id, disk: disk)
            copies += (link.session.status.exports ?? []).filter { $0.name == export }.compactMap(\.copy)
        }
        return copies
    }
}

extension VirtualMachine {
    /// The size of the export through which a running QEMU uses a disk or the UEFI variables; nil if it does not use them.
    package func exportedByteCount(of name: String) -> UInt64? {
        if name == Self.firmwareVariablesName { return definition.firmware == .uefi ? room(of: name) : nil }
        return definition.disks.first { $0.name == name }.map { $0.isThin == true ? room(of: name) : $0.byteCount }
    }
}

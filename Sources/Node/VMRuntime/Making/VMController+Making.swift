import ClusterAPI
import ClusterModel
import Foundation
import Logging
import MachineRules
import NodeContext
import NodeStorage
import QEMU

/// A machine that is being made, or copied.
extension VMController {
    /// Fills its disks. From then on it can be started.
    func make(_ fill: @Sendable () async throws -> Void) async throws(APIError) {
        try await enter(for: .create) { () async throws(APIError) in
            defer { copies.making = nil }
            do {
                // The node's own notes come before its disks are written: what breaks off is found by them, too.
                try tools.store.save(stored)
                record = try await registry.findRecord(of: stored.machine)
                try await fill()
                try await registry.complete(stored.machine, requestedBy: requester)
                try update { $0.machine.isIncomplete = nil }
            } catch {
                let cause = translate(error, while: "Creating \(name)")
                // The cluster may have it as complete, or this service ends: ``finishIncomplete()`` sees to it.
                guard cause.code != .timeout, !Task.isCancelled else { throw cause }
                do { try await takeApart() } catch { log("failed to remove an incomplete VM, will retry later", error, .error) }
                throw cause
            }
        }
    }

    /// Keeps the machine as it is until somebody has copied it.
    func whileCopied<Result: Sendable>(
        _ copy: @Sendable (VirtualMachine) async throws(APIError) -> Result
    ) async throws(APIError) -> Result {
        try await withOperationLock(for: .copy) { () async throws(APIError) in
            guard !isMigrating else { throw error(.refused, "\(name) is being migrated. Clone it after the migration.") }
            guard local == nil || registry.needsQuorum else {
                throw error(
                    .refused, "\(name) is running, so its disks would change during the copy. Stop it first with: apus vm stop \(name)")
            }
            let machine: VirtualMachine
            do { machine = try await Snapshots.finishSnapshots(self) } catch { throw translate(error, while: "Copying \(name)") }
            return try await copy(machine)
        }
    }

    /// Has its QEMU copy its disks to another machine's, because only that knows what the guest writes meanwhile.
    ///
    /// - Returns: False when there is none.
    func copyRunning(to machine: VirtualMachine, _ progress: DiskProgress) async throws -> Bool {
        guard let local else { return false }
        let targets = try await storage.attachments(of: machine, for: local.process.user, images: registry.state?.images ?? [:]).disks
        defer { storage.detached(machine.definition.id) }
        let byteCount = Double(machine.definition.disks.reduce(0) { $0 + $1.byteCount })
        let thin = Set(machine.definition.disks.filter { $0.isThin == true }.map(\.name))
        // Whoever ends it need not wait for the copy.
        let isCopied: Void? = try await yielding { () async throws in
            try await local.copyDisks(to: targets, thin: thin) { progress.advance(to: UInt64($0 * byteCount)) }
        }
        guard isCopied != nil else { throw error(.refused, "\(name) was powered off while its disks were being copied.") }
        progress.endStep(of: UInt64(byteCount))
        return true
    }
}

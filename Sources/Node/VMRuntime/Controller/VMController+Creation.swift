import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import Logging
import MachineRules
import NodeContext
import NodeStorage
import QEMU
import VMMigration
import VMProcess

/// Creation of the VM, and the cleanup after an interrupted creation or deletion.
extension VMController {
    /// Fills its disks. From then on it can be started.
    ///
    /// - Parameter importID: The import for which the VM stays incomplete.
    func make(importID: UUID? = nil, _ fill: @Sendable () async throws -> Void) async throws(APIError) {
        try await enter(for: .create) { () async throws(APIError) in
            defer { copies.making = nil }
            var isFilled = false
            do {
                // The node's own notes come before its disks are written: what breaks off is found by them, too.
                try tools.store.save(stored)
                record = try await registry.findRecord(of: stored.machine)
                try await fill()
                try Task.checkCancellation()
                if let importID {
                    guard let entry = await logEntry, entry.owner == registry.nodeID else {
                        throw error(.busy, "\(name) is not assigned to \(node). Try again.")
                    }
                    return try update { $0.importing = ImportReservation(id: importID, epoch: entry.epoch) }
                }
                isFilled = true
                try await toItsEnd { [machine = stored.machine] () async throws in
                    try await self.registry.complete(machine, requestedBy: self.requester)
                }
                try update { $0.machine.isIncomplete = false }
            } catch {
                let cause = translate(error, while: "Creating \(name)")
                let isCanceledByUser = !isFilled && Job.current?.canceledBy != nil
                // The cluster may have it as complete, or this service ends: ``finishIncomplete()`` sees to it.
                guard isCanceledByUser || cause.code != .timeout && !Task.isCancelled else { throw cause }
                do { try await toItsEnd { () async throws in try await Deletion.destroy(self) } } catch {
                    log("failed to remove an incomplete VM, will retry later", error, .error)
                }
                throw cause
            }
        }
    }

    /// Creates the VM on the destination of a migration, ready to receive memory.
    func receive(_ offer: IncomingOffer, _ layout: HardwareLayout) async throws(APIError) -> IncomingReady {
        try await enter(for: .step) { () async throws(APIError) in
            do {
                roster.note(offer.migration, brings: self)
                try tools.store.save(stored)
                // What could not be ended before, and nothing is noted of any more. The machine is its source's, so this must not run it.
                try await unreachableProcess?.kill()
                let relay = try ReceivingRelay(
                    of: offer.migration, from: offer.source.rawValue, on: configuration.ownAddress.migration,
                    identityFolder: streamIdentityFolder)
                let built = try await build(
                    offer.machine, layout, generationID: offer.generationID, acceleration: offer.acceleration, incoming: true,
                    relay: relay, atLeastMiB: offer.dynamicMemory?.assignedMiB, inheriting: offer.dynamicMemory)
                local = built
                await built.poller.replace(with: offer.guest ?? GuestInfo())
                let machine = IncomingMachine(offer: offer, local: built, networks: tools.networks, relayPort: relay.port, logger: logger)
                arrival = machine
                return try await listen(machine)
            } catch {
                await dropArrival()
                throw translate(error, while: "Preparing \(name)")
            }
        }
    }

    /// Removes what was left of a creation or deletion that broke off.
    func finishIncomplete() async {
        guard stored.machine.isIncomplete, copies.making == nil, stored.importing == nil else { return }
        await ifFree(for: .step) {
            let name = name
            do {
                try await Deletion.destroy(self)
                recordEvent(name, "The incomplete VM \(name) was removed because its creation or deletion was interrupted.")
                logger.notice("removed an incomplete VM", metadata: ["vm": "\(name)"])
            } catch { rest.note = "The creation or deletion of the VM was interrupted, and the VM cannot be removed yet: \(error)" }
        }
    }

    /// Gives back room of the machine that nothing counts on.
    func tidyRoom(_ inLog: ClusterMachine) async {
        guard !inLog.machine.isIncomplete, inLog.withoutLooseRoom != inLog.machine else { return }
        // Not beside a copy: that is what it would clear away.
        await ifFree(for: .step) {
            if inLog.machine.moves != nil { return await DiskMove.clearAwayMoves(self) }
            await allocator.finish("unused extents", inLog.name.rawValue, .tidy(machine: inLog.name))
            do { try await refreshStored() } catch { log("failed to save the VM state", error, .error) }
        }
    }
}

import ClusterAPI
import ClusterModel
import Foundation
import MachineRules
import MigrationRules
import NodeContext
import VMProcess

/// The controller's part in moves between sites.
extension VMController {
    var isMovingBetweenSites: Bool { stored.siteMove != nil || siteMove.stage != nil }
    /// Whether QEMU holds a guest that this node has not taken over yet.
    var isReceiving: Bool { stored.incoming != nil || stored.siteMove?.isIncoming == true }

    /// Shuts the guest down. QEMU remains, because it knows which blocks have changed.
    func shutDownForSiteMove() async throws(APIError) {
        try await withOperationLock(for: .step) { () async throws(APIError) in
            note { $0.siteMove?.isShuttingDown = true }
            guard let local, try await shutDown(local) else { throw error(.failed, "The shutdown of \(name) was interrupted.") }
        }
    }

    /// Makes reconciliation start the VM again if its guest has shut down, or is still shutting down.
    func restartAfterShutdown() { setPendingShutdown(.restart) }

    /// Starts a QEMU that waits for the guest's memory. It does not write to the disks until the guest resumes.
    func launchIncoming(_ guest: RunningGuest, _ layout: HardwareLayout, generationID: UUID?) async throws -> LocalMachine {
        let reasons = refusals(toRun: stored.machine.definition, as: guest, on: try await ownFacts(), named: node.rawValue)
        if let reason = await exclusion ?? reasons.first { throw error(.refused, "At the destination site: \(reason)") }
        let built = try await build(stored.machine, layout, generationID: generationID, acceleration: guest.acceleration, incoming: true)
        local = built
        notes.ranHere = true
        return built
    }

    /// Grows thin disks while the memory is sent. Unlike in a local migration, the destination has extents of its own.
    func growDisksDuringSiteMove() async {
        guard siteMove.stage == .copyingMemory, let local else { return }
        await ifFree(for: .reconcile) { _ = await giveRoom(local) }
    }
}

import ClusterAPI
import ClusterModel
import MachineRules
import NodeContext
import QEMU
import VMProcess

/// What operations that stop and continue a guest borrow from the controller, in addition to ``VMHandle``.
package protocol PowerHandle: VMHandle {
    /// Starts QEMU. The guest continues from its saved state, if it has one.
    func boot() async throws(APIError)
    /// Ends QEMU without asking the guest.
    func endQEMU() async throws(MachineProcessError)
    /// Connects to a QEMU process that an earlier node service started.
    func adopt() async
    /// Sets the state and the explanation that the VM shows while it has no QEMU.
    func show(_ state: VMRunState?, note: String?)
    /// Whether the guest's memory of this epoch is current, and the node may run it.
    func mayKeepRunning(since epoch: UInt64?) async -> Bool
}

extension VMHandle {
    /// The VM's entry in the cluster configuration, as far as this node knows it.
    package var logEntry: ClusterMachine? {
        get async { await registry.state?.machines[name].flatMap { $0.machine.definition.id == stored.machine.definition.id ? $0 : nil } }
    }

    /// The entry that a ``PowerChange`` is based on. Fails if the VM has left this node.
    package func entryForPowerChange() async throws(APIError) -> ClusterMachine {
        let state = try await registry.loadedState(on: node)
        guard let entry = state.machines[name], entry.owner == registry.nodeID else {
            throw error(.refused, "\(name) is being migrated. Try again after the migration.")
        }
        return entry
    }

    /// Writes a change to the cluster configuration, unless the ownership has changed since `entry` was read.
    ///
    /// - Parameter isRequested: False if the node acts on its own, so that the event names no user.
    package func commit(_ change: PowerChange, basedOn entry: ClusterMachine, isRequested: Bool = true) async throws {
        let command = ClusterCommand.changePower(machine: name, epoch: entry.epoch, change: change)
        let isDone: @Sendable (ClusterState) -> Bool = { state in
            guard let now = state.machines[entry.name], now.epoch == entry.epoch else { return false }
            return switch change {
            case .save(let image, _): now.savedState == image
            case .restore, .discardSavedState: now.savedState == nil
            case .addSnapshot: now.machine.partialSnapshot == nil
            case .removeSnapshot(let snapshot): now.machine.partialSnapshot == snapshot
            case .revert(let snapshot): now.machine.reverting == snapshot
            // The log accepts these twice.
            case .pause, .resume, .boot, .restart, .reset: false
            }
        }
        try await Job.completing(change.completedOperation, subject: name, snapshot: change.addedSnapshot) {
            try await settle(command, requestedBy: isRequested ? requester : nil, isDone: isDone)
        }
        try await refreshStored()
    }

    /// Copies the VM from the cluster configuration to the stored state.
    package func refreshStored() async throws {
        if let machine = await logEntry?.machine, machine != stored.machine { try update { $0.machine = machine } }
    }

    /// The requests that the running guest has not completed.
    var pendingGuestRequests: GuestRequests? {
        get async {
            guard let local else { return nil }
            var requests = stored.guestRequests ?? GuestRequests()
            requests.isThawPending = await local.isThawPending
            return requests.pending(at: clock.wallTime.date)
        }
    }

    /// The QEMU of a guest that is running or paused.
    func requireGuest() async throws -> LocalMachine {
        guard let local else { throw error(.refused, "\(name) is not running. Start it with: apus vm start \(name)") }
        guard try await [.running, .paused].contains(local.condition()), try await !local.lacksMemory() else {
            throw error(.refused, "The guest of \(name) is not running. \(await local.note ?? "Try again in a moment.")")
        }
        return local
    }
}

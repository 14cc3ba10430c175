import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Logging
import MachineRules
import NodeContext
import QEMU
import VMProcess

/// The controller's part in restarts and saved states.
extension VMController {
    /// Shuts the guest down, or powers it off, and boots it in a new QEMU with its pending changes.
    func reboot(force: Bool) async throws(APIError) {
        let notRunning = error(.refused, "\(name) is not running. Start it with: apus vm start \(name)")
        if isCopiedWhileStopped { throw notRunning }
        try await withOperationLock(for: force ? .powerOff : .restart, while: "Restarting \(name)") {
            let entry = try await entryForPowerChange()
            guard process != nil, entry.savedState == nil else { throw notRunning }
            try await requireSiteOwnership()
            if !force, let local { try await shutDownForRestart(local) }
            // A client that read "stopped" in between would start the VM.
            rest.state = .starting
            defer { rest.state = .stopped }
            try await endQEMU()
            try await boot()
            try await commit(.restart, basedOn: entry)
        }
    }

    private func shutDownForRestart(_ local: LocalMachine) async throws(APIError) {
        do throws(APIError) {
            guard try await shutDown(local, for: .restart) else { throw error(.refused, "\(name) was powered off during the restart.") }
        } catch {
            guard error.code == .timeout else { throw error }
            setPendingShutdown(.restart)
            throw self.error(
                .timeout,
                "\(name) did not shut down within 60 s. It still restarts if the guest shuts down within 30 minutes. "
                    + "To restart it now, run: apus vm restart \(name) --force")
        }
    }

    /// Like ``launch(_:)``, for a VM with a saved state. Pending changes wait for the next boot.
    func launch(from image: MemoryImage) async throws {
        try await refreshStored()
        let machine = try await Snapshots.finishReverting(self)
        guard let layout = HardwareLayout(rawValue: image.layout) else {
            throw error(.refused, "\(name) was saved by a newer version of Apus. Update Apus on \(node).")
        }
        let before = rest.state
        rest.state = .starting
        defer { rest.state = before }
        let started = try await build(
            machine, layout, generationID: logEntry?.generationID, acceleration: image.acceleration, incoming: false, loadsMemory: true,
            atLeastMiB: image.assignedMiB)
        local = started
        notes.ranHere = true
        try update { $0.epoch = record?.epoch }
        try await SavedState.restore(self, image, into: started, isRequested: queue.lock.current?.operation != .reconcile)
    }

    /// Why this node cannot load a saved state; nil if it can.
    func obstacle(toLoading image: MemoryImage) async -> String? {
        do { return image.obstacle(on: try await ownFacts()).map { "\(node) \($0)." } } catch { return error.message }
    }

    /// Rejects a request while an interrupted memory transfer awaits reconciliation. QEMU aborts if its inactive disks are changed.
    func requireActiveDisks(_ local: LocalMachine) async throws(APIError) {
        guard await local.state != .running else { return }
        let condition: QEMUCondition
        do { condition = try await local.condition() } catch { throw translate(error, while: "Querying the QEMU process of \(name)") }
        if await logEntry?.savedState != nil || [.sending, .switchingOver, .sent].contains(condition) || folder.spare.exists {
            throw error(.refused, "\(name) is recovering from an interrupted memory transfer. Try again in a moment.")
        }
    }

    /// Whether the guest is stopped for a memory image. The return of quorum must not resume it, because the log may have the image.
    func isStoppedForImage(_ local: LocalMachine) async throws -> Bool {
        try await [.sending, .switchingOver, .sent, .receiving].contains(local.condition()) || copies.memory != nil
    }

    // MARK: Drains

    /// The progress of saving the VM because its node is drained.
    enum DrainSave {
        case due, inProgress
        /// The guest is shut down instead.
        case failed(at: Duration)
    }

    /// Schedules a save if the drain calls for one.
    ///
    /// - Returns: False if the guest must be shut down instead.
    func scheduleDrainSave() async -> Bool {
        guard let entry = await logEntry, let own = await registry.state?.nodes[entry.owner], entry.isSavedByDrain(of: own) else {
            return false
        }
        switch since.drainSave {
        case .failed(let time) where clock.now - time < ShutdownOrder.limit * 2: return false
        case .inProgress: break
        default: if local != nil, !isMigrating, entry.savedState == nil { since.drainSave = .due }
        }
        return true
    }

    /// Performs a scheduled save.
    func saveForDrain() async {
        guard case .due = since.drainSave else { return }
        guard isUndisturbed else {
            since.drainSave = nil
            return
        }
        since.drainSave = .inProgress
        do {
            try await SavedState.save(self, isForDrain: true)
            since.drainSave = nil
        } catch {
            since.drainSave = .failed(at: clock.now)
            recordCondition(name, "\(name) could not be saved for the drain of \(node), so it is shut down. \(error.message)")
            guard await logEntry?.isPaused == true else { return }
            do { try await GuestControl.run(self, .resume) } catch { log("failed to resume a guest for its shutdown", error) }
        }
    }
}

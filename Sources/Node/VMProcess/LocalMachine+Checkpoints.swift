import Checkpoints
import ClusterAPI
import ClusterModel
import Executors
import QEMU
import QMP

/// QEMU's part in the checkpoints of a fault-tolerant VM (decision 0128).
///
/// The capability `x-colo` is set first and cleared last. After a restart of the service, it shows whether there is something to clean up.
extension LocalMachine {
    /// The relay of the process; nil if the VM was started without fault tolerance.
    package nonisolated var checkpointRelay: CheckpointRelayClient? {
        process.usesCheckpointRelay ? CheckpointRelayClient(directory: process.folder.path) : nil
    }

    /// Whether QEMU is set up for checkpoints, which includes the initial copy.
    package var isCheckpointing: Bool { guest.isCheckpointing }
    /// Whether the guest has shut down or crashed. Checkpoints resume such a guest, so only its event shows this.
    package var hasGuestEnded: Bool { hasShutDown || breakdown != nil }

    /// Finds out whether an adopted QEMU sends checkpoints.
    func adoptCheckpoints() async throws {
        guard let relay = checkpointRelay else { return }
        guard try await monitor.execute(.queryMigrateCapabilities).contains(where: { $0.capability == .colo && $0.state }) else { return }
        // A VM without its relay is killed, and that must not depend on the relay's reply.
        let isPaused = process.folder.hasCheckpointRelay ? try await relay.status().isPaused : false
        guest.isCheckpointing = true
        guest.obeyed(isHalted: isPaused)
    }

    /// Sets QEMU up for a stream that the relay can parse.
    package func prepareCheckpoints() async throws {
        guest.isCheckpointing = true
        var capabilities: [QMPMigrationCapability: Bool] = [.colo: true, .returnPath: true]
        let unsupported: [QMPMigrationCapability] = [
            .pauseBeforeSwitchover, .multifd, .postcopyRAM, .postcopyPreempt, .dirtyBitmaps, .xbzrle, .autoConverge, .ignoreShared,
        ]
        for capability in unsupported { capabilities[capability] = false }
        try await monitor.execute(.migrateSetCapabilities(capabilities))
        var parameters = QMPMigrationParameters(downtimeLimitMilliseconds: 300, maxBandwidthBytesPerSecond: 1 << 40, tlsCredentials: "")
        // The relay sets the real interval by delaying its reply.
        parameters.checkpointDelayMilliseconds = 10
        try await monitor.execute(.migrateSetParameters(parameters))
        // QEMU aborts at a checkpoint in the state guest-panicked.
        try await monitor.execute(.setPanicAction(pauses: false))
    }

    /// Starts the initial copy to the relay. QEMU resumes the guest afterward.
    package func startCheckpoints(to socket: String) async throws {
        // TCG loses writes that a running guest makes during this copy (decision 0124).
        if process.acceleration == .tcg { try await monitor.execute(.stop) }
        try await monitor.execute(.migrate(to: "unix:" + socket), within: .seconds(30))
    }

    /// Ends the checkpoints, and restores the run state. The relay must have released its output. The call can be repeated.
    package func endCheckpoints() async throws {
        guard isCheckpointing else { return }
        let state = try await leaveCheckpoints()
        if guest.isHalted || hasGuestEnded {
            try await monitor.execute(.stop)
        } else if state == .paused || state == .postMigrate {
            try await monitor.execute(.cont)
        }
        try await monitor.execute(.setPanicAction(pauses: true))
        try await monitor.execute(.migrateSetCapabilities([.colo: false]))
        guest.isCheckpointing = false
    }

    /// Waits until the migration has ended, and returns the run state.
    ///
    /// It never sends `migrate_cancel`, which blocks QEMU's migration thread forever if the status has just become `colo`. An initial copy
    /// fails anyway, because the relay closes its stream.
    private func leaveCheckpoints() async throws -> QMPRunState {
        var (wasCheckpointing, resumes) = (false, false)
        let timeout = APIError(.timeout, "QEMU did not end its checkpoints within 10 s.")
        return try await poll(within: .seconds(10), every: .milliseconds(10), else: timeout) { () -> QMPRunState? in
            let transfer = try await monitor.execute(.queryMigrate).status
            // QEMU reports the status a moment before it is ready for the command.
            if transfer == .colo, wasCheckpointing, try await monitor.attempt(.endCheckpoints) { resumes = true }
            wasCheckpointing = transfer == .colo
            guard transfer.isFinal || transfer == .notStarted else { return nil }
            let state = try await monitor.execute(.queryStatus).status
            return state == .colo || state == .finishMigrate || resumes && state == .paused ? nil : state
        }
    }
}

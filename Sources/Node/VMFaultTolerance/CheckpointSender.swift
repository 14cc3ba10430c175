import Checkpoints
import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import Logging
import MachineRules
import Membership
import MigrationRules
import NodeClient
import NodeContext
import QEMU
import QMP
import VMProcess

/// Protects the guest in one QEMU process: it builds a standby, watches it, and continues alone after its loss (decision 0128).
///
/// Each attempt ends with ``release(_:in:since:)``, which derives its steps from the log, the relay and QEMU. A restarted service therefore
/// continues any attempt. The relay sends the checkpoints meanwhile.
package actor CheckpointSender: NodeComponent {
    /// What the sender borrows from its node.
    package struct Tools: Sendable {
        let streams: MemoryStreams
        let notices: DropNotices
        let facts: @Sendable (ClusterState) async throws -> [NodeID: NodeFacts]
        let hasLease: @Sendable () -> Bool

        /// - Parameters:
        ///   - facts: Reads the facts of the nodes that respond.
        ///   - hasLease: Whether guests may run without quorum.
        package init(
            streams: MemoryStreams, notices: DropNotices, facts: @escaping @Sendable (ClusterState) async throws -> [NodeID: NodeFacts],
            hasLease: @escaping @Sendable () -> Bool
        ) {
            (self.streams, self.notices, self.facts, self.hasLease) = (streams, notices, facts, hasLease)
        }
    }

    /// Why an attempt ends.
    private struct Drop {
        var reason: StandbyDropReason
        var detail: String?
    }

    /// The time between two searches for a node, which query all nodes.
    private static let searchInterval = Duration.seconds(3)

    package nonisolated let environment: NodeEnvironment
    private nonisolated let local: LocalMachine
    private nonisolated let relay: CheckpointRelayClient
    private nonisolated let tools: Tools
    private nonisolated let changes = Broadcast()
    private var attempt: Task<Void, Never>? { didSet { changes.signal() } }
    /// The part of an attempt that waits for other nodes. Only this part can be interrupted.
    private var preparation: Task<(generation: UInt64, link: String), any Error>?
    private var isSuspensionRequested = false
    private var isClosed = false
    private var nextAttempt = ContinuousClock.now
    private var relayStatus: CheckpointStatus?
    /// Why the last attempt has found no node, or what the current one waits for.
    private var problem: String?

    /// - Returns: nil unless the process was started with fault tolerance.
    package init?(for local: LocalMachine, environment: NodeEnvironment, tools: Tools) {
        guard let relay = local.checkpointRelay else { return nil }
        self.environment = environment
        self.local = local
        self.relay = relay
        self.tools = tools
    }

    private nonisolated var name: VMName { local.machine.name }

    private nonisolated func logEntry(in state: ClusterState) -> ClusterMachine? {
        state.machines[name].flatMap { $0.machine.definition.id == local.machine.definition.id ? $0 : nil }
    }

    // MARK: Requests of the controller

    /// Whether a new standby should be built now.
    package func isDue(_ entry: ClusterMachine) -> Bool {
        guard attempt == nil, !isClosed, nextAttempt <= .now, entry.wantsStandby, entry.pendingStart == nil else { return false }
        return entry.isPaused != true
    }

    /// Starts to build a standby. The caller holds the lock of the VM, and its guest is running.
    ///
    /// - Parameter epoch: The epoch of the guest's memory.
    package func protect(since epoch: UInt64) { begin(since: epoch, builds: true) }

    /// Continues the attempt of an earlier service, or removes a standby whose assignment has reached the log late.
    package func recover(since epoch: UInt64) async {
        guard attempt == nil else { return }
        let standby = await registry.state.flatMap { logEntry(in: $0) }?.checkpointStandby
        let isCheckpointing = await local.isCheckpointing
        if isCheckpointing || standby != nil { begin(since: epoch, builds: false) }
    }

    /// Returns when the log has dropped the standby, all held output is released, and QEMU sends no checkpoints.
    ///
    /// The caller holds the lock of the VM, so no new standby is built until its operation has ended.
    package func suspend(since epoch: UInt64) async throws(APIError) {
        await recover(since: epoch)
        guard attempt != nil else { return }
        // The relay could not write what it holds, and the standby is then the only way to continue the guest.
        if let problem = relayStatus?.diskProblem, relayStatus?.phase == .synchronized {
            throw error(
                .refused,
                "\(name) waits for a volume (\(problem)), so its fault tolerance cannot be suspended. Restore the storage, "
                    + "or power off \(node) to continue the guest on its standby.")
        }
        isSuspensionRequested = true
        preparation?.cancel()
        if await changes.wait(within: .seconds(30), until: { attempt == nil }) { return }
        throw error(
            .timeout,
            "Failed to suspend the fault tolerance of \(name) within 30 s. \(problem ?? "The checkpoint relay is still writing.") "
                + "Try again, or power the VM off with: apus vm stop \(name) --force")
    }

    /// Stops supervising. The relay continues to send checkpoints.
    package func close() {
        isClosed = true
        preparation?.cancel()
        attempt?.cancel()
    }

    /// The status for the API.
    package func status(in state: ClusterState?) -> FaultToleranceStatus? {
        guard let state, let entry = logEntry(in: state) else { return nil }
        guard let standby = entry.checkpointStandby else {
            let isStarting = preparation != nil && problem == nil
            let reason = entry.isPaused == true ? "The guest is paused." : problem ?? state.reasonForMissingStandby(of: entry)
            return FaultToleranceStatus(state: isStarting ? .starting : .unprotected, problem: isStarting ? nil : reason)
        }
        let current = relayStatus.flatMap { $0.generation == standby.generation ? $0 : nil }
        var status = FaultToleranceStatus(
            state: standby.state == .synchronized ? .synchronized : .copying, standby: state.nodes[standby.node]?.name,
            problem: problem ?? current?.diskProblem.map { "The output of the guest waits for a disk: \($0)." })
        status.intervalMilliseconds = current?.statistics?.intervalMilliseconds
        status.pauseMilliseconds = current?.statistics?.pauseMilliseconds
        status.checkpointBytes = current?.statistics?.byteCount
        return status
    }

    // MARK: An attempt

    private func begin(since epoch: UInt64, builds: Bool) {
        guard attempt == nil, !isClosed else { return }
        isSuspensionRequested = false
        attempt = Task {
            await run(since: epoch, builds: builds)
            attempt = nil
        }
    }

    private func run(since epoch: UInt64, builds: Bool) async {
        let previous = await lastDrop
        var drop = Drop(reason: .operation)
        do {
            if builds { try await build() }
            drop = try await supervise()
        } catch {
            if await local.isCheckpointing { await awaitCrash() }
            if !isSuspensionRequested, !Task.isCancelled {
                report(error)
                nextAttempt = .now + Self.searchInterval
                drop = Drop(reason: .buildFailed, detail: problem)
            }
        }
        await release(drop, since: epoch)
        relayStatus = nil
        guard let dropped = await lastDrop, dropped != previous else { return }
        nextAttempt = .now + FaultTolerance.retryDelay(afterFailures: dropped.failures)
        if isSuspensionRequested, !dropped.reason.isFailure { await awaitRemoval(from: dropped.node) }
    }

    private var lastDrop: StandbyDrop? { get async { await registry.state.flatMap { logEntry(in: $0) }?.lastStandbyDrop } }

    /// A migration to the node of the standby may need its memory.
    private func awaitRemoval(from id: NodeID) async {
        guard let target = await registry.state?.nodes[id]?.name, let peer = peers.client(of: target) else { return }
        do { try await peer.call(Endpoints.awaitStandbyRemoval, local.machine.definition.id) } catch {
            logger.info("a dropped standby may still use memory", metadata: ["vm": "\(name)", "reason": "\(error)"])
        }
    }

    private func build() async throws {
        guard !isSuspensionRequested else { throw CancellationError() }
        let task = Task { try await prepareStandby() }
        preparation = task
        defer { preparation = nil }
        let (generation, link) = try await task.value
        guard !isSuspensionRequested, let state = await registry.state else { throw CancellationError() }
        problem = nil
        try await local.prepareCheckpoints()
        // A node failure is detected after two token timeouts. The rest of that time is for the drop.
        try await relay.protect(generation: generation, link: link, failureTimeout: state.tokenTimeout * 3 / 2)
        try await local.startCheckpoints(to: relay.paths.outgoingStream)
    }

    /// Assigns a node in the log, starts the standby there, and connects the link.
    private nonisolated func prepareStandby() async throws -> (generation: UInt64, link: String) {
        guard let state = await registry.state, let entry = logEntry(in: state) else { throw CancellationError() }
        let target = try await selectNode(for: entry, in: state)
        guard let id = state.node(named: target)?.id, let peer = peers.client(of: target) else {
            throw error(.unreachable, "The address of \(target) is not known yet.")
        }
        try Task.checkCancellation()
        let outcome = await registry.order(.changeCheckpointStandby(machine: name, epoch: entry.epoch, change: .assign(id)))
        guard outcome == .applied, let standby = await registry.state.flatMap({ logEntry(in: $0) })?.checkpointStandby else {
            throw error(.failed, "Failed to assign the standby to \(target): \(outcome)")
        }
        let process = local.process
        let incoming = IncomingOffer(
            migration: UUID(), machine: local.machine, source: node, epoch: entry.epoch, acceleration: process.acceleration,
            qemuVersion: local.qemuStatus.version, postCopy: false, layout: process.layout.rawValue, generationID: process.generationID)
        let ready = try await peer.call(Endpoints.prepareStandby, body: StandbyOffer(generation: standby.generation, incoming: incoming))
        let link = try await tools.streams.send(
            .checkpoints, of: incoming.migration, from: process.folder, to: target.rawValue, at: ready.address, port: ready.port)
        return (standby.generation, link)
    }

    /// A standby loads the device state only at a takeover, so the checks of a migration must reject an unsuitable node now.
    private nonisolated func selectNode(for entry: ClusterMachine, in state: ClusterState) async throws -> NodeName {
        var facts = try await tools.facts(state)
        let hasEnlargedQueues = await local.poller.readQueues()
        let guest = RunningGuest(
            host: node, layout: local.process.layout.rawValue, acceleration: local.process.acceleration,
            cpuVendor: facts[entry.owner]?.cpuVendor, hasEnlargedQueues: hasEnlargedQueues)
        var rejections: [String] = []
        while true {
            switch state.standbyDestination(for: entry, on: facts) {
            case .found(let best):
                guard let id = state.node(named: best.node)?.id, let candidate = facts.removeValue(forKey: id) else {
                    throw error(.unreachable, "\(best.node) does not respond.")
                }
                let reasons = MigrationRules.refusals(toRun: local.machine.definition, as: guest, on: candidate, named: best.node.rawValue)
                guard let reason = reasons.first else { return best.node }
                rejections.append(reason)
            case .impossible(let reason): throw error(.refused, "No node can hold a standby. \(rejections.first ?? reason)")
            }
        }
    }

    /// Completes the initial copy, confirms the standby in the log, and returns when the standby has to go.
    private func supervise() async throws -> Drop {
        // A copy that is slower than 20 MiB/s overall does not converge.
        let copyDeadline = ContinuousClock.now + .seconds(60 + local.machine.definition.memoryMiB / 20)
        var isCopying = true
        // The guest is paused from the end of the copy until the confirmation.
        let drop = try await poll(within: nil, every: .milliseconds(isCopying ? 10 : 100)) { () async throws -> Drop? in
            if await local.hasGuestEnded || isSuspensionRequested { return Drop(reason: .operation) }
            let status: CheckpointStatus
            do throws(CheckpointError) { status = try await relay.status() } catch {
                // A drop cannot help a relay that is slow or suspended, and one that has crashed needs its standby.
                logger.info("the checkpoint relay does not respond", metadata: ["vm": "\(name)", "reason": "\(error)"])
                return hasCrashed ? Drop(reason: .buildFailed) : nil
            }
            relayStatus = status
            if let disk = status.diskProblem { recordCondition(name, "The output of \(name) waits for a volume on \(node): \(disk).") }
            if let failure = status.failure {
                if failure.kind == .qemu { await awaitCrash() }
                return Drop(reason: Self.reason(for: failure), detail: "Cause: \(failure.message).")
            }
            guard let generation = status.generation, status.phase == .copying || status.phase == .synchronized else {
                return Drop(reason: .buildFailed, detail: "The node service was interrupted.")
            }
            guard let state = await registry.state, let entry = logEntry(in: state) else { return nil }
            // After a restart of the service, the local copy of the log can be older than the assignment.
            guard let standby = entry.checkpointStandby, standby.generation == generation else {
                return state.appliedIndex >= generation ? Drop(reason: .reconfigured) : nil
            }
            if status.phase == .synchronized {
                isCopying = false
                if standby.state == .copying { await propose(.confirm(generation: generation), for: entry) }
            } else if isCopying {
                let migration = try await local.monitor.execute(.queryMigrate, within: .seconds(30))
                if migration.status == .colo {
                    try await relay.confirmCOLO(generation: generation)
                    isCopying = false
                } else if migration.status.isFinal || migration.status == .notStarted {
                    return Drop(reason: .buildFailed, detail: "QEMU ended the initial copy: \(migration.errorText ?? "no reason given").")
                } else if ContinuousClock.now > copyDeadline {
                    let rate = (migration.memory?.dirtyBytesPerSecond ?? 0) >> 20
                    return Drop(reason: .overloaded, detail: "The initial copy did not converge. The guest changes \(rate) MiB/s.")
                }
            }
            return nil
        }
        guard let drop else { throw CancellationError() }
        return drop
    }

    private nonisolated var hasCrashed: Bool { local.process.hasEnded || !local.process.folder.hasCheckpointRelay }

    /// A process that crashes closes its sockets before it is gone. A drop in that moment would turn the takeover into a reboot.
    private func awaitCrash() async { await poll(within: .seconds(3), every: .milliseconds(20)) { () -> Bool in hasCrashed } }

    private static func reason(for failure: CheckpointStatus.Failure) -> StandbyDropReason {
        switch failure.kind {
        case .linkLost: .linkLost
        case .overloaded: .overloaded
        case .qemu, .disk: .buildFailed
        }
    }

    // MARK: Continuing alone

    /// Repeats ``release(_:in:since:)`` until it succeeds. The output of the guest stays held for as long as that takes.
    ///
    /// After a crash of QEMU or the relay, the standby stays in the log, because the guest continues there.
    private func release(_ drop: Drop, since epoch: UInt64) async {
        let searchProblem = problem
        let began = ContinuousClock.now
        await poll(within: nil, every: .milliseconds(began.duration(to: .now) < .seconds(5) ? 50 : 250)) { () async -> Bool in
            if Task.isCancelled || hasCrashed { return true }
            guard let state = await registry.state else { return false }
            do { try await release(drop, in: state, since: epoch) } catch {
                report(error)
                return false
            }
            problem = drop.reason == .buildFailed ? searchProblem : nil
            return true
        }
    }

    private func release(_ drop: Drop, in state: ClusterState, since epoch: UInt64) async throws {
        guard let id = registry.nodeID, let known = logEntry(in: state), known.belongs(to: id, since: epoch) else {
            throw error(.refused, "\(node) no longer owns \(name).")
        }
        // A forced log can lack the standby that the relay has.
        var pending = known.checkpointStandby?.generation
        if pending == nil { pending = try await relay.status().generation }
        if let pending, !known.mayContinueAlone(on: id, since: epoch, generation: pending) {
            await propose(.drop(generation: pending, reason: drop.reason, detail: drop.detail), for: known)
        }
        let entry = await registry.state.flatMap { logEntry(in: $0) } ?? known
        let isCheckpointing = await local.isCheckpointing
        let held = try await relay.status().generation
        // The later steps release frames and resume the guest.
        if isCheckpointing, await registry.obstacle(toRunning: local.machine, since: epoch, hasLease: tools.hasLease) != nil {
            throw error(.refused, "The output of the guest is held, because \(node) has no quorum.")
        }
        if let generation = held ?? entry.checkpointStandby?.generation,
            !entry.mayContinueAlone(on: id, since: epoch, generation: generation)
        {
            guard try await tools.notices.isDropped(generation, of: entry), tools.hasLease() else {
                throw error(.refused, "The output of the guest is held until the cluster has dropped the standby.")
            }
        }
        if let held { try await relay.continueAlone(generation: held) }
        try await local.endCheckpoints()
        await MemoryStreams.end(.checkpoints, in: local.process.folder)
    }

    /// The caller reads the result from the log, and repeats a change that has not arrived.
    private func propose(_ change: StandbyChange, for entry: ClusterMachine) async {
        guard gate.openEpoch != nil else { return }
        let outcome = await registry.order(.changeCheckpointStandby(machine: name, epoch: entry.epoch, change: change))
        if outcome != .applied { logger.info("cannot change a standby yet", metadata: ["vm": "\(name)", "reason": "\(outcome)"]) }
    }

    private func report(_ error: any Error) {
        let text = (error as? APIError)?.message ?? "The checkpoints of \(name) failed on \(node): \(error)"
        if text != problem { logger.warning("a VM is not protected by a standby", metadata: ["vm": "\(name)", "reason": "\(text)"]) }
        problem = text
    }
}

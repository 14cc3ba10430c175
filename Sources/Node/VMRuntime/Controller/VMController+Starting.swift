import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Logging
import MachineRules
import MigrationRules
import NodeContext
import NodeHost
import QEMU
import VMProcess

/// Starting and stopping, as operators order it.
extension VMController {
    /// - Returns: Whether it was started here, and not given to a node that may run it.
    func start() async throws(APIError) -> Bool {
        try await withOperationLock(for: .start) { () async throws(APIError) in
            if let local {
                try await goOn(local)
            } else if let exclusion = await requestedStartExclusion {
                // The other node would take this start for the restart of a VM that has been running.
                try await requireSiteOwnership()
                try await startElsewhere(because: exclusion)
                return false
            } else {
                let skipsWait = awaitsDependencies
                try await boot(requiresActiveNode: true)
                if skipsWait { recordEvent(name, "\(name) was started by \(requester) without waiting for its dependencies.") }
            }
            return true
        }
    }

    /// Why a request must not start the VM on this node; nil if it may.
    private var requestedStartExclusion: String? {
        get async {
            if let obstacle = await maintenanceObstacle(toStarting: name) { return obstacle }
            return await exclusion
        }
    }

    /// Lets it run on when its QEMU is there.
    private func goOn(_ local: LocalMachine) async throws(APIError) {
        if await local.isEnding { throw error(.refused, "\(name) cannot be started yet. \(await local.note ?? "")") }
        if lacksMemory { throw error(.refused, memoryPauseNote) }
        let condition: QEMUCondition
        do { condition = try await local.condition() } catch { throw translate(error, while: "Querying the QEMU process of \(name)") }
        let unavailable = error(.unreachable, "The cluster configuration is not available on \(node). See: apus cluster status")
        guard let id = registry.nodeID else { throw unavailable }
        var life = MachineLife(log: MachineLife.Log(machine: nil, node: id), record: .unreadable, qemu: condition)
        life.isLeaving = isMigrating
        if [.resume, .retryDisk].contains(life.onStartRequest) {
            // Only the ownership tells whether its memory is still current.
            life.record = .here(epoch: try await ownedRecord().epoch)
            guard let log = logFacts(await registry.state) else { throw unavailable }
            (life.log, life.epoch) = (log, stored.epoch)
        }
        do {
            if let entry = life.log.machine, entry.isPaused == true { try await commit(.resume, basedOn: entry) }
            switch life.onStartRequest {
            case .boot: try await startAnew()
            case .resume: try await local.run()
            case .retryDisk:
                if try await local.retryDisk() { return }
                throw error(
                    .refused,
                    "A disk of \(name) still returns I/O errors, so the guest is paused. "
                        + "The guest resumes automatically when the disk recovers.")
            case .rejectAsRunning: throw error(.refused, "\(name) is already running.")
            case .rejectAsMigrating: throw error(.refused, "\(name) is being migrated.")
            }
        } catch { throw translate(error, while: "Resuming \(name)") }
    }

    /// Boots it when its QEMU is there and of no more use.
    private func startAnew() async throws(APIError) {
        do { try await endQEMU() } catch { throw translate(error, while: "Starting \(name)") }
        try await boot(requiresActiveNode: true)
    }

    /// Boots a guest that has just run here, also on a paused node.
    func boot() async throws(APIError) { try await boot(requiresActiveNode: false) }

    private func boot(requiresActiveNode: Bool) async throws(APIError) {
        _ = try await unlessEnded { () async throws(APIError) in try await ownedRecord() }
        try await requireSiteOwnership()
        // This also releases the memory that is reserved for a waiting VM.
        endDependencyWait()
        let memory = try await memory()
        var needed = stored.machine.definition.memoryMiB
        if let entry = await logEntry, entry.startDefinition.hasDynamicMemory || entry.startDefinition.isFaultTolerant == true {
            needed = entry.startMemoryMiB
        }
        guard memory.capacity >= needed else {
            throw error(
                .refused,
                "\(node) has \(memory.capacity) MiB of memory free, but \(name) needs \(needed) MiB. Committed memory: "
                    + "\(memory.promised) of \(memory.limit ?? memory.total) MiB.")
        }
        let (name, requester, wasWanted) = (name, requester, stored.shouldRun)
        notes.startsInFlight += 1
        defer { notes.startsInFlight -= 1 }
        try await unlessEnded { () async throws in try await registry.want(.running, of: name, requestedBy: requester) }
        do {
            // A drain can have ended since the first check. Any later drain sees that the VM should run.
            if requiresActiveNode, let obstacle = await maintenanceObstacle(toStarting: name) { throw error(.refused, obstacle) }
            try update { $0.shouldRun = true }
            attempts = StartAttempts()
            rest.note = nil
            try await launch(stored.machine)
            rest.state = .stopped
        } catch {
            // A start that fails changes nothing of what was wanted before. In a cluster the configuration follows this by itself.
            note { $0.shouldRun = wasWanted }
            throw translate(error, while: "Starting \(name)")
        }
    }

    /// Waits for something while the machine is being started, which must not keep an operator from ending it.
    private func unlessEnded<Result>(_ wait: nonisolated(nonsending) () async throws -> Result) async throws(APIError) -> Result {
        do {
            if let result = try await yielding(wait) { return result }
        } catch { throw translate(error, while: "Starting \(name)") }
        throw error(.refused, "The start of \(name) was canceled because the VM was powered off.")
    }

    /// Whether a request to stop the VM would cancel a long copy, only to find no guest.
    var isCopiedWhileStopped: Bool { (queue.lock.copy != nil || isMigrating) && process == nil }

    func stop(force: Bool) async throws(APIError) {
        // A request that will be refused must not cancel a copy first.
        if isCopiedWhileStopped, !stored.shouldRun { throw error(.refused, "\(name) is already stopped.") }
        if !force, let local {
            try await requireNoPause()
            if queue.lock.copy != nil, await local.state == .ioError { throw await cannotShutDown(local) }
        }
        let isBeingStarted = queue.lock.current?.operation == .start
        try await withOperationLock(for: force ? .powerOff : .shutDown, while: "Stopping \(name)") {
            guard process != nil || rest.state == .crashed || stored.shouldRun || isBeingStarted else {
                throw error(.refused, "\(name) is already stopped.")
            }
            setPendingShutdown(nil)
            // What was sent elsewhere may be another node's by now.
            if stored.outgoing != nil { _ = try await ownedRecord() }
            // A new owner that is already starting the VM would overrule this request.
            if process == nil, gate.mayStart { try await revokeHandover() }
            if !force, let local, try await !shutDown(local, for: .stop) { return }
            notes.hasGuestShutDown = false
            try update { $0.shouldRun = false }
            try await endQEMU()
            rest.state = .stopped
            rest.note = nil
            await recordDesired(.stopped)
            if gate.mayStart { await completeRemovals() }
        }
    }

    private func cannotShutDown(_ local: LocalMachine) async -> APIError {
        error(
            .refused,
            "The guest of \(name) is paused and cannot shut down. \(await local.note ?? "") Power it off with: apus vm stop \(name) --force"
        )
    }

    private func requireNoPause() async throws(APIError) {
        guard await logEntry?.isPaused == true else { return }
        throw error(.refused, "\(name) is paused and cannot shut down. Use --force, or first run: apus vm resume \(name)")
    }

    /// Asks the guest and waits for it. Until it has shut down nothing else is wanted of the machine than before.
    ///
    /// - Returns: false when somebody ended it by force meanwhile, which is done then.
    func shutDown(_ local: LocalMachine) async throws(APIError) -> Bool {
        let isAccepted: Bool
        do {
            try await requireNoPause()
            switch try await local.condition() {
            case .shutdown, .broken: return true
            case .paused, .ioError: throw await cannotShutDown(local)
            default: isAccepted = try await local.askToShutDown()
            }
        } catch { throw translate(error, while: "Stopping \(name)") }
        switch await yielding({ await local.waitForShutdown(within: .seconds(60), repeatsRequest: !isAccepted) }) {
        case true?: return true
        case false?:
            if Task.isCancelled { throw translate(CancellationError(), while: "Stopping \(name)") }
            throw error(
                .timeout,
                "\(name) did not shut down within 60 s. The guest may be ignoring the ACPI power button. The request stays pending. "
                    + "Power it off with: apus vm stop \(name) --force")
        // Until whoever ends it is done.
        case nil: return try await withOperationLock(for: .reconcile) { () async throws(APIError) in false }
        }
    }

    /// A machine may be stopped also without quorum; the configuration then learns of it when there is one again.
    private func recordDesired(_ desired: DesiredState) async {
        guard gate.mayStart else { return }
        do { try await registry.want(desired, of: name, requestedBy: requester) } catch {
            logger.info(
                "failed to record the desired VM state, will retry later",
                metadata: ["vm": "\(name)", "desired": "\(desired)", "reason": "\(error)"])
        }
    }

    /// Reads who may run it; refuses unless that is this node.
    ///
    /// - Parameter isStuck: It waits for its disk, and is to leave the node.
    func ownedRecord(isStuck: Bool = false) async throws(APIError) -> OwnershipRecord {
        let machine = stored.machine
        let read: OwnershipRecord
        do {
            read = try await isStuck ? registry.readToLeave(machine) : registry.read(machine)
        } catch let error as APIError {
            throw error
        } catch {
            throw self.error(
                .unreachable,
                "\(node) cannot read the ownership record of \(name) on shared disk \(machine.ownershipSlot.disk): \(error)")
        }
        record = read
        guard read.owner == node else { throw error(.refused, "\(node) cannot run \(name) because \(read.owner) owns it.") }
        return read
    }

    // MARK: Off while the node is drained

    /// Asks the guest to shut down. If the shutdown is overdue and the guest was already asked, powers the VM off.
    func shutDownForDrain(isOverdue: Bool) async {
        if await scheduleDrainSave() { return }
        if isOverdue, since.askedToShutDown != nil { await endForShutdown() } else { await askToShutDown() }
        // A guest that cannot be asked, for example because of I/O errors, is powered off in the next round.
        if isOverdue, local != nil { since.askedToShutDown = since.askedToShutDown ?? clock.now }
    }

    /// Asks its guest to shut down, again when it has ignored that for a while.
    private func askToShutDown() async {
        guard let local, isUndisturbed, !isMigrating, await local.state == .running,
            since.askedToShutDown.map({ clock.now - $0 > .seconds(30) }) ?? true
        else { return }
        since.askedToShutDown = clock.now
        setPendingShutdown(.drain)
        do { try await local.askToShutDown() } catch { log("failed to send a shutdown request to a guest", error) }
    }

    /// Its guest does not listen, and its host goes off in any case.
    private func endForShutdown() async {
        guard local != nil else { return }
        await ifFree(for: .clusterShutdown) {
            guard local != nil else { return }
            do {
                try await endQEMU()
                recordEvent(
                    name, "\(name) was powered off on \(node) because the guest did not shut down in time for the cluster shutdown.",
                    .warning)
            } catch { log("failed to power off a VM", error, .error) }
        }
    }

    /// Notes that its guest has shut down because of the draining, and is to run again.
    ///
    /// - Returns: false when it was for another reason.
    func beginRest() async throws -> Bool {
        guard await logEntry?.savedState != nil || since.askedToShutDown != nil || pendingShutdown == .drain, await mustRest else {
            return false
        }
        try update { $0.awaitsNode = true }
        return true
    }

    func endRest() async {
        if await mustRest {
            rest.state = .stopped
            if await restartsElsewhere {
                rest.note = "It was shut down for the drain of \(node), because it has host devices."
                await giveAway(after: StartAttempts.returnDelay)
                since.nextRound = clock.now + .seconds(2)
            } else {
                rest.note = "The VM remains stopped until \(node) is resumed: apus node resume \(node)"
            }
            return
        }
        since.askedToShutDown = nil
        do {
            try update { $0.awaitsNode = nil }
            if stored.shouldRun { try await restart() }
        } catch {
            rest.note = "\(error)"
            log("failed to start a VM after its node was resumed", error, .error)
        }
    }

    var mustRest: Bool {
        get async {
            guard let id = registry.nodeID, let state = await registry.state, let own = state.nodes[id] else { return false }
            return own.service != .active && (own.isRestarting == true || state.machines[name]?.stopsForDrain == true)
        }
    }

    /// Whether a VM that a drain has shut down because of its host devices may start on another node.
    private var restartsElsewhere: Bool {
        get async {
            guard stored.shouldRun, !stored.machine.definition.canMigrate, let state = await registry.state else { return false }
            return state.machines[name]?.policy?.departure != .stop && !ClusterShutdown.isInProgress(in: state)
        }
    }
}

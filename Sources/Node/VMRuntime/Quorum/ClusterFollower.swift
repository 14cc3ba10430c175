import ClusterAPI
import ClusterModel
import ClusterRules
import DataPath
import Executors
import Foundation
import Logging
import MachineRules
import Membership
import NodeContext
import NodeHost
import NodeStorage
import VMFaultTolerance

/// Has the machines of this node follow its quorum and the configuration of its cluster. It tells their controllers what has changed; what that means for a
/// machine is the controller's to know.
///
/// When an epoch opens: end what may run elsewhere by now, register at the volumes, bring every machine here and the configuration together, serve the
/// disks, start what is to run. Until then this node starts nothing.
actor ClusterFollower: MachinePart {
    nonisolated let tools: MachineTools
    private nonisolated let volumes: any VolumeRegistration
    nonisolated let maker: MachineMaker
    private nonisolated let images: ImageLibrary
    private var standing: NodeStanding
    /// How long VMs stay paused without quorum. There is no limit until the configuration is known.
    private var secondsUntilStop: Int?
    private var nextComparison = Duration.zero
    /// Told when it is time to compare.
    private let comparisons = Inbox<Void>(keepsLast: true)
    /// An epoch has opened since machines were started last: all are due that are to run here.
    private var startsAll = false
    /// Machines without a QEMU are being looked at, and started where they are to run.
    private var isLookingAtRest = false
    /// What this node cannot do with the volumes, and why, as was logged last.
    private var volumeProblems: [String: String] = [:]
    private var silentVolumes = SilentVolumes()
    /// Why and since when this node is drained.
    var drain: (operation: VMOperation, since: ContinuousClock.Instant)?
    /// The activities that the current drain has reported waiting for.
    var drainWaits: [VMName: VMActivity] = [:]
    private var seen = SeenMachines()
    private var runningVMs = RunningVMIndex()

    /// The VMs in the log at the last comparison, and what was derived from them.
    private struct SeenMachines {
        var machines: [VMName: ClusterMachine] = [:]
        var owned: [VMName] = []
        var overlaps: [VMName: String] = [:]
    }

    init(tools: MachineTools, volumes: any VolumeRegistration, maker: MachineMaker, images: ImageLibrary) {
        self.tools = tools
        self.volumes = volumes
        self.maker = maker
        self.images = images
        standing = NodeStanding(now: tools.clock.now)
    }

    /// Until cancelled.
    func run() async {
        await withTaskGroup(of: Void.self) { group in
            group.addTask { await self.careForever() }
            // What the engine does not tell is seen once a second.
            group.addTask { for await _ in ticks(every: .seconds(1), startsNow: true) { self.gate.changes.put(()) } }
            group.addTask { await self.followQuorum() }
            group.addTask { await self.followEpochs() }
            group.addTask { for await _ in self.gate.ownerChanges { await self.startAssignedVMs() } }
            await group.waitForAll()
        }
    }

    // MARK: Quorum

    private func followQuorum() async {
        standing = NodeStanding(now: clock.now)
        // One that does not answer, or waits, must not hold up that the others stop.
        await withDiscardingTaskGroup { steps in
            for await _ in gate.changes {
                if let delay = await applyQuorum(in: &steps), await clock.sleep(for: delay) { gate.changes.put(()) }
            }
        }
    }

    /// Updates the quorum state of the node, and passes it to the controllers.
    ///
    /// - Returns: The delay until the next round; nil if the node has quorum and no VM is paused for lack of it.
    func applyQuorum(in steps: inout DiscardingTaskGroup) async -> Duration? {
        guard registry.nodeID != nil else {
            _ = gate.open(nil, isAlone: true)
            return nil
        }
        let view = await registry.view
        // Without an engine nothing is known of quorum, which is not for long the same as having it.
        var facts = PartitionFacts(view?.standing ?? MembershipStanding())
        facts.isFenced = storage.isNodeFenced
        if !facts.isOpen { facts.lease = tools.heartbeat.lease }
        if let view, view.state.identity != nil { secondsUntilStop = view.state.pauseLimitSeconds }
        let before = standing.phase
        standing.step(facts, now: clock.now, secondsUntilStop: secondsUntilStop)
        let phase = standing.phase
        gate.note(standing)
        let hasChanged = gate.open(phase == .open ? view?.standing.currentEpoch : nil)
        if hasChanged || clock.now >= nextComparison {
            nextComparison = clock.now + .seconds(1)
            comparisons.put(())
        }
        if phase != before { logger.notice("the quorum state for local VMs changed", metadata: ["standing": "\(phase)"]) }
        if phase == .open, before == .open, await !areHeld { return nil }
        for controller in roster.all.values { steps.addTask { await controller.follow(phase) } }
        return .milliseconds(phase == .isolated ? 50 : 20)
    }

    private var areHeld: Bool { get async { await roster.askActive { await $0.isHeldForQuorum }.values.contains(true) } }

    // MARK: Epochs

    /// Whenever an epoch opens or ends, and every second.
    private func followEpochs() async {
        await withDiscardingTaskGroup { looks in
            for await _ in comparisons { await compareWithLog(in: &looks) }
        }
    }

    /// Registers with the volumes, reconciles the VMs with the log, and then allows VMs to start.
    func compareWithLog(in looks: inout DiscardingTaskGroup) async {
        guard let id = registry.nodeID else { return }
        guard let epoch = gate.openEpoch, await registry.state != nil else {
            // What runs here has to be known also without quorum: a service that was started again finds guests that are to be paused.
            for controller in roster.all.values { looks.addTask { await controller.reconcile() } }
            return
        }
        let isNewEpoch = epoch != gate.comparedEpoch
        await registerAtVolumes(id, isNewEpoch: isNewEpoch)
        // Only now: other nodes changed owners while this one registered.
        guard let state = await registry.state else { return }
        if isNewEpoch { roster.activate(roster.all.keys) }
        if isNewEpoch || state.machines != seen.machines { noteChanges(in: state, on: id) }
        let known = roster.all
        for name in seen.owned where known[name] == nil { await adopt(name) }
        await settle(&looks, in: state)
        // When quorum was lost meanwhile all of it is compared anew, also when the same epoch goes on after a silence.
        guard gate.openEpoch == epoch else { return }
        if isNewEpoch {
            gate.noteCompared(in: epoch)
            startsAll = true
        }
        // Not before: what had to be ended here may still want to write. Not later: a QEMU reads from its disks before it is ready.
        await noting("serve VM disks") { try await volumes.serve { try await self.endForeign() } }
        await noting("resume suspended VMs") { try await tools.heartbeat.resumeGuests { _ = try await self.endForeign() } }
        // Starts are not waited for here: they wait for what this loop decides.
        gate.ownerChanges.put(())
        await report(id)
    }

    /// Activates the VMs whose entry in the log has changed.
    private func noteChanges(in state: ClusterState, on id: NodeID) {
        let overlaps = state.overlapProblems
        roster.activate(roster.all.keys.filter { seen.machines[$0] != state.machines[$0] || overlaps[$0] != nil })
        seen = SeenMachines(machines: state.machines, owned: state.machines(ownedBy: id).map(\.name), overlaps: overlaps)
    }

    /// Brings machines and configuration together where that is due. One that waits for its disk does not hold up the others for long.
    private func settle(_ looks: inout DiscardingTaskGroup, in state: ClusterState) async {
        let making = await maker.creations
        let due = await roster.askActive { controller in
            let name = await controller.name
            return await controller.mustSettle(isKnown: state.machines[name] != nil || making[name] != nil)
        }
        let names = due.filter(\.value).keys
        guard !names.isEmpty else { return }
        let done = Inbox<Void>()
        for controller in names.compactMap({ roster[$0] }) {
            looks.addTask {
                await controller.reconcile()
                done.put(())
            }
        }
        _ = await withTimeout(.seconds(2)) { [count = names.count] in for await _ in done.prefix(count) {} }
    }

    /// Creates the controller of a VM that the log assigns to this node: its state file was lost, or another node owned it.
    private func adopt(_ name: VMName) async {
        // The log is read after the roster, so it has the rename, deletion or move that has just removed a controller.
        guard roster.isUnused(name), await maker.creations[name] == nil, let inLog = await registry.state?.machines[name],
            inLog.owner == registry.nodeID
        else { return }
        // Another task can have taken the name during those waits. Only its controller may write the state file.
        guard await maker.creations[name] == nil, roster.isUnused(name) else { return }
        var stored = StoredMachine(machine: inLog.machine, shouldRun: inLog.desired == .running, isConfirmed: true)
        do {
            // An earlier service may have released a VM whose state it could never save.
            if try tools.store.handovers.epoch(of: inLog.machine.definition.id) == inLog.epoch { stored.releasedEpoch = inLog.epoch }
        } catch {
            logger.error("failed to read a handover record", metadata: ["vm": "\(inLog.name)", "error": "\(error)"])
            stored.releasedEpoch = inLog.epoch
        }
        do { try tools.store.save(stored) } catch {
            logger.error("failed to save the VM state", metadata: ["vm": "\(inLog.name)", "error": "\(error)"])
            // A failover does not wait for the node's disk. The controller saves the state later.
            guard inLog.pendingStart != nil else { return }
        }
        if roster.add(VMController(stored, tools: tools), as: inLog.name) {
            logger.notice("adopted a VM from the cluster configuration", metadata: ["vm": "\(inLog.name)"])
        }
    }

    /// The same for one that an operator has just given to this node.
    func takeUp(_ name: VMName) async {
        await adopt(name)
        await roster[name]?.reconcile()
    }

    // MARK: Owners

    /// Machines that were given to this node are started here, without waiting for the next look at all of them; so are all that are to run when an
    /// epoch has opened.
    func startAssignedVMs() async {
        guard gate.mayStart, let id = registry.nodeID, let state = await registry.state else { return }
        var due: [VMName] = []
        for inLog in runningVMs.machines(on: id, in: state) {
            await adopt(inLog.name)
            guard let controller = roster[inLog.name] else { continue }
            if await controller.isDue(by: inLog) { due.append(inLog.name) }
        }
        let areAllDue = startsAll
        startsAll = false
        if areAllDue { due = await roster.askAll { await $0.isToStart }.filter(\.value).map(\.key) }
        await start(due)
    }

    /// More simultaneous QEMU starts than CPUs finish no earlier, and starve the cluster's own processes.
    private static let concurrentStarts = max(ProcessInfo.processInfo.activeProcessorCount, 8)

    /// As far as each is to run here. Those of the highest priority first, each rank side by side.
    private func start(_ names: [VMName]) async {
        let inLog = await registry.state?.machines ?? [:]
        for (_, alike) in Dictionary(grouping: names, by: { inLog[$0]?.rank ?? 0 }).sorted(by: { $0.key < $1.key }) {
            await withTaskGroup(of: Void.self) { group in
                for (index, controller) in alike.compactMap({ roster[$0] }).enumerated() {
                    if index >= Self.concurrentStarts { await group.next() }
                    group.addTask { await controller.reconcile() }
                }
            }
        }
    }

    // MARK: All the time

    /// Each machine is looked at by itself: one whose QEMU does not answer holds up no other.
    private func careForever() async {
        await withDiscardingTaskGroup { looks in
            for await _ in ticks(every: .milliseconds(500), startsNow: true) { await reconcileDueVMs(in: &looks) }
        }
    }

    /// Starts one round of reconciliation for each VM that is due.
    func reconcileDueVMs(in looks: inout DiscardingTaskGroup) async {
        // Without quorum nothing is decided about machines; they are kept as they are, or paused.
        guard gate.mayStart else { return }
        await shutDownForDraining()
        await images.tidy()
        let inLog = await registry.state?.machines ?? [:]
        let making = await maker.creations
        let due = await roster.askActive { await $0.due }.compactMapValues(\.self)
        // What could not be tidied the last time may be possible now, also without news.
        for (name, controller) in roster.active {
            let (isBeingMade, isDue) = (making[name] != nil, due[name] == .running)
            looks.addTask {
                // First: nothing is tidied in the middle of a look.
                if !isBeingMade { await controller.tidy(inLog[name]) }
                if isDue { await controller.reconcile() }
            }
        }
        let atRest = due.filter { $0.value == .atRest }.map(\.key)
        if !atRest.isEmpty, !isLookingAtRest {
            isLookingAtRest = true
            looks.addTask { await self.lookAtRest(atRest) }
        }
    }

    private func lookAtRest(_ names: [VMName]) async {
        await start(names)
        isLookingAtRest = false
    }

    // MARK: The way to the disks

    private func registerAtVolumes(_ id: NodeID, isNewEpoch: Bool) async {
        // A node that comes back says so itself, a moment after the epoch opened. Until then it must not write.
        if isNewEpoch, await registry.waitForState(within: .seconds(2), where: { $0.nodes[id]?.presence == .up }) == nil, Task.isCancelled {
            return
        }
        await noting("register with the volumes") { try await volumes.register { try await self.endForeign() } }
    }

    /// It is tried again every second, and logged once.
    private func noting(_ doing: String, _ body: () async throws -> Void) async {
        do {
            try await body()
            volumeProblems[doing] = nil
        } catch {
            let problem = "\(error)"
            if volumeProblems[doing] != problem { logger.warning("this node cannot \(doing) yet", metadata: ["reason": "\(problem)"]) }
            volumeProblems[doing] = problem
        }
    }

    /// Takes the disks from machines that other nodes may run by now, and ends their QEMUs, whoever does something to them here.
    ///
    /// For ``VolumeAccess``, before this node can write again: under a new registration also old writes would land.
    ///
    /// - Returns: The machines whose disks may be open here, by their identifiers.
    /// - Throws: ``ForeignQEMU`` while one is still there. It may write by itself then.
    private func endForeign() async throws -> Set<UUID> {
        guard let id = registry.nodeID, let state = await registry.state else { return [] }
        let known = Dictionary(state.machines.values.map { ($0.machine.definition.id, $0) }) { _, last in last }
        let making = await maker.creations
        for (name, creation) in making where roster[name] != nil && known[creation.id]?.owner != id { creation.abort() }
        return try await withThrowingTaskGroup(of: UUID?.self) { group in
            for controller in roster.all.values { group.addTask { try await controller.endIfForeign(known, in: state, on: id) } }
            var open = Set(making.values.map(\.id)).union(tools.standbys?.machineIDs ?? [])
            for try await machine in group { if let machine { open.insert(machine) } }
            try tools.secondSite.fenceOutdatedWrites(known)
            return open
        }
    }

    // MARK: What the cluster is told

    /// Every second: what became of the machines that this node owns, where the configuration says otherwise, and what happened meanwhile.
    private func report(_ id: NodeID) async {
        guard let state = await registry.state else { return }
        await reportSilentVolumes(id, state)
        var findings = environment.pendingEvents.all
        let told = findings.count
        for name in roster.active.keys.sorted() {
            guard let inLog = state.machines[name], inLog.owner == id,
                let (order, finding) = await roster[name]?.report(inLog, overlap: seen.overlaps[name])
            else { continue }
            // What does not become an entry now is tried again.
            if let order { _ = await registry.order(order) }
            if let event = findings.last(where: { $0.machine == name }) {
                // An event clears the problem of its VM. One that persists would then be reported as new.
                guard finding == nil, event.problem == nil, let problem = inLog.problem else { continue }
                findings.append(ReconciliationFinding(machine: name, problem: problem, sentence: nil))
            } else if let finding {
                findings.append(finding)
            }
        }
        guard !findings.isEmpty else { return }
        if case .applied = await registry.order(.recordReconciliation(node: id, findings: findings)) {
            environment.pendingEvents.removeFirst(told)
        }
    }

    private func reportSilentVolumes(_ id: NodeID, _ state: ClusterState) async {
        for disk in storage.status?.disks ?? [] {
            let problem = storage.path(of: disk.disk).status?.problem
            var volumes = silentVolumes
            guard let note = volumes.news(disk, problem: problem, of: id, in: state, at: .now) else { continue }
            switch await registry.order(.noteEvent(note: note)) {
            // While the storage stalls, the log can apply a note after its deadline. A retry would record it again.
            case .applied, .unknown: silentVolumes = volumes
            case .rejected, .notTaken: break
            }
        }
    }
}

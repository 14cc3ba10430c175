import ClusterModel
import ClusterRules
import Executors
import Logging
import Membership
import NodeContext
import NodeStorage

/// Runs on the leader. Fences failed nodes and reassigns their VMs, drains and updates nodes, and fails VMs back.
///
/// Each step follows from the configuration alone, so a new leader continues the work of one that has died.
package actor FailoverCoordinator {
    let node: NodeName
    let log: any LeaderLog
    let nodes: any ClusterNodes
    let devices: any FencingDevices
    let heartbeats: any StorageHeartbeats
    let clock: any NodeClock
    let logger: Logger
    /// Signals that nodes or VMs have changed.
    let changes: Inbox<Void>
    let polledFacts: PolledFacts
    let backendHealth: BackendHealth

    /// The fencing progress of each failed node.
    var fences: [NodeID: Fence] = [:]
    /// The conditions that have had their event.
    private var conditions = ConditionFilter()
    /// The VMs of the last round that found no released VM. A comparison with an unchanged configuration takes constant time.
    var machinesWithoutRelease: [VMName: ClusterMachine] = [:]
    /// The VMs that are being moved off a node.
    var departures: [VMName: Departure] = [:]
    /// The drains that have given up on a VM.
    var failedDrains: [NodeID: FailedDrain] = [:]
    /// Starts a round of ``maintainNodes()``.
    let maintenance = Inbox<Void>(keepsLast: true)
    /// Whether each draining node owned a running VM at the last change of the configuration.
    var drainingNodes: [NodeID: Bool] = [:]
    var misses = Misses()
    var runningVMs = RunningVMIndex()
    /// The current step of the rolling update, and when it started or last made progress.
    var updating: (step: UpdateStep, since: Duration)?
    var updateProgress: UpdateProgress?
    var cephWait = CephWait()
    /// The last warning of the update in progress about a new QEMU version.
    var qemuWarning: String?
    var replacements = Replacements()
    /// The VMs whose QEMU the update replaces.
    let dueReplacements = Inbox<Replacements.Request>(keepsLast: true)
    /// Since when each node has accepted VMs, as far as this leader has seen.
    var wellSince: [NodeID: Duration] = [:]
    private var quarantine = QuarantineTimer()
    /// When each periodic task runs next.
    private var nextTurns: [SlowDuty: Duration] = [:]
    enum SlowDuty { case reservations, rescue, returns, failback, quarantine }

    init(
        node: NodeName, log: any LeaderLog, changes: Inbox<Void>, nodes: any ClusterNodes, devices: any FencingDevices,
        heartbeats: any StorageHeartbeats, clock: any NodeClock, logger: Logger, polledFacts: PolledFacts = PolledFacts(),
        backendHealth: BackendHealth = BackendHealth()
    ) {
        self.backendHealth = backendHealth
        self.polledFacts = polledFacts
        self.node = node
        self.log = log
        self.changes = changes
        self.nodes = nodes
        self.devices = devices
        self.heartbeats = heartbeats
        self.clock = clock
        self.logger = logger
        conditions.beginTakeover(at: clock.now)
    }

    /// Runs until it is canceled.
    package func run() async {
        await withDiscardingTaskGroup { group in
            // A step that failed may succeed later without any change of the configuration.
            group.addTask { for await _ in ticks(every: .seconds(1), startsNow: true, clock: self.clock) { self.changes.put(()) } }
            group.addTask { await self.heartbeats.run() }
            // Maintenance asks the nodes, and one that has just died does not answer. Its VMs must not wait for that.
            group.addTask { for await _ in self.maintenance { await self.maintainNodes() } }
            group.addTask {
                for await _ in ticks(every: .milliseconds(500), startsNow: true, clock: self.clock) { self.maintenance.put(()) }
            }
            group.addTask {
                for await _ in ticks(every: .milliseconds(250), startsNow: true, clock: self.clock) { await self.reassignReleasedVMs() }
            }
            group.addTask { for await request in self.dueReplacements { await self.replaceQEMU(request) } }
            for await _ in changes { await failOver(in: &group) }
        }
    }

    /// Starts to fence each failed node, and reassigns the VMs of fenced nodes.
    ///
    /// - Parameter group: Runs the fences. One can take seconds, and the VMs of other nodes must not wait for it.
    func failOver(in group: inout DiscardingTaskGroup) async {
        guard let state = await log.stateToLead() else {
            wellSince = [:]
            conditions.beginTakeover(at: clock.now)
            quarantine = QuarantineTimer()
            // A fence in progress notices by itself that another node leads.
            fences = fences.filter(\.value.isUnderWay)
            return
        }
        for node in takeLostNodes(state, ring: await log.ring) { group.addTask { await self.fence(node) } }
        await moveOrphans()
        observeDrains(in: state)
    }

    /// Performs one round of the work that is not urgent.
    func maintainNodes() async {
        await reserveVolumes()
        await drainNodes()
        await updateHosts()
        await rescueMachines()
        await returnMachines()
        await failBack()
        await endQuarantines()
    }

    private func endQuarantines() async {
        guard let state = await stateToLead(.quarantine, every: .seconds(10)) else { return }
        for command in quarantine.observe(state, at: clock.now) {
            let outcome = await log.submit(command)
            if case .applied = outcome { continue }
            logger.info("cannot end a quarantine yet", metadata: ["reason": "\(outcome)"])
        }
    }

    /// The configuration, if it is this node that decides, for a duty that is due only every so often; nil while it is not.
    func stateToLead(_ duty: SlowDuty, every interval: Duration) async -> ClusterState? {
        if let next = nextTurns[duty], clock.now < next { return nil }
        guard let state = await log.stateToLead() else { return nil }
        nextTurns[duty] = clock.now + interval
        return state
    }

    // MARK: History

    /// Writes into the history of the cluster.
    ///
    /// - Returns: Whether it is certain to stand there.
    @discardableResult
    func note(_ sentence: String, of node: NodeID, because cause: String, _ severity: ClusterEvent.Severity = .warning) async -> Bool {
        let note = EventNote(node: node, severity: severity, cause: cause, sentence: sentence)
        if case .applied = await log.submit(.noteEvent(note: note)) { return true }
        return false
    }

    /// Records one event for a condition that the caller observes in every round. See ``ConditionFilter``.
    ///
    /// - Returns: Whether this call has recorded the event.
    @discardableResult
    func noteCondition(
        _ sentence: String, of node: NodeID, because cause: String?, _ severity: ClusterEvent.Severity = .warning, scope: String = "",
        in state: ClusterState
    ) async -> Bool {
        let note = EventNote(node: node, severity: severity, cause: cause, sentence: sentence)
        guard conditions.isNew(note, scope: scope, in: state, at: clock.now), await log.submit(.noteEvent(note: note)) == .applied else {
            return false
        }
        conditions.markReported(note, scope: scope, in: state, at: clock.now)
        return true
    }

    // MARK: New owners

    private func moveOrphans() async {
        guard let state = await log.stateToLead() else { return }
        let duties = FailoverDuties(in: state, at: clock.wallTime)
        for (name, reason) in duties.toLeaveOff.sorted(by: { $0.key < $1.key }) { await leaveOff(name, because: reason, state) }
        // Those that were left off are owned by somebody, too.
        guard let state = await log.stateToLead() else { return }
        let due = FailoverDuties(in: state, at: clock.wallTime)
        guard !due.orphans.isEmpty else { return }
        let owners = NewOwners(of: due.orphans, waiting: due.waiting, in: state, on: await facts(state))
        for batch in owners.changes {
            await withTaskGroup(of: Void.self) { group in
                for change in batch { group.addTask { await self.order(change) } }
            }
        }
        await reportStranded(owners.left, state)
    }

    private func leaveOff(_ machine: VMName, because reason: String, _ state: ClusterState) async {
        guard let owner = state.machines[machine]?.owner, await log.submit(.stopMachine(machine: machine)) == .applied else { return }
        await note("\(machine) remains stopped.", of: owner, because: reason)
    }

    /// Reports the VMs that no node can run, in their status and in the event log.
    private func reportStranded(_ left: [VMName: String], _ state: ClusterState) async {
        var findings: [NodeID: [ReconciliationFinding]] = [:]
        for (name, reason) in left.sorted(by: { $0.key < $1.key }) {
            guard let vm = state.machines[name] else { continue }
            if await noteCondition("\(name) cannot fail over: no node can run it.", of: vm.owner, because: reason, .error, in: state) {
                logger.error("no node can run a VM", metadata: ["vm": "\(name)", "reason": "\(reason)"])
            }
            let problem = "No other node can run the VM: \(reason)"
            guard !ConditionKey.matches(problem, vm.problem) else { continue }
            findings[vm.owner, default: []].append(ReconciliationFinding(machine: name, problem: problem, sentence: nil))
        }
        // The next round repeats a command that is lost.
        for (owner, findings) in findings { _ = await log.submit(.recordReconciliation(node: owner, findings: findings)) }
    }

    private func order(_ change: OwnerChange) async {
        // What is not certain is seen in the configuration at the next turn.
        let outcome = await log.submit(.changeOwner(change: change))
        if case .applied = outcome { return }
        logger.warning("failed to reassign a VM", metadata: ["vm": "\(change.machine)", "reason": "\(outcome)"])
        changes.put(())
    }

    /// What the nodes have that take machines. One that does not answer at once takes none.
    func facts(_ state: ClusterState, ofPaused: Bool = false) async -> [NodeID: NodeFacts] {
        let asked = state.nodes.filter { _, node in ofPaused ? node.presence == .up : state.acceptsVMs(node.id) }
        let found = await asked.mapAtOnce { await self.facts(of: $0.name) }.compactMapValues(\.self)
        return ofPaused ? found : state.destinations(among: found)
    }

    /// After a change of the ring a node compares first what runs there, which takes it a moment.
    private func facts(of node: NodeName) async -> NodeFacts? {
        var facts: NodeFacts?
        let isFinal = await poll(within: .seconds(2), every: .milliseconds(20), clock: clock) { () -> Bool in
            facts = try? await nodes.facts(of: node)
            return facts?.isCompared != false
        }
        return isFinal ? facts : nil
    }

    // MARK: Reservations

    private func reserveVolumes() async {
        guard await stateToLead(.reservations, every: .seconds(5)) != nil else { return }
        do {
            let problems = try await devices.reserveVolumes()
            for (volume, problem) in problems.sorted(by: { $0.key < $1.key }) {
                logger.info("a volume is not reserved yet", metadata: ["volume": "\(volume)", "reason": "\(problem)"])
            }
        } catch { logger.warning("failed to check the persistent reservations of the volumes", metadata: ["reason": "\(error)"]) }
    }
}

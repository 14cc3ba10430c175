import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import Logging
import Membership
import NodeContext
import NodeStorage

/// What the leader of an open epoch does about nodes that were lost: it takes their right to write, then gives their machines to others.
///
/// Each step follows from the configuration alone, so a leader that dies half way is replaced by one that goes on.
package actor FailoverCoordinator: NodeComponent {
    package nonisolated let environment: NodeEnvironment
    let context: ClusterContext
    /// The VM operations of this node.
    let machines: any MachineOperations
    let storage: StorageAccess
    let volumes: VolumeAccess
    let heartbeats: HeartbeatMonitor
    /// Told when nodes or machines have changed.
    nonisolated let turns: Inbox<Void>

    /// Lost nodes, and how far their fencing is.
    var fences: [NodeID: Fence] = [:]
    /// Machines for which there is no room, as the history was told.
    private var stranded: [VMName: String] = [:]
    /// Machines of nodes that are drained.
    var departures: [VMName: Departure] = [:]
    /// What keeps machines from coming back to a node that was resumed, as the history was told.
    var returnProblems: [VMName: String] = [:]
    var misses = Misses()
    /// What the host that is updated is at, and since when.
    var updating: (step: UpdateStep, since: ContinuousClock.Instant)?
    /// Nodes that take machines, since this one leads.
    var wellSince: [NodeID: ContinuousClock.Instant] = [:]
    /// When each duty is due that is not looked after at every turn.
    private var nextTurns: [SlowDuty: ContinuousClock.Instant] = [:]
    enum SlowDuty { case reservations, rescue, returns, failback }

    package init(
        environment: NodeEnvironment, context: ClusterContext, machines: any MachineOperations, storage: StorageAccess,
        volumes: VolumeAccess
    ) {
        self.environment = environment
        self.storage = storage
        turns = context.delegate.placementChanges
        self.context = context
        self.machines = machines
        self.volumes = volumes
        heartbeats = HeartbeatMonitor(context: context, storage: storage, logger: environment.logger)
    }

    /// Until cancelled.
    package func run() async {
        await withTaskGroup(of: Void.self) { group in
            // What was not possible before may be now.
            group.addTask { repeat { self.turns.put(()) } while await pause(about: .seconds(1)) }
            group.addTask { await self.follow() }
            group.addTask { await self.heartbeats.run() }
            group.addTask { await self.lookAfterNodes() }
            await group.waitForAll()
        }
    }

    private func follow() async {
        await withDiscardingTaskGroup { group in
            for await _ in turns {
                guard let state = await context.stateToLead() else {
                    (stranded, wellSince) = ([:], [:])
                    // Another node leads. What is under way sees that by itself.
                    fences = fences.filter(\.value.isUnderWay)
                    continue
                }
                // Beside the rest: switching a host off takes seconds, and machines of others must not wait for that.
                let ring = await context.engine.view?.standing.ring ?? []
                for node in takeLostNodes(state, ring: ring) { group.addTask { await self.fence(node) } }
                await moveOrphans()
            }
        }
    }

    /// What has time. It asks the nodes, and one that has just died does not answer: its machines must not wait for that.
    private func lookAfterNodes() async {
        repeat {
            await reserveVolumes()
            await drainNodes()
            await updateHosts()
            await rescueMachines()
            await returnMachines()
            await failBack()
        } while await pause(about: .milliseconds(500))
    }

    /// The configuration, if it is this node that decides, for a duty that is due only every so often; nil while it is not.
    func stateToLead(_ duty: SlowDuty, every interval: Duration) async -> ClusterState? {
        if let next = nextTurns[duty], ContinuousClock.now < next { return nil }
        guard let state = await context.stateToLead() else { return nil }
        nextTurns[duty] = .now + interval
        return state
    }

    // MARK: History

    /// Writes into the history of the cluster.
    ///
    /// - Returns: Whether it is certain to stand there.
    @discardableResult
    func note(_ sentence: String, of node: NodeID, because cause: String, _ severity: ClusterEvent.Severity = .warning) async -> Bool {
        let note = EventNote(node: node, severity: severity, cause: cause, sentence: sentence)
        if case .applied = await context.engine.order(.noteEvent(note: note), requestedBy: nil) { return true }
        return false
    }

    // MARK: New owners

    private func moveOrphans() async {
        guard let state = await context.stateToLead() else { return }
        let duties = FailoverDuties(in: state, at: WallTime(Date()))
        for (name, reason) in duties.toLeaveOff.sorted(by: { $0.key < $1.key }) { await leaveOff(name, because: reason, state) }
        // Those that were left off are owned by somebody, too.
        guard let state = await context.stateToLead() else { return }
        let orphans = FailoverDuties(in: state, at: WallTime(Date())).orphans
        guard !orphans.isEmpty else {
            stranded = [:]
            return
        }
        let owners = NewOwners(of: orphans, in: state, on: await facts(state))
        for changes in owners.changes {
            await withTaskGroup(of: Void.self) { group in
                for change in changes { group.addTask { await self.order(change) } }
            }
        }
        await tellStranded(owners.left, state)
    }

    private func leaveOff(_ machine: VMName, because reason: String, _ state: ClusterState) async {
        guard let owner = state.machines[machine]?.owner else { return }
        _ = await context.engine.order(.stopMachine(machine: machine), requestedBy: nil)
        await note("\(machine) remains stopped.", of: owner, because: reason)
    }

    /// Once for each reason.
    private func tellStranded(_ left: [VMName: String], _ state: ClusterState) async {
        for (name, reason) in left.sorted(by: { $0.key < $1.key }) where stranded[name] != reason {
            stranded[name] = reason
            logger.error("no node can run a VM", metadata: ["vm": "\(name)", "reason": "\(reason)"])
            guard let owner = state.machines[name]?.owner else { continue }
            await note("\(name) cannot fail over: no node can run it.", of: owner, because: reason, .error)
        }
        stranded = stranded.filter { left[$0.key] != nil }
    }

    private func order(_ change: OwnerChange) async {
        // What is not certain is seen in the configuration at the next turn.
        let outcome = await context.engine.order(.changeOwner(change: change), requestedBy: nil)
        if case .applied = outcome { return }
        logger.warning("failed to reassign a VM", metadata: ["vm": "\(change.machine)", "reason": "\(outcome)"])
        turns.put(())
    }

    /// What the nodes have that take machines. One that does not answer at once takes none.
    func facts(_ state: ClusterState, ofPaused: Bool = false) async -> [NodeID: NodeFacts] {
        let asked = state.nodes.filter { _, node in ofPaused ? node.presence == .up : node.takesMachines }
        let peers = asked.compactMapValues { operations(of: $0.name.rawValue, waiting: .seconds(2)) }
        return await peers.mapAtOnce(Self.facts).compactMapValues(\.self)
    }

    /// After a change of the ring a node compares first what runs there, which takes it a moment.
    @Sendable private static func facts(of peer: any OperatorOperations & PeerOperations) async -> NodeFacts? {
        let end = ContinuousClock.now + .seconds(2)
        while let facts = try? await peer.facts() {
            if facts.isCompared != false { return facts }
            guard ContinuousClock.now < end, (try? await Task.sleep(for: .milliseconds(20))) != nil else { return nil }
        }
        return nil
    }

    // MARK: Reservations

    private func reserveVolumes() async {
        guard await stateToLead(.reservations, every: .seconds(5)) != nil else { return }
        do {
            let problems = try await volumes.reserve()
            for (volume, problem) in problems.sorted(by: { $0.key < $1.key }) {
                logger.info("a volume is not reserved yet", metadata: ["volume": "\(volume)", "reason": "\(problem)"])
            }
        } catch { logger.warning("failed to check the persistent reservations of the volumes", metadata: ["reason": "\(error)"]) }
    }
}

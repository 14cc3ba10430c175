import ClusterModel
import ClusterRules
import MachineRules

/// The heartbeat process of a simulated node, and what its service knows about the heartbeats of the others.
struct SimulatedHeartbeat: Sendable {
    /// The volumes to write to, each with the key that the log has confirmed.
    var assignment: [Int: UInt64?] = [:]
    var allowsIsolation = true
    var timeout = HeartbeatTiming.timeout
    var lease = HeartbeatLease()
    var peerLease = PeerLease()
    /// Whether the node is cut off only because its Corosync hangs. Its API works, and it does not learn of new rings.
    var isCorosyncHung = false
    var guestGuard = GuestGuard()
    /// The volumes that listed no key of the node when they were read last.
    var fencedOn: Set<Int> = []
    /// Whether the service has been restarted and has not followed its quorum yet.
    var isServiceNew = true
    var observations: [NodeID: [Int: HeartbeatObservation]] = [:]
    var assessments: [NodeID: LostNodeAssessment] = [:]

    mutating func loseService() { (observations, assessments, isServiceNew) = ([:], [:], true) }
}

/// Storage heartbeats, in the order of `HeartbeatAgent`, `HeartbeatMonitor` and `ClusterFollower`.
extension FailoverWorld {
    var clock: Duration { .milliseconds(now.rawValue) }

    /// Ten times a second. Unlike the service, the heartbeat process is never late while its host runs.
    mutating func stepHeartbeats() {
        for node in nodes.indices where nodes[node].isAwake {
            if now.rawValue.isMultiple(of: 200) {
                writeHeartbeats(node)
                readHeartbeats(node)
                renewPeerLease(node)
            }
            guardGuests(node)
        }
        for machine in state.machines.keys.sorted() { checkSingleGuest(of: machine) }
    }

    mutating func checkSingleGuest(of machine: VMName) {
        guard nodes.count(where: { $0.runs(machine) }) > 1 else { return }
        fail("two guests of \(machine) run at the same time, on \(nodes.filter { $0.runs(machine) }.map { "n\($0.id)" })")
    }

    private func heartbeatVolumes(of node: NodeID, in view: ClusterState) -> [Int] {
        let used = Set(view.machines.values.filter { $0.owner == node && $0.desired == .running }.map { volume(of: $0.name) })
        return used.isEmpty ? [0] : used.sorted()
    }

    private static let disks = (0..<2).map { DiskID("volume\($0)") }

    // MARK: A node's own heartbeat

    mutating func assignHeartbeat(_ node: Int) {
        let previous = nodes[node].heartbeat.assignment
        let entries = heartbeatVolumes(of: nodes[node].id, in: nodes[node].view).map { place in
            let link = nodes[node].links[place]
            return (place, (link.gate == .served ? link.key : nil) ?? previous[place] ?? nil)
        }
        nodes[node].heartbeat.assignment = Dictionary(uniqueKeysWithValues: entries)
        nodes[node].heartbeat.allowsIsolation = nodes[node].view.isolationLimitSeconds != 0
        let timeout = nodes[node].view.heartbeatTimeout
        nodes[node].heartbeat.timeout = timeout
        nodes[node].heartbeat.lease.limit(toTimeout: timeout, at: clock)
    }

    private mutating func writeHeartbeats(_ node: Int) {
        guard !nodes[node].isOffSAN, clock >= stallEnd else { return }
        let (id, timeout) = (nodes[node].id, nodes[node].heartbeat.timeout)
        let announced = variant == .timeoutNotAnnounced ? HeartbeatTiming.timeout : timeout
        for case (let place, let key?) in nodes[node].heartbeat.assignment {
            let link = nodes[node].links[place]
            if volumes[place].keys(of: id).isEmpty {
                nodes[node].heartbeat.fencedOn.insert(place)
            } else {
                nodes[node].heartbeat.fencedOn.remove(place)
            }
            let isWritten =
                volumes[place].keys.values.contains(key) && volumes[place].admits(link.nexus)
                && (nodes[node].hasKernelDisks || link.gate == .served)
            if isWritten {
                heartbeats[place][id] = StorageHeartbeat(
                    incarnation: 1, counter: UInt64(now.rawValue), condition: .running, timeout: announced)
            }
            if isWritten || variant == .leaseWithoutRegistration {
                nodes[node].heartbeat.lease.renew(on: Self.disks[place], sentAt: clock, timeout: timeout)
            }
        }
    }

    func storageLeaseEnd(_ node: Int) -> Duration? {
        nodes[node].heartbeat.lease.end(on: nodes[node].heartbeat.assignment.keys.map { Self.disks[$0] })
    }

    /// The service pauses guests while it runs, and the heartbeat process suspends them while it does not.
    mutating func guardGuests(_ node: Int) {
        let heartbeat = nodes[node].heartbeat
        let hasLease = storageLeaseEnd(node).map { clock < $0 } ?? false
        let isInRing = ring.contains(nodes[node].id)
        let isOpen = isInRing && isRingIntact && !nodes[node].isDoubtful && nodes[node].epoch != 0
        if !nodes[node].isServiceHung {
            if heartbeat.isServiceNew { nodes[node].standing = NodeStanding(now: clock) }
            nodes[node].heartbeat.isServiceNew = false
            let isMinority = !isInRing && nodes[node].epoch == 0 && !heartbeat.isCorosyncHung
            var facts = PartitionFacts(isQuorate: isOpen, isRingDecided: isOpen || isMinority, isEpochOpen: isOpen)
            facts.hasPeerLease = !isOpen && heartbeat.peerLease.end(tables: [state.votes]).map { clock < $0 } == true
            facts.lease = !hasLease ? .expired : heartbeat.allowsIsolation ? .valid : .unused
            nodes[node].standing.step(facts, now: clock, secondsUntilStop: nil)
            followStanding(node)
        }
        let isActive = !nodes[node].isServiceHung && !nodes[node].standing.isStarting
        let action = nodes[node].heartbeat.guestGuard.step(
            hasLease: hasLease, service: isActive ? .active(hasQuorum: isOpen) : .inactive,
            isFenced: heartbeat.fencedOn.contains { heartbeat.assignment[$0] != nil }, isQuorate: isInRing, at: clock)
        switch action {
        case .suspend: if variant != .noGuardWithoutService { nodes[node].suspended = Set(nodes[node].guests.keys) }
        case .resume: nodes[node].suspended = []
        case .wait: break
        }
    }

    private mutating func followStanding(_ node: Int) {
        let (id, phase) = (nodes[node].id, nodes[node].standing.phase)
        guard phase != .open || !nodes[node].paused.isEmpty else { return }
        for (machine, epoch) in nodes[node].guests.sorted(by: { $0.key < $1.key }) {
            let isPaused = nodes[node].paused.contains(machine)
            guard phase != .open || isPaused else { continue }
            let inLog = nodes[node].view.machines[machine]
            var life = MachineLife(
                standing: phase, log: .init(machine: inLog, node: id), record: .unreadable, qemu: isPaused ? .paused : .running,
                epoch: epoch)
            life.isHeldForQuorum = isPaused
            switch life.next {
            case .pause: nodes[node].paused.insert(machine)
            case .resume where inLog?.belongs(to: id, since: epoch) == true: nodes[node].paused.remove(machine)
            case .end: nodes[node].end(machine)
            default: break
            }
        }
    }

    // MARK: The heartbeats of the others

    private mutating func readHeartbeats(_ node: Int) {
        guard !nodes[node].isOffSAN, clock >= stallEnd, !nodes[node].isServiceHung else { return }
        for other in nodes.indices where other != node {
            let id = nodes[other].id
            for place in volumes.indices {
                let (heartbeat, clock) = (heartbeats[place][id], clock)
                let first = HeartbeatObservation(heartbeat, readAt: clock, completedAt: clock)
                nodes[node].heartbeat.observations[id, default: [:]][place, default: first].update(
                    heartbeat, readAt: clock, completedAt: clock)
            }
        }
    }

    private func observations(of victim: NodeID, by node: Int) -> [HeartbeatObservation?] {
        heartbeatVolumes(of: victim, in: nodes[node].view).map { nodes[node].heartbeat.observations[victim]?[$0] }
    }

    /// Assesses all lost nodes, and records in the log which of them are isolated.
    mutating func nodesToFence(by node: Int) -> [NodeID] {
        let view = nodes[node].view
        var due: [NodeID] = []
        for lost in view.nodes.values.sorted(by: { $0.id < $1.id }) where lost.presence == .lost {
            let facts = LostNodeAssessment.Facts(observations: observations(of: lost.id, by: node))
            let next = LostNodeAssessment.advance(
                &nodes[node].heartbeat.assessments[lost.id], of: lost, facts, in: view, at: clock, wallTime: now)
            if let command = next.command { propose(command, by: node) }
            if next.fence != nil { due.append(lost.id) }
        }
        return due
    }

    /// When the guests of a node that has just been fenced have stopped.
    mutating func leaseEnd(of victim: NodeID, seenBy node: Int) -> Duration {
        readHeartbeats(node)
        return HeartbeatObservation.leaseEnd(fencedAt: clock, observations(of: victim, by: node), in: nodes[node].view)
    }
}

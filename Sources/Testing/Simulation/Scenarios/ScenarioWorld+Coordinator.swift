import ClusterModel
import ClusterRules
import MachineRules

extension ScenarioWorld {
    /// What the coordinator of an open ring does in one tick: it compares what it sees with the log, and proposes the difference.
    mutating func coordinate(_ ring: Set<NodeID>) {
        followPresence(ring)
        followWitness(ring)
        followVotes(ring)
        for id in ring.sorted() where nodes[id]?.isStopping == true { stopCleanly(id, ring) }
        failOver(ring)
    }

    func state(of ring: Set<NodeID>) -> ClusterState { ring.min().flatMap { nodes[$0]?.replica.state } ?? ClusterState() }

    private mutating func followPresence(_ ring: Set<NodeID>) {
        for (id, node) in state(of: ring).nodes.sorted(by: { $0.key < $1.key }) {
            let isHere = ring.contains(id)
            if isHere, node.presence != .up, nodes[id]?.isStopping == false {
                // It may write again only once everything that runs there is still its own.
                let current = state(of: ring)
                let isInOrder =
                    nodes[id]?.machines.values.allSatisfy {
                        current.machines[$0.name]?.owner == id && current.machines[$0.name]?.epoch == $0.epoch
                    } ?? true
                guard isInOrder || !fenced.contains(id) else { continue }
                if propose(.nodeUp(node: id), on: ring) { fenced.remove(id) }
            } else if !isHere, node.presence == .up {
                if propose(.nodeDown(node: id, presence: .lost, reason: "it does not answer"), on: ring) { lostAt[id] = now }
            } else if !isHere, node.presence == .lost, now - (lostAt[id] ?? .zero) >= Timing.fencing {
                // Fencing goes through the shared disks: somebody here must reach them.
                guard ring.contains(where: { nodes[$0]?.isCutFromSAN == false && !fenced.contains($0) }) else { continue }
                fenced.insert(id)
                propose(.nodeDown(node: id, presence: .fenced, reason: "its registrations were preempted"), on: ring)
            }
        }
    }

    private mutating func followWitness(_ ring: Set<NodeID>) {
        guard hasWitness else { return }
        let isReached = ring.contains { reachesWitness($0) }
        let condition = state(of: ring).witness.condition
        if isReached {
            witnessSilentSince = nil
            if condition == .lost { propose(.witnessReturned, on: ring) }
        } else {
            let since = witnessSilentSince ?? now
            witnessSilentSince = since
            if condition == .present, now - since >= Timing.witnessPatience {
                propose(.witnessLost(reason: "no node reads it"), on: ring)
            }
        }
    }

    private mutating func followVotes(_ ring: Set<NodeID>) {
        let voters = VotersPresent(nodes: ring, witness: witnessHolder(in: ring) != nil)
        guard let change = VoteRules.change(due: state(of: ring), present: voters) else { return }
        propose(change.command, on: ring)
    }

    /// Moves its machines away, takes its leave in the log, gives its vote up, and goes: in that order.
    private mutating func stopCleanly(_ id: NodeID, _ ring: Set<NodeID>) {
        let current = state(of: ring)
        for machine in current.machines(ownedBy: id) where machine.desired == .running {
            guard let destination = place([machine], on: destinations(in: ring)).nodes[machine.name] else { continue }
            let change = OwnerChange(machine: machine.name, from: id, to: destination, epoch: machine.epoch + 1, cause: .migration)
            guard propose(.changeOwner(change: change), on: ring), var moved = nodes[id]?.machines.removeValue(forKey: machine.name) else {
                continue
            }
            moved.epoch = change.epoch
            nodes[destination]?.machines[machine.name] = moved
            records[machine.name] = .names(destination, epoch: change.epoch)
        }
        if state(of: ring).nodes[id]?.presence == .up {
            propose(.nodeDown(node: id, presence: .stopped, reason: "stopped by the operator"), on: ring)
        }
        followVotes(ring)
        let voters = VotersPresent(nodes: ring, witness: witnessHolder(in: ring) != nil)
        guard VoteRules.change(due: state(of: ring), present: voters) == nil else { return }
        nodes[id]?.losePower()
        nodes[id]?.isPowered = true
        feelLinks()
        if holder == id { holder = nil }
        tell("n\(id) has stopped")
    }

    private mutating func failOver(_ ring: Set<NodeID>) {
        let current = state(of: ring)
        // Unlike `FailoverDuties`, this includes stopped nodes, because a node in a scenario can stop without a completed drain.
        let orphans = current.machines.values.filter {
            $0.desired == .running && !ring.contains($0.owner) && current.nodes[$0.owner]?.presence.isHarmless == true
        }
        guard !orphans.isEmpty else { return }
        let owners = NewOwners(of: orphans.sorted { $0.name < $1.name }, in: current, on: destinations(in: ring))
        for change in owners.changes.joined() { propose(.changeOwner(change: change), on: ring) }
    }

    /// The nodes that can accept VMs.
    private func destinations(in ring: Set<NodeID>) -> [NodeID: NodeFacts] {
        let current = state(of: ring)
        return ring.filter {
            current.nodes[$0]?.state == .up && nodes[$0]?.isStopping == false && nodes[$0]?.isCutFromSAN == false && !fenced.contains($0)
        }.reduce(into: [:]) { $0[$1] = Self.facts(of: $1, guests: current.machines(ownedBy: $1).count) }
    }

    // MARK: Machines

    mutating func stepMachines(of id: NodeID) {
        guard let node = nodes[id], node.isServing else { return }
        let log = node.replica.state
        nodes[id]?.standing.step(node.facts, now: now, secondsUntilStop: log.quorum.secondsUntilStop)
        for name in Set(log.machines.keys).union(node.machines.keys).sorted() { stepMachine(name, on: id) }
    }

    private mutating func stepMachine(_ name: VMName, on id: NodeID) {
        guard let node = nodes[id], node.standing.phase != .open || isOpen(node.ring) else { return }
        let (log, guest) = (node.replica.state, node.machines[name])
        let isReadable = !node.isCutFromSAN && !fenced.contains(id)
        let record = (isReadable ? records[name] ?? .empty : .unreadable).seen(by: id) { other in
            log.nodes[other]?.presence.isHarmless ?? true || node.ring.contains(other) && nodes[other]?.machines[name] == nil
        }
        var life = MachineLife(
            standing: node.standing.phase, log: .init(machine: log.machines[name], node: id), record: record,
            qemu: guest.map { $0.isRunning ? .running : .paused }, epoch: guest?.epoch)
        life.isHeldForQuorum = guest?.isHeldForQuorum ?? false
        life.shouldRun = log.machines[name]?.desired == .running
        if life.isRecordBehind, let machine = log.machines[name] { records[name] = .names(id, epoch: machine.epoch) }
        let step = life.next
        if ![.wait, .care, .forget, .rest].contains(step) { tell("n\(id): \(name) \(step)") }
        let epoch = log.machines[name]?.epoch ?? 0
        switch step {
        case .care: nodes[id]?.machines[name]?.epoch = epoch
        case .start: nodes[id]?.machines[name] = .init(name: name, epoch: epoch)
        case .resume:
            nodes[id]?.machines[name]?.isRunning = true
            nodes[id]?.machines[name]?.isHeldForQuorum = false
        case .pause:
            nodes[id]?.machines[name]?.isRunning = false
            if life.standing != .open { nodes[id]?.machines[name]?.isHeldForQuorum = true }
        case .rest, .end, .discard: nodes[id]?.machines[name] = nil
        case .claim: if let claim = log.machines[name]?.claim(by: id) { propose(claim, on: node.ring) }
        default: return
        }
    }

    /// The invariants, at every tick.
    mutating func check() {
        var writers: [VMName: [NodeID]] = [:]
        for node in nodes.values where !fenced.contains(node.id) {
            for machine in node.machines.values where machine.isRunning { writers[machine.name, default: []].append(node.id) }
        }
        for (name, where_) in writers.sorted(by: { $0.key < $1.key }) where where_.count > 1 {
            violations.append("\(Self.text(now)) \(name) runs on \(Self.names(where_))")
        }
        let open = rings().filter { isOpen($0) }
        if open.count > 1 {
            violations.append("\(Self.text(now)) two partitions are open: \(open.map { Self.names($0) }.joined(separator: " | "))")
        }
    }
}

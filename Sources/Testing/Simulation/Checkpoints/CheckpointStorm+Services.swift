import CheckpointRules
import ClusterModel
import ClusterRules
import SeededRandom

/// The node services and the leader. A node decides from its own copy of the configuration, which can be outdated.
extension CheckpointStorm {
    mutating func serve(_ node: Int) {
        readLog(on: node)
        guard nodes[node].isReconciled, let vm = nodes[node].view.machines[Self.vm] else { return }
        let id = nodes[node].id
        if let source = nodes[node].source, !vm.belongs(to: id, since: source.epoch) { nodes[node].source = nil }
        if let generation = nodes[node].standby?.generation, generation <= nodes[node].view.appliedIndex,
            !vm.needsStandby(on: id, generation: generation)
        {
            nodes[node].standby = nil
        }
        guard vm.owner == id else { return }
        guard let source = nodes[node].source else { return start(vm, on: node) }
        if vm.pendingStart != nil {
            guard !nodes[node].isCut else { return }
            return propose(.changeStart(machine: Self.vm, epoch: vm.epoch, change: source.hasContinued ? .continued : .running))
        }
        guard let session = source.session else { return buildStandby(for: vm, on: node) }
        if vm.mayContinueAlone(on: id, since: source.epoch, generation: session.generation) {
            handle(.dropped, onSource: node)
        } else if session.rule.isAwaitingDrop {
            propose(.drop(generation: session.generation, reason: .linkLost), for: vm, on: node)
        } else if session.rule.isSynchronized, vm.checkpointStandby?.state == .copying {
            propose(.confirm(generation: session.generation), for: vm, on: node)
        }
    }

    /// An isolated node learns of a drop from the leader's notice on the volume.
    private mutating func readLog(on node: Int) {
        let id = nodes[node].id
        guard !nodes[node].isCut || state.nodes[id]?.isIsolated == true, random.chance(600) else { return }
        if !nodes[node].isCut {
            if state.nodes[id]?.presence != .up { commit(.nodeUp(node: id)) }
            nodes[node].isReconciled = true
        }
        nodes[node].view = state
    }

    private mutating func propose(_ change: StandbyChange, for vm: ClusterMachine, on node: Int) {
        if !nodes[node].isCut { propose(.changeCheckpointStandby(machine: Self.vm, epoch: vm.epoch, change: change)) }
    }

    private mutating func start(_ vm: ClusterMachine, on node: Int) {
        if let generation = vm.generationToResume(on: nodes[node].id), nodes[node].standby?.generation == generation {
            return handle(.takeOver, onStandby: node)
        }
        if let standby = vm.checkpointStandby, defect != .bootWithStandby {
            let handsOver = standby.state == .synchronized && random.chance(700)
            let change: StandbyChange =
                handsOver ? .handOver(generation: standby.generation) : .drop(generation: standby.generation, reason: .operation)
            return propose(change, for: vm, on: node)
        }
        guard !nodes[node].isCut else { return }
        trace("n\(nodes[node].id) boots the guest")
        let source = Source(instance: world.beginInstance(), epoch: vm.epoch, hasContinued: false, state: world.durableState)
        nodes[node].source = source
    }

    private mutating func buildStandby(for vm: ClusterMachine, on node: Int) {
        guard !nodes[node].isCut else { return }
        guard let standby = vm.checkpointStandby else {
            let view = nodes[node].view
            guard case .found(let best) = view.standbyDestination(for: vm, on: facts), let id = view.node(named: best.node)?.id else {
                return
            }
            return propose(.assign(id), for: vm, on: node)
        }
        guard standby.generation > nodes[node].builtGeneration, let peer = index(of: standby.node), nodes[peer].isReachable else {
            if defect == .bootWithStandby, standby.state == .synchronized { return }
            return propose(.drop(generation: standby.generation, reason: .buildFailed), for: vm, on: node)
        }
        trace("n\(nodes[node].id) builds standby \(standby.generation) on n\(standby.node)")
        nodes[node].builtGeneration = standby.generation
        nodes[peer].standby = Standby(generation: standby.generation)
        nodes[node].source?.session = Session(generation: standby.generation, peer: peer)
    }

    private var facts: [NodeID: NodeFacts] {
        var facts: [NodeID: NodeFacts] = [:]
        for node in nodes where node.isReachable && node.isReconciled {
            facts[node.id] = ScenarioWorld.facts(of: node.id, guests: 0)
            facts[node.id]?.qemuVersion = FaultTolerance.minimumQEMUVersion
        }
        return facts
    }

    // MARK: The leader

    mutating func lead() {
        for node in nodes.indices where !nodes[node].isReachable {
            guard let member = state.nodes[nodes[node].id] else { continue }
            if member.presence == .up {
                commit(.nodeDown(node: member.id, presence: .lost, reason: "It left."))
            } else if member.presence == .lost, member.isIsolated != true, nodes[node].isAwake, random.chance(500) {
                commit(.setIsolated(node: member.id, loss: member.lossIndex, isIsolated: true))
            } else if member.presence == .lost, member.isIsolated != true || random.chance(100) {
                fence(node, loss: member.lossIndex)
            }
        }
        let orphans = FailoverDuties(in: state, at: now).orphans
        guard !orphans.isEmpty else { return }
        for change in NewOwners(of: orphans, in: state, on: state.destinations(among: facts)).changes.joined() {
            propose(.changeOwner(change: change))
        }
    }

    private mutating func fence(_ node: Int, loss: UInt64?) {
        let vm = state.machines[Self.vm]
        let isSkipped = defect == .takeoverWithoutFence && vm?.owner == nodes[node].id && vm?.checkpointStandby?.state == .synchronized
        if !isSkipped { nodes[node].powerOff() }
        commit(.nodeDown(node: nodes[node].id, presence: .fenced, reason: "It is off.", loss: loss))
    }
}

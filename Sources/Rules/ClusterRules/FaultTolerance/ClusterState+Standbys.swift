import ClusterModel

/// The standbys of fault-tolerant VMs in the log (decision 0128).
///
/// A takeover and a drop both need the current standby, and both remove it. At most one of them succeeds, so the guest continues either on
/// the standby or on the source.
extension ClusterState {
    /// Failures that are further apart do not prolong the delay before the next standby. It exceeds the longest delay.
    private static let standbyFailureWindowMilliseconds: Int64 = 900_000

    mutating func changeCheckpointStandby(
        _ change: StandbyChange, of name: VMName, epoch: UInt64, at place: CommandPlace
    ) throws(CommandRejection) {
        let vm = try machine(name)
        guard vm.epoch == epoch else { throw .staleEpoch(name, proposed: epoch, current: vm.epoch) }
        switch change {
        case .assign(let node):
            try checkAssignment(of: node, to: vm)
            // After a forced quorum, the last drop can be ahead of the log. It must not cover the new standby.
            let generation = max(place.index, (vm.lastStandbyDrop?.generation ?? 0) + 1)
            machines[name]?.checkpointStandby = CheckpointStandby(node: node, generation: generation, state: .copying)
        case .confirm(let generation):
            let standby = try vm.standby(generation)
            guard standby.state == .copying else { return }
            machines[name]?.checkpointStandby?.state = .synchronized
            recordEvent(.standbySynchronized, node: standby.node, vm: name, at: place)
        case .drop(let generation, _, _) where vm.checkpointStandby == nil && generation > (vm.lastStandbyDrop?.generation ?? 0):
            // A forced log can lack the assignment. No takeover can name that standby, but its source still needs the proof.
            guard generation <= UInt64.max / 2 else { throw .invalidSetting("\(generation) is not a valid generation of a standby.") }
            let unknown = CheckpointStandby(node: vm.owner, generation: generation, state: .copying)
            machines[name]?.lastStandbyDrop = StandbyDrop(of: unknown, reason: .quorumForced, detail: nil, time: place.time, failures: 0)
        case .drop(let generation, let reason, let detail):
            _ = try vm.standby(generation)
            dropStandby(of: name, reason, detail: detail.map { String($0.prefix(500)) }, at: place)
        case .handOver(let generation):
            let standby = try vm.standby(generation)
            if let reason = vm.reasonToStayOff(at: place.time) { throw .invalidSetting(reason) }
            var takeover = OwnerChange(machine: name, from: vm.owner, to: standby.node, epoch: epoch &+ 1, cause: .failover)
            takeover.standbyGeneration = generation
            try changeOwner(takeover, hasOwnerStopped: true, at: place)
        }
    }

    private func checkAssignment(of id: NodeID, to vm: ClusterMachine) throws(CommandRejection) {
        let (node, owner) = (try member(id), try member(vm.owner))
        guard vm.wantsStandby, vm.pendingStart == nil else { throw .invalidSetting("\(vm.name) does not run with fault tolerance.") }
        if let problem = faultToleranceProblem(of: vm) { throw .invalidSetting(problem) }
        guard vm.checkpointStandby == nil else { throw .invalidSetting("\(vm.name) already has a standby.") }
        guard owner.presence == .up else { throw .nodeIsDown(owner.name, owner.presence) }
        guard id != vm.owner, acceptsVMs(id), vm.isPossibleOwner(node.name) else {
            throw .invalidSetting("\(node.name) cannot hold the standby of \(vm.name). It must be another node that can take over the VM.")
        }
    }

    /// Rejects a takeover unless it is a failover to the synchronized standby. The caller checks that the owner is fenced.
    func checkTakeover(_ change: OwnerChange, of vm: ClusterMachine) throws(CommandRejection) {
        guard let generation = change.standbyGeneration else { return }
        let standby = try vm.standby(generation)
        guard change.cause == .failover, standby.node == change.to, standby.state == .synchronized else {
            throw .invalidSetting("\(vm.name) can continue only on a synchronized standby, and only in a failover.")
        }
    }

    /// Ends the standby with a change of the owner. Only an owner that keeps the VM gets the proof that lets it continue alone.
    mutating func endStandby(with change: OwnerChange, at place: CommandPlace) {
        guard change.from != change.to || change.cause == .failover else { return dropStandby(of: change.machine, .operation, at: place) }
        machines[change.machine]?.checkpointStandby = nil
        machines[change.machine]?.lastStandbyDrop = nil
        machines[change.machine]?.pendingStart?.standbyGeneration = nil
    }

    /// Drops the standby of a VM, if it has one. Repeated failures to build a standby cause only one event.
    mutating func dropStandby(of name: VMName, _ reason: StandbyDropReason, detail: String? = nil, at place: CommandPlace) {
        guard let vm = machines[name], let standby = vm.checkpointStandby else { return }
        let previous = vm.lastStandbyDrop.flatMap { drop -> StandbyDrop? in
            let age = place.time.rawValue.subtractingReportingOverflow(drop.time.rawValue).partialValue
            return age < Self.standbyFailureWindowMilliseconds ? drop : nil
        }
        let failures = reason.isFailure ? (previous?.failures ?? 0) + 1 : 0
        machines[name]?.checkpointStandby = nil
        machines[name]?.lastStandbyDrop = StandbyDrop(of: standby, reason: reason, detail: detail, time: place.time, failures: failures)
        guard vm.desired == .running, standby.state == .synchronized || failures == 1 else { return }
        recordEvent(
            .standbyDropped, reason.isFailure ? .warning : .information, node: standby.node, vm: name, with: ["cause": reason.rawValue],
            reason: detail, at: place)
    }

    /// Drops the standbys that a command has made useless or unsafe. It is part of the command, so no leader has to follow up.
    mutating func dropStandbys(after command: ClusterCommand, at place: CommandPlace) {
        func drop(_ reason: StandbyDropReason, where isAffected: (ClusterMachine) -> Bool) {
            for name in machines.compactMap({ $1.checkpointStandby != nil && isAffected($1) ? $0 : nil }).sorted() {
                dropStandby(of: name, reason, at: place)
            }
        }
        switch command {
        case .nodeDown(let node, _, _, _), .nodeLate(let node), .nodeAwaited(let node):
            drop(.nodeLost) { $0.checkpointStandby?.node == node }
        case .pauseNode(let node, _, _, _, _): drop(.nodeDrained) { $0.checkpointStandby?.node == node }
        case .setIsolated(let node, _, _) where nodes[node]?.isIsolated == true:
            // An isolated owner cannot propose the drop, so a link failure would pause its guest until the isolation ends.
            drop(.ownerIsolated) { $0.owner == node }
        case .recordForcedQuorum:
            // A forced log may lack a drop, after which the source continued alone.
            drop(.quorumForced) { _ in true }
            for (name, vm) in machines where vm.pendingStart?.standbyGeneration != nil {
                machines[name]?.pendingStart?.standbyGeneration = nil
            }
        case .stopMachine(let name, _), .changePower(let name, _, _), .setPolicy(let name, _), .planMachine(let name, _):
            dropUnwantedStandby(of: name, at: place)
        case .changeMachine(let machine): dropUnwantedStandby(of: machine.name, at: place)
        case .setRuleSet:
            for name in machines.compactMap({ $1.checkpointStandby == nil ? nil : $0 }).sorted() {
                dropUnwantedStandby(of: name, at: place)
            }
        default: break
        }
    }

    private mutating func dropUnwantedStandby(of name: VMName, at place: CommandPlace) {
        guard let vm = machines[name], let node = vm.checkpointStandby.flatMap({ nodes[$0.node] }) else { return }
        if !vm.wantsStandby || !vm.isPossibleOwner(node.name) || faultToleranceProblem(of: vm) != nil {
            dropStandby(of: name, vm.desired == .running && vm.savedState == nil ? .reconfigured : .operation, at: place)
        }
    }
}

extension ClusterMachine {
    fileprivate func standby(_ generation: UInt64) throws(CommandRejection) -> CheckpointStandby {
        guard let checkpointStandby, checkpointStandby.generation == generation else {
            throw .invalidSetting("The standby of \(name) was dropped or replaced in the meantime.")
        }
        return checkpointStandby
    }

    fileprivate func isPossibleOwner(_ node: NodeName) -> Bool {
        policy.map { $0.possibleOwners.isEmpty || $0.possibleOwners.contains(node) } ?? true
    }
}

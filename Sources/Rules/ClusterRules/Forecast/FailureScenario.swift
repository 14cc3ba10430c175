import ClusterModel

/// The steps of a failover after some nodes have lost power: quorum, fencing, placement and start.
struct FailureScenario {
    let quorum: QuorumForecast
    /// The nodes whose VMs need a new owner, including those that have already failed.
    let victims: Set<NodeID>
    private let state: ClusterState
    private let failed: Set<NodeID>
    private let facts: [NodeID: NodeFacts]
    /// It includes the failed nodes, because their bridges show which uplinks the VMs have now.
    private let check: StartCheck
    private let survivors: [ClusterNode]
    /// The nodes that might receive VMs, but whose facts are missing.
    private let unresponsive: [ClusterNode]

    init(failureOf failed: Set<NodeID>, facts: [NodeID: NodeFacts], in state: ClusterState) {
        let nodes = state.nodes.values.sorted { $0.id < $1.id }
        // A node that has just failed is about to be fenced, too. A node that was stopped keeps its VMs.
        let victims = Set(nodes.filter { $0.presence != .stopped && (failed.contains($0.id) || $0.state == .down) }.map(\.id))
        let remaining = nodes.filter { !victims.contains($0.id) }
        let isolated = remaining.filter { $0.state == .isolated }
        (self.state, self.failed, self.victims) = (state, failed, victims)
        self.facts = facts.filter { !victims.contains($0.key) }
        check = StartCheck(among: facts.values, labels: state.volumes)
        survivors = remaining.filter { $0.presence == .up }
        quorum = QuorumForecast(survivors: survivors, isolated: isolated, facts: facts, in: state)
        unresponsive =
            survivors.filter { state.acceptsVMs($0.id) && facts[$0.id] == nil } + (quorum.step.succeeds == .unknown ? isolated : [])
    }

    /// The result for the cluster, with the specified VMs.
    func forecast(with machines: [VMForecast]) -> FailureForecast {
        let notes = unresponsive.filter { $0.presence == .up }.prefix(3).map { " \($0.name) does not respond." }
        var forecast = FailureForecast(
            failedNodes: failed.compactMap { state.nodes[$0]?.name }.sorted(), hasQuorum: quorum.step.succeeds == .yes,
            summary: quorum.summary + notes.joined(), machines: machines)
        forecast.isQuorumUnknown = quorum.step.succeeds == .unknown
        return forecast
    }

    /// What happens to the VMs of the ``victims`` that should run.
    ///
    /// - Parameters:
    ///   - orphans: All VMs of the victims.
    ///   - others: At least the VMs that have affinity rules.
    func outcomes(of orphans: [ClusterMachine], beside others: some Sequence<ClusterMachine>, at now: WallTime) -> [VMName: VMForecast] {
        guard !orphans.isEmpty else { return [:] }
        // The leader first stops the VMs that must stay off, and then reassigns them with the others.
        var reassigned = orphans
        for index in orphans.indices where orphans[index].reasonToStayOff(at: now) != nil { reassigned[index].desired = .stopped }
        let placement = state.failoverPlacement(of: reassigned, on: state.destinations(among: facts), beside: others, failed: victims)
        let fences = fences(of: orphans, power: nil)
        let nfsFences = state.nfsVolumes.isEmpty ? [:] : self.fences(of: orphans, power: .nfs)
        let adapterFences = state.deviceMappings == nil ? [:] : self.fences(of: orphans, power: .storageAdapter)
        let uncertain = facts.filter { !isFaultless($0.value) }
        let unavailable = unavailableNodes
        // If no node remains, placement gives the more useful reason.
        let quorumStep = survivors.isEmpty && unresponsive.isEmpty ? StepForecast(succeeds: .unknown) : quorum.step
        var outcomes: [VMName: VMForecast] = [:]
        for vm in orphans where vm.desired == .running {
            guard let owner = state.nodes[vm.owner]?.name else { continue }
            let target = placement.nodes[vm.name]
            let destination = target.flatMap { facts[$0] }
            let policy = vm.reasonToStayOff(at: now) ?? vm.crashPolicyObstacle
            let concern = target.flatMap { uncertain[$0] }.flatMap {
                check.concern(about: $0, for: vm.starting, in: state)
            }
            let doubt = concern?.severity == .unknown ? concern?.message : nil
            let confinement = hostOnlyObstacle(of: vm)
            let startProblem = vm.pendingStart?.problem.map { "No node can start the VM. \($0)" }
            let neededFences = state.usesNFS(vm.machine) ? nfsFences : state.hasStorageAdapter(vm.machine) ? adapterFences : fences
            let steps: [(cause: VMForecast.Cause, step: StepForecast)] = [
                (.policy, StepForecast(succeeds: Certainty(policy == nil), reason: policy ?? "")),
                (.quorum, quorumStep),
                (placement.causes[vm.name] ?? .unknown, step(placing: vm, placement, unavailable: unavailable)),
                (.incompatible, StepForecast(succeeds: Certainty(confinement == nil), reason: confinement ?? "")),
                (.unknown, StepForecast(succeeds: doubt == nil ? .yes : .unknown, reason: doubt ?? "")),
                (.incompatible, StepForecast(succeeds: Certainty(startProblem == nil), reason: startProblem ?? "")),
                (.fencing, neededFences[vm.owner] ?? StepForecast(succeeds: .yes)),
            ]
            var forecast = VMForecast(name: vm.name, node: owner, outcome: .restarts)
            if let worst = steps.min(by: { $0.step.succeeds < $1.step.succeeds }), worst.step.succeeds != .yes {
                let fails = worst.step.succeeds == .no
                (forecast.outcome, forecast.cause) = (fails ? .down : .unknown, fails ? worst.cause : .unknown)
                forecast.reason = worst.step.reason
                // Whether or not the fence succeeds, the VM would not work.
                if !fails, worst.cause == .fencing, let concern { forecast.cause = concern.cause }
            } else if let node = destination {
                (forecast.destination, forecast.cause, forecast.reason) = (node.node, concern?.cause, concern.map { $0.text + "." })
                if let generation = placement.standbyGenerations[vm.name], node.condition?.standbyGenerations?[vm.name] == generation {
                    forecast.keepsMemory = true
                }
            }
            outcomes[vm.name] = forecast
        }
        return outcomes
    }

    private func fences(of orphans: [ClusterMachine], power: FencingForecast.PowerFenceCause?) -> [NodeID: StepForecast] {
        // An isolated partition that takes over does its own fencing. On NFS, it also needs a BMC or a watchdog.
        guard power != nil || unresponsive.allSatisfy({ $0.presence == .up }) else { return [:] }
        let forecast = FencingForecast(survivors: survivors, facts: facts, in: state)
        func heartbeatVolumes(of node: NodeID) -> Set<DiskID> {
            Set(orphans.lazy.filter { $0.owner == node && $0.desired == .running }.flatMap(\.machine.disks))
        }
        return state.nodes.filter { victims.contains($0.key) && $0.value.presence != .fenced }.mapValues {
            forecast.fence($0, power: power, heartbeatVolumes: heartbeatVolumes(of: $0.id))
        }
    }

    private func step(placing vm: ClusterMachine, _ placement: Placement, unavailable: String) -> StepForecast {
        // A node that responds again changes the placement of all VMs.
        if let node = unresponsive.first { return StepForecast(succeeds: .unknown, reason: "\(node.name) does not respond.") }
        guard var reason = placement.left[vm.name] else { return StepForecast(succeeds: .yes) }
        if placement.causes[vm.name] == .possibleOwners {
            let owners = (vm.policy?.possibleOwners ?? []).map(\.rawValue).joined(separator: ", ")
            reason = "\(vm.name) may run only on \(owners). To allow a failover, add a possible owner."
        }
        return StepForecast(succeeds: .no, reason: reason + unavailable)
    }

    /// Names a few nodes that are not assumed to fail, but accept no VMs.
    private var unavailableNodes: String {
        state.nodes.values.filter { !failed.contains($0.id) && !state.acceptsVMs($0.id) }.sorted { $0.id < $1.id }.prefix(3)
            .map { " \($0.name) is \($0.state.rawValue)." }.joined()
    }

    /// Whether ``StartCheck/concern(about:for:images:)`` would find nothing for any VM.
    private func isFaultless(_ node: NodeFacts) -> Bool {
        guard let condition = node.condition, !condition.hasFaults, node.unlinkedBridges == nil, node.bridgeFaults == nil,
            !check.hasNetworkDifferences,
            node.networks?.values.contains(where: { $0.isUnlinked }) != true
        else { return false }
        return state.volumes.keys.allSatisfy { condition.access(to: $0) ?? .pending != .pending }
    }

    /// Every node rejects the start of a VM in a network without an uplink, unless it is the only possible owner.
    private func hostOnlyObstacle(of vm: ClusterMachine) -> String? {
        guard state.machineNetworks != nil, vm.policy?.possibleOwners.count != 1 else { return nil }
        return state.hostOnlyNetworks(of: vm).min().map { "The network \($0) has no uplink, so the VM cannot start on another node." }
    }
}

extension ClusterMachine {
    /// Why the new owner does not start the VM after a failover; nil if it does. A saved VM has not crashed, so it continues.
    var crashPolicyObstacle: String? {
        guard machine.definition.onCrash == .stop, savedState == nil else { return nil }
        return "The VM has the setting onCrash=stop, which also applies to a node failure."
    }
}

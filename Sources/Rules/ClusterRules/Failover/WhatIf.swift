import ClusterModel

extension ClusterState {
    /// Predicts the effect of a simultaneous power failure of some nodes, with the rules that the leader would apply.
    ///
    /// It assumes that fencing succeeds and that a remaining node can take over the witness.
    ///
    /// - Parameters:
    ///   - facts: The facts of the nodes that accept VMs and respond.
    ///   - inactive: The VMs that their owners report as stopped or crashed. The configuration can still want them to run.
    public func forecast(
        failureOf failed: Set<NodeID>, facts: [NodeID: NodeFacts], inactive: Set<VMName> = [], at now: WallTime
    ) -> FailureForecast {
        var after = self
        for node in nodes.values {
            // A node that has just failed is about to be fenced, too. A node that was stopped keeps its VMs.
            let fails = failed.contains(node.id) ? node.presence != .stopped : node.presence == .lost && node.isIsolated != true
            if fails { after.nodes[node.id]?.presence = .fenced }
        }
        let survivors = after.nodes.values.filter { $0.presence == .up }.sorted { $0.id < $1.id }
        let quorum = QuorumStanding(of: self, present: survivors.map(\.id), witnessHolder: witness.isUsable ? survivors.first?.id : nil)
        let usable = after.destinations(among: facts)
        let forecasts = after.forecasts(after: quorum.isQuorate ? after.failover(to: usable, at: now) : nil, inactive: inactive)

        let tally = "\(quorum.votesPresent) of \(quorum.votesTotal) votes remain, \(quorum.votesNeeded) needed"
        var summary = quorum.isQuorate ? "The cluster keeps quorum: \(tally)." : "The cluster loses quorum: \(tally). No VM can start."
        for node in survivors where acceptsVMs(node.id) && facts[node.id] == nil {
            summary += " \(node.name) does not respond and is not considered as a destination."
        }
        return FailureForecast(
            failedNodes: failed.compactMap { nodes[$0]?.name }.sorted(), hasQuorum: quorum.isQuorate, summary: summary, machines: forecasts)
    }

    /// Where the VMs of the fenced nodes restart, and why the others do not.
    private func failover(to facts: [NodeID: NodeFacts], at now: WallTime) -> Placement {
        let duties = FailoverDuties(in: self, at: now)
        // The leader stops these VMs first, and then reassigns them with the others.
        let stopped = duties.toLeaveOff.keys.compactMap { name in
            var machine = machines[name]
            machine?.desired = .stopped
            return machine
        }
        var placement = place(duties.orphans + stopped, on: facts, beside: machines.values)
        placement.left.merge(duties.toLeaveOff) { $1 }
        for machine in duties.orphans {
            if let reason = machine.crashPolicyObstacle { placement.left[machine.name] = reason }
        }
        return placement
    }

    /// - Parameter failover: nil without quorum.
    private func forecasts(after failover: Placement?, inactive: Set<VMName>) -> [VMForecast] {
        var forecasts = machines.compactMapValues { forecast(for: $0, after: failover) }
        for name in inactive where [.stays, .pauses].contains(forecasts[name]?.outcome) {
            forecasts[name]?.outcome = .stopped
            forecasts[name]?.reason = machines[name]?.problem
        }
        for name in (failover?.nodes ?? [:]).keys where forecasts[name]?.outcome == .restarts {
            guard let dependencies = machines[name]?.policy?.startAfter else { continue }
            let notes = dependencies.compactMap { dependency -> String? in
                switch forecasts[dependency]?.outcome {
                case .restarts: "The VM waits until \(dependency) is ready."
                case .down, .stopped: "The VM starts without its dependency \(dependency)."
                default: nil
                }
            }
            forecasts[name]?.reason = notes.isEmpty ? nil : notes.joined(separator: " ")
        }
        return forecasts.keys.sorted().compactMap { forecasts[$0] }
    }

    private func forecast(for machine: ClusterMachine, after failover: Placement?) -> VMForecast? {
        guard let owner = nodes[machine.owner] else { return nil }
        let (name, node) = (machine.name, owner.name)
        func result(_ outcome: VMForecast.Outcome, _ reason: String? = nil) -> VMForecast {
            VMForecast(name: name, node: node, outcome: outcome, reason: reason)
        }
        guard machine.desired == .running else { return result(.stopped) }
        switch owner.presence {
        case .stopped: return result(.stopped, "The VM starts when \(node) returns.")
        case .up, .lost:
            let pauses = failover == nil && isolationLimitSeconds == 0
            return pauses ? result(.pauses, "VMs do not keep running without quorum in this cluster.") : result(.stays)
        case .fenced:
            guard let failover else { return result(.down, "The remaining nodes have no quorum.") }
            if let reason = failover.left[name] { return result(.down, reason) }
            return VMForecast(name: name, node: node, outcome: .restarts, destination: failover.nodes[name].flatMap { nodes[$0]?.name })
        }
    }
}

import ClusterModel

extension ClusterState {
    /// Predicts the effect of a simultaneous power failure of some nodes, with the rules that the leader would apply.
    ///
    /// - Parameters:
    ///   - facts: The facts of all nodes that are up and respond. A paused node accepts no VMs, but it votes and fences.
    ///   - inactive: The VMs that their owners report as stopped or crashed. The configuration can still want them to run.
    public func forecast(
        failureOf failed: Set<NodeID>, facts: [NodeID: NodeFacts], inactive: Set<VMName> = [], at now: WallTime
    ) -> FailureForecast {
        let scenario = FailureScenario(failureOf: failed, facts: facts, in: self)
        let orphans = machines.values.filter { scenario.victims.contains($0.owner) }
        let failovers = scenario.outcomes(of: orphans, beside: machines.values, at: now)
        let pauses = scenario.quorum.step.succeeds == .yes ? [:] : pauseReasons(facts: facts)
        var forecasts = machines.compactMapValues {
            failovers[$0.name]
                ?? forecast(forRemaining: $0, isInactive: inactive.contains($0.name), quorum: scenario.quorum.step, pause: pauses[$0.owner])
        }
        for vm in orphans {
            guard let dependencies = vm.policy?.startAfter, let failover = failovers[vm.name], failover.outcome == .restarts else {
                continue
            }
            let notes = dependencies.compactMap { dependency -> String? in
                switch forecasts[dependency]?.outcome {
                case .restarts: "The VM waits until \(dependency) is ready."
                case .down, .stopped: "The VM starts without its dependency \(dependency)."
                default: nil
                }
            }
            if !notes.isEmpty { forecasts[vm.name]?.reason = ([failover.reason].compactMap(\.self) + notes).joined(separator: " ") }
        }
        return scenario.forecast(with: forecasts.keys.sorted().compactMap { forecasts[$0] })
    }

    /// The forecast for a VM that needs no failover.
    private func forecast(forRemaining machine: ClusterMachine, isInactive: Bool, quorum: StepForecast, pause: String?) -> VMForecast? {
        guard let owner = nodes[machine.owner] else { return nil }
        func result(_ outcome: VMForecast.Outcome, _ reason: String? = nil) -> VMForecast {
            VMForecast(name: machine.name, node: owner.name, outcome: outcome, reason: reason)
        }
        guard machine.desired == .running else { return result(.stopped) }
        guard owner.presence != .stopped else { return result(.stopped, "The VM starts when \(owner.name) returns.") }
        guard !isInactive else { return result(.stopped, machine.problem) }
        guard let pause else { return result(.stays) }
        return result(quorum.succeeds == .no ? .pauses : .unknown, pause)
    }

    /// The nodes that pause their VMs without quorum, with the reason.
    private func pauseReasons(facts: [NodeID: NodeFacts]) -> [NodeID: String] {
        guard isolationLimitSeconds != 0 else { return nodes.mapValues { _ in "VMs do not keep running without quorum in this cluster." } }
        return heartbeatVolumes.reduce(into: [:]) { reasons, entry in
            let failed = facts[entry.key]?.condition?.volumes.first { $0.access == .failed && entry.value.contains($0.disk) }
            reasons[entry.key] = failed.map { "\(name(of: entry.key)) cannot write its storage heartbeat to the volume \($0.label)." }
        }
    }
}

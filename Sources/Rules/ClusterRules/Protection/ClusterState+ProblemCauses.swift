import ClusterModel

extension ClusterState {
    /// Identifies the problems, and links each effect to its root cause, so that clients show one cause once.
    ///
    /// - Parameters:
    ///   - failoverCauses: Why the forecast fails, for each failover problem.
    ///   - outage: The problem of the volumes that no node can reach.
    func linkingCauses(
        of problems: [ProtectionProblem], failoverCauses: [ProtectionProblem: VMForecast.Cause], outage: ProtectionProblem?
    ) -> [ProtectionProblem] {
        // The order selects among several possible causes, and must not depend on the order of a dictionary.
        let problems = problems.sorted { ($0.kind, $0.message) < ($1.kind, $1.message) }
        let absentNodes = problems.filter { $0.kind == .node && $0.node.flatMap { node(named: $0) }?.presence != .up }

        func directCause(of effect: ProtectionProblem) -> ProtectionProblem? {
            func onOtherNode(_ kind: ProtectionProblem.Kind) -> ProtectionProblem? {
                problems.first { $0.kind == kind && $0.node != nil && $0.node != effect.node }
            }
            if let outage, isEffect(effect, of: outage, failoverCause: failoverCauses[effect]) { return outage }
            let unreported = problems.first { $0.kind == .node && $0.severity == .unknown }
            if effect.kind == .quorum {
                if effect.severity == .unknown { return unreported }
                // A missing witness is a cause of its own.
                return absentNodes.first ?? (witness.witness == .none ? nil : problems.first { $0.kind == .witness })
            }
            if effect.kind == .witness, effect.node != nil, case .disk = witness.witness {
                return problems.first { $0.kind == .storage && $0.node == effect.node }
            }
            guard effect.kind == .failover else { return nil }
            if let owner = absentNodes.first(where: { $0.node == effect.node }) { return owner }
            switch failoverCauses[effect] {
            case .quorum: return problems.first { $0.kind == .quorum }
            case .storage: return onOtherNode(.storage)
            case .network: return onOtherNode(.uplink)
            case .systemDisk: return onOtherNode(.systemDisk)
            case .device: return onOtherNode(.device)
            case .fencing: return problems.first { $0.kind == .fencing && $0.node == effect.node }
            case .unknown: return unreported
            case .capacity, .noNode:
                // A drained node or a lack of memory affects the VMs of several owners.
                let first = problems.first { failoverCauses[$0] == failoverCauses[effect] && $0.remedy == effect.remedy }
                return absentNodes.first ?? (first == effect ? nil : first)
            case .policy, .possibleOwners, .incompatible, nil: return nil
            }
        }
        func root(of problem: ProtectionProblem) -> ProtectionProblem { directCause(of: problem).map(root) ?? problem }

        return Dictionary(grouping: problems, by: root).flatMap { cause, group in
            var (cause, effects) = (cause, group.filter { $0 != cause })
            cause.id = cause.identifier(withEffects: effects)
            cause.canAcknowledge = group.allSatisfy { $0.severity == .warning }
            for index in effects.indices { effects[index].causedBy = cause.id }
            return [cause] + effects
        }
    }

    private func isEffect(_ problem: ProtectionProblem, of outage: ProtectionProblem, failoverCause: VMForecast.Cause?) -> Bool {
        let labels = Set(outage.volumes ?? [])
        switch problem.kind {
        case .witness:
            guard case .disk = witness.witness else { return false }
            return volumes.contains { labels.contains($0.value) && backends?[$0.key] == nil }
        case .failover:
            guard problem.node.flatMap({ node(named: $0) })?.presence == .up else { return false }
            return [.storage, .fencing, .unknown, nil].contains(failoverCause) || !Set(outage.machines).isDisjoint(with: problem.machines)
        case .storage: return problem != outage && problem.severity != .critical && problem.volumes.map(labels.isSuperset) == true
        default: return false
        }
    }
}

extension ProtectionProblem {
    /// An ID that changes with the text, the subjects and the effects of the problem.
    func identifier(withEffects effects: [ProtectionProblem]) -> String {
        var hash = DifferenceHash()
        for problem in [self] + effects {
            let parts = [problem.severity.rawValue, problem.message, problem.node?.rawValue ?? ""]
            for part in parts + problem.machines.map(\.rawValue) + (problem.volumes ?? []) { hash.combine(part.utf8) }
        }
        return "\(kind.rawValue)-\(String(hash.value | 1 << 63, radix: 16).suffix(8))"
    }
}

import ClusterModel

/// Merges the backend problems that the nodes report. Volumes in the same pool share their problems.
enum BackendFindings {
    static func problems(in state: ClusterState, conditions: [NodeID: NodeCondition]) -> [ProtectionProblem] {
        var merged: [String: (problem: ProtectionProblem, nodes: Set<NodeID>, volumes: Set<String>)] = [:]
        for (node, condition) in conditions.sorted(by: { $0.key < $1.key }) {
            for volume in condition.volumes {
                guard let backend = state.backends?[volume.disk] else { continue }
                for problem in problems(of: backend, volume.backend) {
                    merged[problem.message, default: (problem, [], [])].nodes.insert(node)
                    merged[problem.message]?.volumes.insert(volume.label)
                }
            }
        }
        return merged.sorted { $0.key < $1.key }.map { _, entry in
            var problem = entry.problem
            problem.volumes = entry.volumes.sorted()
            if entry.nodes.count < conditions.count {
                problem.remedy = "Reported by \(abbreviatedList(entry.nodes.sorted().map { state.name(of: $0) })). \(problem.remedy)"
            }
            return problem
        }
    }

    private static func problems(of backend: DiskBackend, _ condition: BackendCondition?) -> [ProtectionProblem] {
        if let condition { return condition.problems.map { ProtectionProblem(.storage, $0.severity, $0.message, remedy: $0.remedy) } }
        guard let pool = backend.rbd?.pool else { return [] }
        return [ProtectionProblem(.storage, .unknown, "The health of Ceph pool \(pool) is not known yet.", remedy: "See: ceph status")]
    }
}

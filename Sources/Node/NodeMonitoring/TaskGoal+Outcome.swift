import ClusterAPI
import ClusterModel
import ClusterRules

extension TaskGoal {
    /// The comparison of a goal with the actual state. Each text is a message for the client.
    enum Outcome: Equatable {
        case reached(String)
        case missed(String)
        /// Missed, unless work that another node has begun completes soon.
        case unsettled(String)
        /// The cluster continues the work.
        case running
    }

    /// - Parameters:
    ///   - running: The VMs that run.
    ///   - hasFiles: Whether the files of a backup are complete.
    func outcome(in state: ClusterState, running: Set<VMName> = [], hasFiles: Bool = false) -> Outcome {
        switch self {
        case .backupFiles(let backup):
            return hasFiles
                ? .reached("The backup is complete.") : .missed("The backup \(backup.definition) was not created. Repeat the command.")
        case .emptyVolume(let disk):
            let (label, contents) = (state.volumes[disk] ?? disk.rawValue, state.contents(of: disk).map { "\($0)" })
            guard !contents.isEmpty else { return .reached("Volume \(label) is drained.") }
            return .unsettled("Volume \(label) still contains: \(abbreviatedList(contents)). Repeat the command to continue the drain.")
        case .failover(let vms):
            let promoted = vms.filter { state.machines[$0]?.replication?.role == .primary }
            let stopped = promoted.filter { !running.contains($0) && state.machines[$0]?.machine.definition.isTemplate != true }
            let problems = [
                Self.sentence("Not failed over", vms.filter { !promoted.contains($0) }, "Repeat the command for these VMs."),
                Self.sentence("Failed over but not running", stopped, "Start them with `apus vm start NAME`."),
            ].compactMap(\.self)
            return problems.isEmpty ? .reached("The failover is complete.") : .unsettled(problems.joined(separator: " "))
        case .failback(let vms):
            let remaining = vms.filter { state.machines[$0]?.replication?.role != .replica }
            return Self.sentence("Not failed back", remaining, "Repeat the command for these VMs.").map(Outcome.unsettled)
                ?? .reached("The failback is complete.")
        case .member(let name, let highestID):
            if state.operations.values.contains(where: { $0.kind == .addNode }) { return .running }
            guard let node = state.node(named: name), node.id.rawValue > highestID else {
                return .missed("\(name) was not added. Repeat the command with a new join token.")
            }
            return .reached("\(name) is a member of the cluster.")
        case .evicted(let name):
            return state.node(named: name) == nil
                ? .reached("\(name) is no longer a member of the cluster. If you used --force, keep it powered off until it is erased.")
                : .missed("\(name) is still a member of the cluster. Repeat the command.")
        case .presence(let name, let presence):
            guard let actual = state.node(named: name)?.presence else { return .missed("\(name) is not a member of the cluster.") }
            return actual == presence
                ? .reached("\(name) is \(presence.rawValue).")
                : .unsettled("\(name) is now \(actual.rawValue), not \(presence.rawValue). See: apus node list")
        case .paused(let name):
            return state.node(named: name)?.service == .paused
                ? .reached("\(name) is paused.") : .missed("\(name) is not paused. Repeat the command.")
        case .resumed(let name):
            guard let node = state.node(named: name), node.service == .active, node.quarantinedAt == nil else {
                return .missed("\(name) is not resumed. Repeat the command.")
            }
            guard state.machines.values.contains(where: { $0.isReturning == true && $0.drainedFrom == node.id && $0.desired == .running })
            else { return .reached("\(name) is resumed.") }
            return node.takesMachines ? .running : .missed("\(name) went down during the failback. See: apus node list")
        case .witness(let witness):
            return state.witness.witness == witness
                ? .reached("The witness was changed. The previous witness might not have been cleared. See: apus cluster quorum")
                : .missed("The witness was not changed. Repeat the command.")
        }
    }

    private static func sentence(_ condition: String, _ vms: [VMName], _ remedy: String) -> String? {
        vms.isEmpty ? nil : "\(condition): \(abbreviatedList(vms.map(\.rawValue), showing: 20)). \(remedy)"
    }
}

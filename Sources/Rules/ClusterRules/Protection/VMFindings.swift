import ClusterModel
import Foundation

/// The protection of all VMs, with their problems grouped by cause.
struct VMFindings {
    private(set) var machines: [VMProtection] = []
    private(set) var problems: [ProtectionProblem] = []
    private(set) var failoverCauses: [ProtectionProblem: VMForecast.Cause] = [:]
    private(set) var faults: [ProtectionAlert: String?] = [:]
    private(set) var capacityFaults: Set<ProtectionAlert> = []
    /// The state of each protection that is not off.
    private(set) var states: [ProtectionAlert: ProtectionStatus.State] = [:]
    private(set) var running: Set<UUID> = []

    private struct Group: Hashable {
        var kind: ProtectionProblem.Kind
        var isUnknown: Bool
        var owner: NodeID?
        var cause: VMForecast.Cause?
    }
    private var groups: [Group: (names: [VMName], reason: String?)] = [:]

    init(of state: ClusterState, forecast: ClusterForecast, replicas: [UUID: ProtectionStatus], at now: WallTime) {
        for name in state.machines.keys.sorted() {
            guard let vm = state.machines[name] else { continue }
            let (id, predicted) = (vm.machine.definition.id, forecast.machines[name])
            var result = VMProtection(
                name: name, failover: state.failoverProtection(of: vm, predicted), backup: state.backupProtection(of: vm, at: now),
                replica: vm.replicaProtection(measured: replicas[id]))
            result.recovery = state.recovery(of: vm, predicted)
            machines.append(result)
            add(.failover, result.failover, of: vm, cause: predicted?.cause)
            add(.backup, result.backup, of: vm)
            add(.replica, result.replica, of: vm)
            if result.failover.state != .off { running.insert(id) }
            // A failed node, a failed backup and a late replica have events of their own.
            if result.failover.state == .unprotected, let predicted {
                faults[ProtectionAlert(.failover, vm: id)] = .some(predicted.reason)
                if predicted.cause == .capacity { capacityFaults.insert(ProtectionAlert(.failover, vm: id)) }
            }
            if result.backup.state == .unprotected, state.isBackupOverdue(of: vm, at: now) {
                faults[ProtectionAlert(.backup, vm: id)] = .some(result.backup.reason)
            }
        }
        for (group, members) in groups {
            let problem = Self.problem(for: group, members.names, reason: members.reason, in: state)
            problems.append(problem)
            failoverCauses[problem] = group.cause ?? (group.isUnknown && group.kind == .failover ? .unknown : nil)
        }
        problems += state.replicationProblems
    }

    private mutating func add(
        _ kind: ProtectionProblem.Kind, _ status: ProtectionStatus, of vm: ClusterMachine, cause: VMForecast.Cause? = nil
    ) {
        guard status.state != .off else { return }
        states[ProtectionAlert(kind, vm: vm.machine.definition.id)] = status.state
        // A replica with only crash-consistent points still protects its VM.
        let hasWarning = kind == .replica && status.state == .protected && status.reason != nil
        guard status.state == .unprotected || status.state == .unknown || hasWarning else { return }
        if kind == .replica, vm.replication.flatMap(ReplicationFault.init) != nil { return }
        let group = Group(kind: kind, isUnknown: status.state == .unknown, owner: kind == .failover ? vm.owner : nil, cause: cause)
        groups[group, default: ([], status.reason)].names.append(vm.name)
    }

    private static func problem(for group: Group, _ names: [VMName], reason: String?, in state: ClusterState) -> ProtectionProblem {
        let vms = VMSelection(names: names)
        // The reason is that of the first VM.
        let detail = reason.map { names.count > 1 && ![.quorum, .noNode].contains(group.cause) ? " \(names[0]): \($0)" : " \($0)" } ?? ""
        guard let owner = group.owner.flatMap({ state.nodes[$0] }) else {
            let kind = group.kind.rawValue
            return ProtectionProblem(
                group.kind, group.isUnknown ? .unknown : .warning,
                "The \(kind) of \(vms) \(group.isUnknown ? "has an unknown state" : "needs attention").\(detail)",
                remedy: group.kind == .backup ? "See: apus backup list" : "See: apus replica list", machines: names)
        }
        guard owner.state != .down else {
            return ProtectionProblem(
                .failover, .critical, "\(owner.name) is down, and \(vms) \(names.count == 1 ? "has" : "have") not restarted.",
                remedy: "Bring \(owner.name) back online, or find the cause with: apus events", node: owner.name, machines: names)
        }
        return ProtectionProblem(
            .failover, group.isUnknown ? .unknown : .critical,
            "If \(owner.name) fails, \(vms) \(group.isUnknown ? "might" : "would") not fail over.\(detail)",
            remedy: state.failoverRemedy(for: group.cause, on: owner.id), node: owner.name, machines: names)
    }
}

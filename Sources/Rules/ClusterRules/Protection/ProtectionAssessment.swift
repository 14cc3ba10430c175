import ClusterModel
import Foundation

/// The protection of a cluster that has quorum: the report for users, and the sample for events.
public struct ProtectionAssessment: Sendable {
    /// Includes the acknowledged warnings. See ``ClusterState/applyingAcknowledgments(to:facts:)``.
    public let report: ProtectionReport
    public let sample: AlertSample
    /// The faults that only a lack of memory causes. A migration can feign one, because the VM has memory on two nodes.
    public let capacityFaults: Set<ProtectionAlert>

    /// Combines the forecast with the condition of the nodes, backups and replicas.
    ///
    /// - Parameters:
    ///   - conditions: An entry for each node that responds. It is nil if the node reports no condition.
    ///   - replicas: The measured protection of replicated VMs, by UUID.
    public init(
        of state: ClusterState, forecast: ClusterForecast, conditions: [NodeID: NodeCondition?], replicas: [UUID: ProtectionStatus] = [:],
        at now: WallTime
    ) {
        let nodes = NodeFindings(of: state, conditions: conditions)
        let vms = VMFindings(of: state, forecast: forecast, replicas: replicas, at: now)
        let impacts = state.nodes.values.sorted { $0.id < $1.id }.compactMap { node in
            forecast.nodes[node.id].map { state.impact(of: node.name, $0) }
        }
        let witness = state.witnessImpact
        var problems =
            nodes.problems + vms.problems + state.backupPlanProblems + state.rehearsalProblems + state.encryptionProblems
            + state.firewallProblems(conditions: conditions) + state.memoryProblems(conditions: conditions)
            + state.deviceProblems(conditions: conditions) + state.quorumProblems(impacts + [witness].compactMap(\.self))
        problems += state.faultToleranceProblems(of: vms.machines)
        let outage = state.outageProblem(of: nodes.unreachableVolumes)
        problems += [outage].compactMap(\.self) + state.faultProblems(besides: outage)
        var report = ProtectionReport(
            problems: state.linkingCauses(of: problems, failoverCauses: vms.failoverCauses, outage: outage), machines: vms.machines)
        (report.nodes, report.witness) = (impacts, witness)
        self.report = report

        var sample = AlertSample()
        sample.faults = nodes.faults.merging(vms.faults) { $1 }
        sample.runningVMs = vms.running
        sample.unreachableVolumes = Set(nodes.unreachableVolumes.values)
        for alert in state.protectionAlerts ?? [] where sample.faults[alert] == nil {
            switch alert.vm == nil ? nodes.state(of: alert) : vms.states[alert] ?? .off {
            case .protected: sample.healthy.insert(alert)
            case .off: sample.obsolete.insert(alert)
            case .unprotected, .pending, .unknown: break
            }
        }
        self.sample = sample
        capacityFaults = vms.capacityFaults
    }
}

extension ClusterState {
    /// The report of a node without quorum, which cannot know what the other nodes would do.
    public func protectionWithoutQuorum(on node: NodeName, at now: WallTime) -> ProtectionReport {
        let message = "\(node) has no quorum."
        let vms = machines.values.sorted { $0.name < $1.name }.map { vm in
            VMProtection(
                name: vm.name, failover: ProtectionStatus(.unknown, reason: message), backup: backupProtection(of: vm, at: now),
                replica: vm.replicaProtection(measured: nil))
        }
        let remedy =
            isSingleServer
            ? "Check that the host has its cluster address and free space on its system disk. See: journalctl -u apusd -u corosync"
            : "Start the missing nodes, or repair the cluster network. See: apus cluster quorum"
        return ProtectionReport(problems: [ProtectionProblem(.quorum, .critical, message, remedy: remedy, node: node)], machines: vms)
    }

    fileprivate func impact(of node: NodeName, _ forecast: FailureForecast) -> FailureImpact {
        let keepsQuorum = forecast.isQuorumUnknown ? nil : forecast.hasQuorum
        func result(_ verdict: ProtectionVerdict, _ summary: String) -> FailureImpact {
            FailureImpact(node: node, verdict: verdict, keepsQuorum: keepsQuorum, summary: summary)
        }
        if isSingleServer { return result(.critical, "All VMs would be down until the server starts again") }
        guard let keepsQuorum else { return result(.unknown, "The cluster might lose quorum") }
        guard keepsQuorum else { return result(.critical, "The cluster would lose quorum") }
        let states = forecast.machines.compactMap { vm in machines[vm.name].map { failoverProtection(of: $0, vm).state } }
        let phrases: [(ProtectionStatus.State, String)] = [
            (.unprotected, "would not fail over"), (.unknown, "might not fail over"), (.protected, "would restart on another node"),
            (.off, "would stay down as configured"),
        ]
        let parts = phrases.compactMap { state, phrase -> String? in
            let count = states.count { $0 == state }
            return count == 0 ? nil : "\(counted(count, "VM")) \(phrase)"
        }
        return result(
            states.contains(.unprotected) ? .critical : states.contains(.unknown) ? .unknown : .ok,
            parts.isEmpty ? "No running VMs" : parts.joined(separator: ", "))
    }

    fileprivate var witnessImpact: FailureImpact? {
        guard witness.isUsable else { return nil }
        let isQuorate = QuorumStanding(of: self, present: nodes.values.filter { $0.presence == .up }.map(\.id), witnessHolder: nil)
            .isQuorate
        return FailureImpact(
            node: nil, verdict: isQuorate ? .ok : .critical, keepsQuorum: isQuorate,
            summary: isQuorate ? "No VMs would be affected" : "The cluster would lose quorum")
    }

    fileprivate func quorumProblems(_ impacts: [FailureImpact]) -> [ProtectionProblem] {
        guard !isSingleServer else { return [] }
        guard nodes.count > 1 else {
            return [
                .init(
                    .quorum, .warning, "A cluster with one node cannot fail over.",
                    remedy: "Add another node with "
                        + "`apus node add TOKEN`.")
            ]
        }
        return [false, nil].compactMap { (keepsQuorum: Bool?) in
            let names = impacts.filter { $0.keepsQuorum == keepsQuorum }.map { $0.node?.rawValue ?? "the witness" }
            guard !names.isEmpty else { return nil }
            let subject = quorumRemedy == Self.witnessRemedy ? "The cluster has no witness, and" : "The cluster"
            return ProtectionProblem(
                .quorum, keepsQuorum == nil ? .unknown : .warning,
                "\(subject) \(keepsQuorum == nil ? "might lose" : "loses") quorum if \(joined(names, "or")) fails.", remedy: quorumRemedy)
        }
    }

    var quorumRemedy: String {
        if nodes.values.contains(where: { $0.presence != .up }) { return "Bring the missing nodes back online." }
        if witness.witness == .none { return Self.witnessRemedy }
        return witness.condition == .maintenance
            ? Self.witnessMaintenanceWarning : "Make sure that every node can use the witness. See: apus cluster quorum"
    }
}

import ClusterAPI
import ClusterModel

extension Samples {
    /// The requests and replies of readiness, what-if and balancing.
    static var placement: [any Described] {
        let restart = VMForecast(
            name: machine.name, node: n1, outcome: .restarts, destination: n2, reason: "The VM waits until dc is ready.")
        let vm = VMProtection(
            name: machine.name, failover: ProtectionStatus(.protected, destination: n2),
            backup: ProtectionStatus(.unprotected, reason: "The backup of web failed.", newestAt: moment), replica: ProtectionStatus(.off))
        var protection = ProtectionReport(
            problems: [
                ProtectionProblem(.backup, .warning, "The backup of web failed.", remedy: "Retry.", node: n1, machines: [machine.name])
            ],
            machines: [vm])
        (protection.problems[0].id, protection.problems[0].canAcknowledge) = ("backup-3fa9c1d2", true)
        protection.notices = protection.problems
        protection.acknowledgments = [
            Acknowledgment(of: protection.problems[0], id: "backup-0c5e7a41", user: "anna", reason: "Planned.", at: WallTime(moment))
        ]
        protection.nodes = [FailureImpact(node: n1, verdict: .ok, keepsQuorum: true, summary: "1 VM would restart on another node")]
        return [
            protection, AcknowledgeRequest(reason: "The repository is copied to tape."),
            ReadinessStatus(.notReady, "Port 389 of web is closed."), MachinePolicy.Readiness.port(389, address: IPNetwork("192.0.2.5/24")),
            BestNode(node: n2, reason: "n2 is a preferred owner of the VM."), WhatIfRequest(nodes: [n1]),
            MoveMachineRequest(node: n2), MoveMachineRequest(node: nil),
            CreateMachineRequest(definition: definition, startsOnBestNode: true), waitingForGuest,
            FailureForecast(failedNodes: [n1], hasQuorum: true, summary: "The cluster keeps quorum.", machines: [restart]),
            BalancingSettings(), BalancingChange(to: BalancingSettings()), BalancingChange(),
        ]
    }
}

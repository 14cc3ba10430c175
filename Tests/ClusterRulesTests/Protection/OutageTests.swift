import ClusterModel
import ClusterRules
import Foundation
import Testing

@Suite("One cause is one problem")
struct OutageTests {
    private static let vm1 = VMName(unchecked: "vm1")

    private static func cluster(vms: Int = 2, failedNodes: [UInt16] = [1, 2]) throws -> ProtectedCluster {
        var cluster = try ProtectedCluster(vms: vms)
        cluster.state.level = ClusterState.safeDefaultsLevel
        for node in failedNodes {
            cluster.facts[StateFixture.id(node)]?.condition?.volumes[0].access = .failed
            cluster.facts[StateFixture.id(node)]?.condition?.hasWitnessAccess = false
        }
        return cluster
    }

    /// The events of an outage of the SAN.
    static func events(vms: Int = 2) throws -> [ClusterEvent] {
        var cluster = try cluster(vms: vms)
        try cluster.advance()
        try cluster.commit(.witnessLost(reason: "It does not respond."))
        try cluster.advance()
        return cluster.state.history
    }

    @Test("A SAN outage is one critical problem that counts the paused VMs", arguments: [false, true])
    func problem(isWitnessLost: Bool) throws {
        var cluster = try Self.cluster()
        cluster.state.machines[Self.vm1]?.problem = "A disk write failed."
        if isWitnessLost { try cluster.commit(.witnessLost(reason: "It does not respond.")) }
        let report = cluster.assess().report
        let causes = report.problems.filter { $0.causedBy == nil }
        #expect(causes.map(\.message) == ["No node can reach data. 1 VM is paused. 1 VM is waiting for the storage."])
        #expect(causes.first?.volumes == ["data"] && causes.first?.canAcknowledge == false)
        #expect(report.verdict == .critical && report.summary.hasPrefix("1 problem needs attention."))
    }

    @Test("An outage under 1,000 VMs is one error event")
    func event() throws {
        let errors = try Self.events(vms: 1_000).filter { $0.severity == .error }
        #expect(errors.map(\.sentence) == ["No node can reach data. 1000 VMs cannot access their disks."])
    }

    @Test("A volume that one node still reaches has no outage, and a lost witness alone is an error")
    func partial() throws {
        var cluster = try Self.cluster(failedNodes: [2])
        #expect(cluster.assess().report.problems.filter { $0.causedBy == nil }.map(\.message) == ["node2 cannot access volume data."])
        try cluster.advance()
        try cluster.commit(.witnessLost(reason: "It does not respond."))
        #expect(cluster.state.history.filter { $0.severity == .error }.map(\.code) == ["witness-unreachable"])
    }

    @Test("The fault of a VM is a problem, and many faults are one", arguments: [(1, 1), (3, 3), (4, 1)])
    func faults(vms: Int, problems: Int) throws {
        var cluster = try Self.cluster(vms: vms, failedNodes: [])
        for name in cluster.state.machines.keys { cluster.state.machines[name]?.problem = "The guest has crashed." }
        let found = cluster.assess().report.problems.filter { $0.kind == .vm && $0.severity == .critical }
        #expect(found.count == problems && found.flatMap(\.machines).count == vms)
    }

    @Test("VMs without a backup plan are a notice that can be acknowledged, unless they need no backup")
    func unplanned() throws {
        var cluster = try Self.cluster(failedNodes: [])
        var plan = BackupPlan(name: BackupPlanName(unchecked: "nightly"), repository: "/srv/backups")
        (plan.tag, plan.timeZone) = (try MachineTag("db"), "UTC")
        try cluster.commit(.changeBackups(change: .setKey(key: Secret("key"))))
        try cluster.commit(.changeBackups(change: .setPlan(plan: plan)))
        func notice() -> ProtectionProblem? {
            let assessed = cluster.assess().report
            return cluster.state.applyingAcknowledgments(to: assessed, facts: [:]).notices?.first { $0.kind == .backup }
        }
        #expect(notice()?.message == "vm1 and 1 other VM are not in any backup plan." && notice()?.canAcknowledge == true)
        for name in cluster.state.machines.keys { cluster.state.machines[name]?.machine.definition.needsBackup = false }
        #expect(notice() == nil)
    }
}

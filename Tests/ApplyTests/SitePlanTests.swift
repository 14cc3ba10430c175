import ApplyRules
import ClusterModel
import Foundation
import Testing

@Suite("Plans after a site move or failover")
struct SitePlanTests {
    private static let files = """
        {kind: network, name: lan, uplink: eth0}
        --- {name: db, memory: 1G, state: running, networks: [{name: a, network: lan}]}
        --- {name: web, memory: 1G, state: running, policy: {after: db}}
        """
    private var cluster: ModelCluster
    private let db: VMDefinition

    init() throws {
        cluster = try ModelCluster(Self.files)
        db = cluster.inventory.vms[0].machine.definition
    }

    /// - Parameter role: The role of the copy that stays; nil for no copy.
    private mutating func moveAway(keeping role: ReplicationRole?) {
        if let role {
            let state = ReplicationState(site: UUID(), role: role, generation: 2, settings: ReplicationSettings())
            cluster.inventory.vms[0].replication = ReplicationSummary(state, in: ClusterState())
            cluster.inventory.vms[0].replication?.site = "dr"
            cluster.inventory.vms[0].state = .stopped
        } else {
            cluster.inventory.vms.removeFirst()
            cluster.inventory.vms[0].policy = nil
            cluster.inventory.relocatedVMs = [RelocatedVM(db, site: "dr", hasRemoteOrigin: false, hasLeft: true)]
        }
    }

    @Test("A VM at another site is skipped, and the other documents apply", arguments: [ReplicationRole.replica, .superseded, nil])
    mutating func skipped(role: ReplicationRole?) throws {
        moveAway(keeping: role)
        let text = Self.files + "\n--- {name: new, memory: 1G}\n--- {kind: backup-plan, name: b, repository: /b, vms: [db, web]}"
        #expect(try cluster.apply(text, .init(prune: .all)) == ["Create VM new", "Create backup plan b"])
        for document in [text, "{name: db, state: running}", "{name: db, state: absent}", "{name: db, memory: 2G, uuid: \(db.id)}"] {
            let plan = try cluster.plan(document)
            #expect(plan.steps.isEmpty && plan.problems.isEmpty && plan.remoteVMs == [db.name: "dr"], "\(document)")
            #expect(plan.notices.first?.contains("site dr owns: db") == true)
        }
        #expect(try cluster.apply("{name: web, policy: {after: db}}") == [])
    }

    @Test("A new UUID creates a VM with the name of one that has left")
    mutating func newUUID() throws {
        moveAway(keeping: nil)
        #expect(try cluster.apply("{kind: backup-plan, name: b, repository: /b, vms: [db]}") == [])
        #expect(try cluster.apply("{name: db, memory: 1G, uuid: \(UUID())}") == ["Create VM db"])
        #expect(try cluster.apply("{name: db, state: running}") == ["Start VM db"])
    }

    @Test("A new VM cannot take the name of a replica")
    mutating func nameOfReplica() {
        moveAway(keeping: .replica)
        #expect(cluster.problems("{name: db, memory: 1G, uuid: \(UUID())}").first?.contains("site dr owns") == true)
    }

    @Test("Pruning keeps a VM from another site and its network")
    mutating func prune() throws {
        cluster.inventory.relocatedVMs = [RelocatedVM(db, site: "hq", hasRemoteOrigin: true, hasLeft: false)]
        let options = ApplyPlan.Options(force: true, prune: .all)
        let plan = try cluster.plan("name: web", options)
        #expect(plan.steps.isEmpty && plan.problems.isEmpty && plan.notices.count == 2)
        #expect(
            try cluster.apply("name: web\n--- {name: db, state: absent}", options) == ["Stop VM db", "Delete VM db", "Delete network lan"])
    }

    @Test("The evacuation of 1,000 VMs causes no steps and two notices")
    mutating func evacuation() throws {
        var vm = db
        for number in 0..<1_000 {
            (vm.name, vm.id) = (VMName(unchecked: "vm\(number)"), UUID())
            cluster.inventory.relocatedVMs.append(RelocatedVM(vm, site: "dr", hasRemoteOrigin: false, hasLeft: true))
        }
        let plan = try cluster.plan((0..<1_000).map { "--- {name: vm\($0), state: running}\n" }.joined())
        #expect(plan.steps.isEmpty && plan.problems.isEmpty && plan.remoteVMs.count == 1_000 && plan.notices.count == 2)
    }
}

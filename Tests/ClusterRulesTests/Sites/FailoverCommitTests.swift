import ClusterModel
import ClusterRules
import Foundation
import Testing

@Suite struct FailoverCommitTests {
    private static let old = StateFixture.uuid(1)
    private static let new = StateFixture.uuid(2)
    private static let failover: [ReplicationChange] = [.failOver(generation: 1, keeping: new), .finishRestore(point: new)]

    private static func site(after changes: [ReplicationChange]) throws -> TwoSiteWorld.Site {
        var site = try TwoSiteWorld.site(isReplica: true)
        site.state.level = ClusterState.recoveryLevel
        for change in changes { try site.commit(change) }
        return site
    }

    /// The events of a switch and of a commit.
    static func events() throws -> [ClusterEvent] {
        try site(after: failover + [.switchPoint(point: old), .finishRestore(point: old), .commitFailover]).state.history
    }

    @Test("A partly restored VM cannot start, move or lose its points")
    func interrupted() throws {
        let changes = Self.failover + [.switchPoint(point: Self.old)]
        let state = try Self.site(after: changes).state
        let vm = try #require(state.machine(withID: TwoSiteWorld.vm))
        #expect(state.replicationObstacle(toStarting: vm) != nil && vm.needsRestore(of: Self.old))
        for change: ReplicationChange in [.commitFailover, .disable, .beginMove(id: Self.old), .finishRestore(point: Self.new)] {
            #expect(throws: CommandRejection.self) { try Self.site(after: changes + [change]) }
        }
    }

    @Test("Only a commit ends the warning, and the choice is then final")
    func commit() throws {
        for change: ReplicationChange in [.disable, .supersede(generation: 5), .follow(generation: 5, role: .primary)] {
            #expect(try Self.site(after: Self.failover + [change]).state.uncommittedFailoverWarnings.count == 1)
            #expect(try Self.site(after: Self.failover + [change, .commitFailover]).state.uncommittedFailoverWarnings.isEmpty)
        }
        #expect(throws: CommandRejection.self) { try Self.site(after: Self.failover + [.commitFailover, .switchPoint(point: Self.old)]) }
        for change in Self.failover + [.commitFailover, .switchPoint(point: Self.old)] {
            #expect(ClusterCommand.changeReplication(vm: TwoSiteWorld.vm, change: change).level == ClusterState.recoveryLevel)
        }
    }

    @Test("Only a thick disk with other points needs a copy, and a deletion is announced", arguments: [false, true])
    func retention(isThin: Bool) throws {
        var state = try Self.site(after: []).state
        var vm = try #require(state.machine(withID: TwoSiteWorld.vm))
        vm.machine.definition.disks = [VMDisk(name: "root", byteCount: 4 << 40, isThin: isThin)]
        vm.machine.extents[VirtualMachine.journalName] = vm.machine.extents["root"]
        func decide(_ points: Set<UUID> = [Self.old, Self.new], commits: Bool = false) -> PointRetention {
            let journal = PointRetention.Journal(newest: Self.new, dependentPoints: points, usedBytes: 8 << 30)
            return PointRetention(of: vm, to: Self.new, journal: journal, commits: commits, in: state)
        }
        let needed = decide().neededBytes.values.reduce(0, +)
        let expected: ClosedRange<UInt64> = isThin ? 0...0 : (4 << 40)...(5 << 40)
        #expect(decide().keepsPoints && expected.contains(needed))
        #expect(decide().warnings.joined().contains("4096 GiB of thick disks") == !isThin)
        let (single, committed) = (decide([Self.new]), decide(commits: true))
        #expect(!single.keepsPoints && single.neededBytes.isEmpty && single.warnings.isEmpty)
        state.level = ClusterState.recoveryLevel - 1
        for result in [committed, decide()] {
            #expect(!result.keepsPoints && result.neededBytes.isEmpty && result.warnings.joined().contains("deletes"))
        }
    }
}

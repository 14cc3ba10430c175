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
        site.state.level = ClusterCoding.oldestSupportedLevel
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
    }

    @Test("A large thick disk keeps its points without a copy, and a deletion is announced", arguments: [false, true])
    func retention(isThin: Bool) throws {
        let state = try Self.site(after: []).state
        var vm = try #require(state.machine(withID: TwoSiteWorld.vm))
        vm.machine.definition.disks = [VMDisk(name: "root", byteCount: 4 << 40, isThin: isThin)]
        vm.machine.extents[VirtualMachine.journalName] = vm.machine.extents["root"]
        func decide(_ points: Set<UUID> = [Self.old, Self.new], commits: Bool = false) -> PointRetention {
            let journal = PointRetention.Journal(newest: Self.new, dependentPoints: points, usedBytes: 8 << 30)
            return PointRetention(of: vm, to: Self.new, journal: journal, commits: commits)
        }
        let needed = decide().neededBytes.values.reduce(0, +)
        let expected: ClosedRange<UInt64> = isThin ? 0...0 : (512 << 20)...(1 << 30)
        #expect(decide().keepsPoints && expected.contains(needed))
        #expect(decide().convertedDisks.isEmpty == isThin && decide().warnings.joined().contains("become thin") == !isThin)
        let (single, committed) = (decide([Self.new]), decide(commits: true))
        #expect(!single.keepsPoints && single.neededBytes.isEmpty && single.warnings.isEmpty)
        #expect(!committed.keepsPoints && committed.neededBytes.isEmpty && committed.warnings.joined().contains("deletes"))
    }

    @Test("A small thick disk and a detached disk without points stay thick")
    func unconvertedDisks() throws {
        let state = try Self.site(after: []).state
        var vm = try #require(state.machine(withID: TwoSiteWorld.vm))
        let (small, large) = (InPlaceConversion.headroomBytes, InPlaceConversion.headroomBytes + (1 << 20))
        vm.machine.definition.disks = [VMDisk(name: "root", byteCount: large), VMDisk(name: "boot", byteCount: small)]
        vm.machine.detached = [VMDisk(name: "old", byteCount: large), VMDisk(name: "own", byteCount: large)]
        var journal = PointRetention.Journal(newest: Self.new, dependentPoints: [Self.old, Self.new], usedBytes: 0)
        journal.unrelatedDisks = ["own"]
        let retention = PointRetention(of: vm, to: Self.new, journal: journal, commits: false)
        #expect(retention.convertedDisks.map(\.name) == ["root", "old"])
    }

    @Test("A conversion puts the metadata before the data, and the disk then never has to grow", arguments: [1, 3])
    func conversion(dataExtents: Int) throws {
        var machine = StateFixture.machine("web")
        let disk = try #require(machine.storedDisk("root"))
        let extents = (0..<UInt64(dataExtents + 2)).map { Extent(disk: StateFixture.dataDisk, byteOffset: $0 << 30, byteCount: 1 << 30) }
        machine.place("root", at: extents)
        let converted = InPlaceConversion.converting("root", in: machine)
        #expect(converted.extents(of: "root") == [extents[dataExtents]] + extents[..<dataExtents] + [extents[dataExtents + 1]])
        #expect(converted.storedDisk("root")?.isThin == true)
        #expect(
            ThinRoom.mark(in: InPlaceConversion.metadataBytes(of: disk) + disk.byteCount, for: disk.byteCount, hasSnapshots: false) == nil)
    }

    @Test("A move and a failback need a commit, because they would delete the points")
    func noImplicitCommit() throws {
        let requests: [[ReplicationChange]] = [[.beginMove(id: Self.old)], [.supersede(generation: 5), .failBack]]
        for changes in requests {
            var site = try Self.site(after: Self.failover)
            site.state.level = ClusterState.safeDefaultsLevel
            for change in changes.dropLast() { try site.commit(change) }
            let last = try #require(changes.last)
            #expect(throws: CommandRejection.self) { try site.commit(last) }
            try site.commit(.commitFailover)
            try site.commit(last)
        }
    }

    @Test("The power state of the primary lasts until the first start after the failover")
    func powerState() throws {
        var state = try Self.site(after: [.setStopped(isStopped: true)] + Self.failover).state
        let vm = try #require(state.machine(withID: TwoSiteWorld.vm))
        #expect(vm.replication?.isStopped == true)
        try apply(.startMachine(machine: vm.name), at: StateFixture.place(99), to: &state)
        #expect(state.machines[vm.name]?.replication?.isStopped == nil)
        #expect(throws: CommandRejection.self) { try Self.site(after: Self.failover + [.setStopped(isStopped: true)]) }
    }

    @Test("The reserve covers a failover to the newest point", arguments: [1, 256, 257, 4 << 20] as [UInt64], [false, true])
    func reserve(mebibytes: UInt64, isThin: Bool) throws {
        let state = try Self.site(after: []).state
        var vm = try #require(state.machine(withID: TwoSiteWorld.vm))
        vm.machine.definition.disks = [VMDisk(name: "root", byteCount: mebibytes << 20, isThin: isThin)]
        vm.machine.extents[VirtualMachine.journalName] = vm.machine.extents["root"]
        // The journal is full.
        let journal = PointRetention.Journal(newest: Self.new, dependentPoints: [Self.old, Self.new], usedBytes: 1 << 50)
        #expect(vm.failoverReserve == PointRetention(of: vm, to: Self.new, journal: journal, commits: false).neededBytes)
        #expect(vm.failoverReserve.isEmpty == isThin)
        vm.replication?.settings.keepHours = 0
        #expect(vm.failoverReserve.isEmpty)
    }

    @Test("A restored failover keeps its points, and a repetition does not overwrite the disks")
    func restoredFailover() throws {
        var site = try Self.site(after: [.failOver(generation: 1)])
        let name = try #require(site.state.machine(withID: TwoSiteWorld.vm)).name
        site.state.machines[name]?.machine.hasJournal = false
        #expect(throws: CommandRejection.self) { try site.commit(.restoreFailover(point: Self.new)) }
        site.state.machines[name]?.machine.hasJournal = true
        try site.commit(.restoreFailover(point: Self.new))
        let vm = try #require(site.state.machines[name])
        #expect(vm.canSwitchPoint && !vm.needsRestore(of: Self.new) && vm.needsRestore(of: Self.old))
    }

    @Test("The report names each deleted point")
    func report() {
        let point = RecoveryPoint(id: Self.old, capturedAt: Date(timeIntervalSince1970: 0), receivedAt: Date(timeIntervalSince1970: 0))
        let name = VMName(unchecked: "web")
        let text = PointRetention.report(deleting: [point], of: name).joined()
        #expect(text.contains(Self.old.uuidString.prefix(8).lowercased()) && text.contains("1970-01-01"))
        #expect(PointRetention.report(deleting: [], of: name).isEmpty)
    }
}

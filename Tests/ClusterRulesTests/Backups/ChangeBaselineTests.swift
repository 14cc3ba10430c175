import ClusterModel
import Foundation
import SeededRandom
import Testing

@testable import ClusterRules

/// Goal: a baseline reports every written range, or reports that the changes are unknown.
struct ChangeBaselineTests {
    private let machine = StateFixture.machine("db")
    private let daily = BackupPlanName(unchecked: "daily")
    private let weekly = BackupPlanName(unchecked: "weekly")
    private let point = StateFixture.uuid(1)
    private var empty: ChangeBaseline { ChangeBaseline(of: machine, epoch: 3, generation: 1) }

    @Test("Another owner, another site or a start makes a baseline outdated")
    func validity() {
        var baseline = empty
        #expect(baseline.isCurrent(epoch: 3, generation: 1))
        #expect(!baseline.isCurrent(epoch: 4, generation: 1) && !baseline.isCurrent(epoch: nil, generation: 1))
        #expect(!baseline.isCurrent(epoch: 3, generation: 2) && !baseline.isCurrent(epoch: 3, generation: nil))
        baseline.bitmap = point
        #expect(!baseline.isCurrent(epoch: 3, generation: 1))
    }

    @Test("A reverted, replaced or detached disk has unknown changes until its next backup")
    func changedDisks() {
        var (reverted, detached) = (machine, machine)
        reverted.reverting = SnapshotName(unchecked: "old")
        detached.definition.disks = []
        for changed in [reverted, detached, StateFixture.machine("db", number: 8)] {
            var baseline = empty
            baseline.set([0..<512], of: "root", since: point, plan: daily)
            baseline.follow(changed)
            baseline.addDisks(of: machine)
            #expect(baseline.isEmpty)
            baseline.set([], of: "root", since: point, plan: daily)
            #expect(baseline.changes(of: "root", since: point) == [])
        }
    }

    @Test("A plan keeps its parent backup and the backups of other plans")
    func plans() {
        var baseline = empty
        for (index, plan) in [daily, daily, weekly].enumerated() {
            baseline.set([], of: "root", since: StateFixture.uuid(index), plan: plan)
        }
        baseline.removeBackups(of: daily, except: point)
        #expect((0..<3).map { baseline.knows(StateFixture.uuid($0)) } == [false, true, true])
    }

    @Test("Scattered writes to 4 TiB fit into the limit, and none is lost", arguments: UInt64(1)...4)
    func scatteredWrites(seed: UInt64) throws {
        var (random, baseline, covered) = (SeededGenerator(seed: seed), empty, DiskRanges())
        let offsets = (0..<seed * 5_000).map { _ in UInt64(random.below(1 << 20)) << 22 }
        let piece: UInt64 = 4 << 20
        baseline.set(offsets.map { $0..<$0 + piece }, of: "root", since: point, plan: daily)
        let stored = try #require(baseline.changes(of: "root", since: point))
        covered.insert(stored, of: "root")
        let missing = offsets.count { !covered.contains($0, of: "root") }
        #expect(missing == 0)
        #expect(stored.count <= ChangeBaseline.rangeLimit)
        #expect(covered.byteCount < 1 << 40)
    }
}

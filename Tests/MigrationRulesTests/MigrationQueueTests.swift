import ClusterModel
import Foundation
import MigrationRules
import Testing

@Suite("Concurrent migrations")
struct MigrationQueueTests {
    /// Simulates a drain in steps of 100 ms. Transfers share the link equally, and one stream sends at most 9 Gbit/s.
    private struct Drain {
        var idleSteps = 0
        var mostAdmitted = 0

        init(limit: Int?, gigabits: UInt64, sizes: [UInt64], preparationSteps: Int) {
            var queue = MigrationQueue(limit: limit)
            let ids = sizes.map { _ in UUID() }
            for id in ids { queue.add(id) }
            var readyAt: [Int] = []
            var sent = sizes.map { _ in UInt64(0) }
            for step in 0..<100_000 {
                if sent == sizes { return }
                readyAt += queue.admit().map { _ in step + preparationSteps }
                let admitted = readyAt.indices.filter { sent[$0] < sizes[$0] }
                let sending = admitted.filter { readyAt[$0] <= step }
                mostAdmitted = max(mostAdmitted, admitted.count)
                if sending.isEmpty { idleSteps += 1 }
                let share = min(gigabits * 12_500_000 / UInt64(max(sending.count, 1)), 112_500_000)
                for vm in sending { sent[vm] = min(sent[vm] + share, sizes[vm]) }
                for vm in admitted {
                    let progress = MigrationProgress(
                        phase: sent[vm] > 0 ? .transferring : .preparing, pass: 1, transferredBytes: sent[vm],
                        remainingBytes: (1 << 40) - sent[vm], elapsedMilliseconds: Double(step * 100))
                    if sent[vm] == sizes[vm] { queue.remove(ids[vm]) } else { queue.observe(ids[vm], progress, usedBytes: sizes[vm]) }
                }
            }
            Issue.record("The drain did not end.")
        }
    }

    @Test("The link is idle only during the first preparation", arguments: [256, 1_024, 8_192] as [UInt64], [3, 10, 20])
    func overlap(mebibytes: UInt64, preparationSteps: Int) {
        let drain = Drain(limit: nil, gigabits: 1, sizes: Array(repeating: mebibytes << 20, count: 8), preparationSteps: preparationSteps)
        #expect(drain.idleSteps == preparationSteps)
        #expect(drain.mostAdmitted == 4)
    }

    @Test("A configured limit applies at every link speed", arguments: [1, 2, 5], [1, 100] as [UInt64])
    func configured(limit: Int, gigabits: UInt64) {
        let drain = Drain(limit: limit, gigabits: gigabits, sizes: Array(repeating: 2 << 30, count: 8), preparationSteps: 10)
        #expect(drain.mostAdmitted == limit)
        #expect(MigrationQueue.incomingLimit(configured: limit, offered: 10) == limit)
    }

    @Test("The concurrency follows the throughput", arguments: [(10, 4), (25, 7), (100, 10)] as [(UInt64, Int)])
    func derived(gigabits: UInt64, expected: Int) {
        let drain = Drain(limit: nil, gigabits: gigabits, sizes: Array(repeating: 32 << 30, count: 16), preparationSteps: 10)
        #expect(drain.mostAdmitted == expected)
        #expect(MigrationQueue.incomingLimit(configured: nil, offered: expected) == expected)
    }

    @Test("A transfer that does not converge keeps its slot, and an empty queue discards the link speed")
    func busyGuest() {
        var queue = MigrationQueue(limit: nil)
        let ids = [UUID(), UUID(), UUID()]
        for id in ids { queue.add(id) }
        #expect(queue.admit().count == 2)
        for second in 1...5 {
            let progress = MigrationProgress(
                phase: .transferring, pass: 3, transferredBytes: UInt64(second) << 30, remainingBytes: 1 << 29,
                dirtyBytesPerSecond: 1 << 30, elapsedMilliseconds: Double(second * 1_000))
            queue.observe(ids[0], progress, usedBytes: 1 << 30)
        }
        #expect(queue.admit().isEmpty)
        #expect(queue.linkBytesPerSecond == 1 << 30)
        for id in ids { queue.remove(id) }
        #expect(queue.linkBytesPerSecond == nil)
    }

    @Test("A queued migration times out only after an hour in which no other migration was transferring")
    func longQueue() {
        let order = MigrationOrder(vm: VMName(unchecked: "web"), destination: NodeName(unchecked: "n2"), kind: .live)
        var migration = SourceMigration(order: order, source: NodeName(unchecked: "n1"), epoch: 1)
        _ = migration.handle(.working, at: .seconds(3_000))
        _ = migration.handle(.tick, at: .seconds(6_000))
        #expect(migration.phase == .queued)
        _ = migration.handle(.tick, at: .seconds(7_000))
        #expect(migration.phase == .failed)
    }
}

import ClusterRules
import SeededRandom
import Testing

struct ReplicationSenderRuleTests {
    @Test("Failures back off, a request skips the delay, and a success restores the interval")
    func backoff() {
        var schedule = ReplicationSchedule(interval: .seconds(30))
        for seconds in [1, 2, 4, 8, 15, 15] {
            let now = schedule.dueAt
            schedule.start(at: now)
            schedule.end(.failed, at: now)
            #expect(schedule.dueAt == now + .seconds(seconds))
        }
        schedule.isRequested = true
        #expect(schedule.dueAt == .zero)
        schedule.isRequested = false
        schedule.start(at: .seconds(100))
        schedule.end(.completed, at: .seconds(110))
        #expect(schedule.dueAt == .seconds(130))
    }

    @Test("Endless bulk cycles stay within their slots and starve no other VM", arguments: UInt64(0)..<10)
    func fairness(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        var all = Dictionary(uniqueKeysWithValues: (0..<40).map { ($0, ReplicationSchedule(interval: .seconds(1 + random.below(30)))) })
        var lastStart: [Int: Int] = [:]
        for second in 0..<300 {
            let now = Duration.seconds(second)
            for id in ReplicationSchedule.due(among: all, at: now) {
                all[id]?.start(at: now)
                lastStart[id] = second
            }
            try #require(all.values.count(where: \.isRunning) <= ReplicationSchedule.totalSlots)
            for id in 0..<20 where all[id]?.isRunning == true && all[id]?.isBulk == false {
                if ReplicationSchedule.hasBulkSlot(among: all.values) { all[id]?.isBulk = true } else { all[id]?.end(.deferred, at: now) }
            }
            for id in 20..<40 where all[id]?.isRunning == true && random.chance(500) {
                all[id]?.end(random.chance(800) ? .completed : .failed, at: now)
            }
            try #require(all.values.count { $0.isRunning && $0.isBulk } <= ReplicationSchedule.bulkSlots)
            try #require((20..<40).allSatisfy { second - lastStart[$0, default: 0] < 60 })
        }
    }

    @Test("Every workload reaches a snapshot, and no direct pass follows a spooled one", arguments: UInt64(0)..<100)
    func passes(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        var (plan, passes) = (CapturePlan(), [CapturePlan.Pass]())
        var dirty = UInt64(1) << random.below(42)
        let largestPercent = 1 + random.below(200)
        while passes.last != .snapshot {
            passes.append(plan.next(dirtyBytes: dirty))
            dirty = dirty * UInt64(random.below(largestPercent)) / 100
            try #require(passes.count < 60)
        }
        #expect(!passes.drop { $0 == .send }.contains(.send))
    }

    @Test("Disk ranges behave like a set of bytes", arguments: UInt64(0)..<20)
    func ranges(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        var (ranges, model) = (DiskRanges(), Set<UInt64>())
        for _ in 0..<100 {
            let start = UInt64(random.below(300))
            let added = start..<start + UInt64(random.below(20))
            ranges.insert([added], of: "root")
            model.formUnion(added)
            if random.chance(600), let first = ranges.first(of: "root", limit: 8) {
                try #require(first.lowerBound == model.min() && first.count <= 8)
                ranges.remove(upTo: first.upperBound, of: "root")
                model.subtract(first)
            }
            try #require(Array(ranges["root"].joined()) == model.sorted())
            try #require(ranges.prefix(of: "root", limit: 30).joined().elementsEqual(model.sorted().prefix(30)))
            try #require(ranges.byteCount == UInt64(model.count))
        }
    }
}

import ClusterRules
import Foundation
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

    @Test("A burst bypasses a small spool, and a working set that does not shrink is spooled, even after an interruption")
    func smallSpool() {
        var plan = CapturePlan(localBytes: 16 << 20)
        let passes = [plan.next(dirtyBytes: 64 << 20), plan.next(dirtyBytes: 64 << 20)]
        #expect(passes == [.send, .spool(isPaced: true)])
        plan = CapturePlan(localBytes: 20 << 30, resumedBytes: 100 << 30)
        let resumed = plan.next(dirtyBytes: 100 << 30)
        #expect(resumed == .spool(isPaced: true))
        plan = CapturePlan(localBytes: 20 << 30, resumedBytes: 5 << 20)
        let backlog = [plan.next(dirtyBytes: 100 << 30), plan.next(dirtyBytes: 300 << 30)]
        #expect(backlog == [.send, .spool(isPaced: true)])
    }

    @Test("Spools leave half of the free system disk and the reserve of a volume", arguments: UInt64(0)..<50)
    func budget(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        let total = UInt64(1) << (24 + random.below(20))
        let free = total / 100 * UInt64(random.below(101))
        var (reserved, written): (UInt64, UInt64) = (0, 0)
        for _ in 0..<1_000 {
            let budget = SpoolBudget.localBytes(freeBytes: free - written, totalBytes: total, reservedBytes: reserved)
            reserved += min(budget, SpoolBudget.growth(ofCapacity: reserved))
            if random.chance(500) { written = reserved }
        }
        #expect(reserved <= free / 2)
        if free > total / 2 { #expect(reserved > 0) }
        let reserve: UInt64 = min(free, total / 20, 64 << 30)
        #expect(free - SpoolBudget.volumeBytes(freeBytes: free, totalBytes: total) >= reserve)
    }

    @Test("A guest is frozen once in each hour, and at most every ten minutes while cycles fail", arguments: [0, 99, 255] as [UInt8])
    func freezes(byte: UInt8) {
        func times(completes: Bool) -> [Int] {
            var schedule = FreezeSchedule(vm: UUID(uuid: (0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, byte)))
            return stride(from: 3_000, to: 86_400, by: 30).filter { seconds in
                let now = Date(timeIntervalSince1970: Double(seconds))
                guard schedule.isDue(at: now) else { return false }
                schedule.attempt(at: now)
                if completes { schedule.complete(capturedAt: now) }
                return true
            }
        }
        let hours = times(completes: true).map { $0 / 3_600 }
        #expect(hours == Array(0..<24))
        #expect(times(completes: false) == Array(stride(from: 3_000, to: 86_400, by: 600)))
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
            let probe = UInt64(random.below(320))
            try #require(ranges.contains(probe, of: "root") == model.contains(probe))
            try #require(ranges.byteCount == UInt64(model.count))
        }
    }
}

import ClusterModel
import MigrationRules
import SeededRandom
import Testing

@Suite("Migrations of large guests and on slow hosts")
struct LargeGuestTests {
    private static let steps: [[SourceFact]] = [
        [.admitted], [.admitted, .destinationReady], [.admitted, .destinationReady, .reachedPreSwitchover],
        [.admitted, .destinationReady, .reachedPreSwitchover, .deviceStateBegun],
    ]

    /// Returns the second in which the step after `facts` times out, counted from its start.
    private func timeout(after facts: [SourceFact], memoryBytes: UInt64 = 0, preparation: Int = 0, worksFor work: Int = 0) -> Int? {
        var migration = SourceMigration(order: order(), source: n1, epoch: 1, memoryBytes: memoryBytes)
        for fact in facts { _ = migration.handle(fact, at: .seconds(fact == .admitted ? 0 : preparation)) }
        return (1...5_000).first { second in
            if second <= work { _ = migration.handle(.working, at: .seconds(preparation + second)) }
            return !migration.handle(.tick, at: .seconds(preparation + second)).isEmpty
        }
    }

    @Test("Timeouts grow with memory, and restart while there is progress", arguments: zip(steps, [31, 11, 6, 5]))
    func timeouts(facts: [SourceFact], seconds: Int) {
        #expect(timeout(after: facts) == seconds)
        #expect(timeout(after: facts, memoryBytes: 4 << 40) == seconds + 240)
        #expect(timeout(after: facts, worksFor: 35) == seconds + 35)
        #expect(timeout(after: facts, worksFor: .max).map { $0 <= seconds * 10 } == true, "a busy loop must not last for ever")
    }

    @Test("A slow preparation extends the later timeouts") func slowHost() {
        #expect(timeout(after: Self.steps[2], preparation: 2) == 6)
        #expect(timeout(after: Self.steps[2], preparation: 23) == 46)
    }

    @Test("Frames are recorded before each pass ends, and only for a small part of a long migration", arguments: UInt64(0)..<20)
    func recording(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        let total = UInt64(64 + random.below(64)) << 30
        var migration = SourceMigration(order: order(), source: n1, epoch: 1, memoryBytes: total)
        for fact in Self.steps[1] { _ = migration.handle(fact, at: .zero) }
        #expect(!migration.isSwitchoverNear)
        var (sent, polls, recorded) = (UInt64(0), 0, 0)
        for (pass, size) in [total, total / 2, total / 8].enumerated() {
            var (remaining, lead) = (size, 0)
            // The first pass ends with zero pages, which take a tenth of the time.
            let zeros = pass == 0 ? UInt64(random.below(16)) << 30 : 0
            while remaining > 0 {
                polls += 1
                let statistics = TransferStatistics(
                    totalBytes: total, transferredBytes: sent, remainingBytes: remaining, pass: pass + 1, dirtyBytesPerSecond: 0,
                    throttlePercent: 0, sentBytes: sent)
                _ = migration.handle(.statistics(statistics), at: .milliseconds(50 * polls))
                lead = migration.isSwitchoverNear ? lead + 1 : 0
                recorded += min(lead, 1)
                let step = min(remaining, (UInt64(30 + random.below(30)) << 20) * (remaining < zeros ? 10 : 1))
                (sent, remaining) = (sent + step, remaining - step)
            }
            #expect(lead >= 3, "pass \(pass + 1)")
        }
        #expect(recorded < polls / 5)
    }

    @Test("A quick migration and a small guest are recorded from the start") func immediately() {
        for (kind, bytes) in [(MigrationKind.quick, UInt64(1) << 40), (.live, 1 << 30)] {
            var migration = SourceMigration(order: order(kind), source: n1, epoch: 1, memoryBytes: bytes)
            #expect(!migration.isSwitchoverNear)
            _ = migration.handle(.admitted, at: .zero)
            #expect(migration.isSwitchoverNear)
        }
    }

    @Test("A thin disk grows by write rate and predicted time, up to its full size") func thinDisk() {
        let (mebibyte, gibibyte): (UInt64, UInt64) = (1 << 20, 1 << 30)
        let disk = ThinDiskGrowth(allocatedBytes: 4 * gibibyte, diskBytes: 100 * gibibyte, hasSnapshots: false)
        func growth(_ mebibytes: [UInt64], minutes: Int) -> UInt64 {
            disk.bytesToAdd(writtenEnds: mebibytes.map { $0 * mebibyte }, every: .seconds(1), firstPass: .seconds(60 * minutes))
        }
        #expect(growth([994, 1_004, 1_014, 1_024], minutes: 10) == (1_024 + 18_000 - 4_096) * mebibyte)
        #expect(growth([994, 1_004, 1_014, 1_024], minutes: 600) == ThinRoom.most(for: 100 * gibibyte) - 4 * gibibyte)
        #expect(growth([1_024, 1_024, 1_024, 1_024], minutes: 600) == 0)
        #expect(growth([0, 1_024, 1_024, 1_024], minutes: 600) == 0, "the first write of a new QEMU is no growth")
        #expect(growth([3_500, 3_500, 3_500, 3_500], minutes: 1) == ThinRoom.next(after: 4 * gibibyte, for: 100 * gibibyte))
    }
}

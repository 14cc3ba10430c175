import Testing

@testable import SwitchoverFrames

@Suite("Which frames the guest has missed")
struct SelectionTests {
    @Test(
        "By count, with the last two frames that were taken, at any age",
        arguments: [
            // Long before the stop, and yet in the tap: QEMU was kept waiting.
            (UInt64(11), Int64(900_000), true), (12, 999_999, true),
            // Taken, even a moment before the stop: the guest has it.
            (8, 999_999, false), (5, 100, false),
            // The last one taken may be the one that QEMU took after the stop, the one before it that which was put aside at the stop.
            (10, 899_999, true), (10, 1_000_000, true), (9, 998_340, true), (9, 100, true),
        ])
    func byCount(ordinal: UInt64, microseconds: Int64, expected: Bool) {
        let selection = Selection(cut: 1_000_000, lastTaken: 10, oldestLeft: 999_999)
        #expect(selection.wants(ordinal: ordinal, microseconds: microseconds) == expected)
    }

    @Test("By time when there is no count", arguments: [(Int64(1_000_000), true), (980_000, true), (979_999, false)])
    func byTime(microseconds: Int64, expected: Bool) {
        #expect(Selection(cut: 1_000_000, lastTaken: nil).wants(ordinal: 1, microseconds: microseconds) == expected)
    }

    @Test("The tap's count finds the last frame taken, whatever was in the tap when counting began", arguments: [0, 1, 700])
    func tapQueue(insideAtFirst: UInt64) throws {
        var queue = TapQueue()
        let takenAtFirst: UInt64 = 5_000
        queue.observe(before: takenAtFirst, after: takenAtFirst, dropped: 3, at: 0)
        for round in UInt64(1)...4 {
            for _ in 0..<10 { queue.hand() }
            // While QEMU reads, the two readings differ and say nothing.
            queue.observe(before: takenAtFirst + 1, after: takenAtFirst + 2, dropped: 3, at: 0)
            let taken = takenAtFirst + insideAtFirst + round * 10
            queue.observe(before: taken, after: taken, dropped: 3, at: 0)
        }
        // Seven more, of which two were taken.
        for _ in 0..<7 { queue.hand() }
        #expect(queue.lastTaken(taken: takenAtFirst + insideAtFirst + 42, learnedBy: 0) == 42)
    }

    /// A queue whose offset was learned at time 0, with `tx_packets` at 100 and no frame captured.
    private func calibrated() -> TapQueue {
        var queue = TapQueue()
        for _ in 0..<4 { queue.observe(before: 100, after: 100, dropped: 0, at: 0) }
        return queue
    }

    @Test("Implausible counters give no count") func implausible() {
        #expect(calibrated().lastTaken(taken: 100, learnedBy: 0) == 0)
        #expect(calibrated().lastTaken(taken: 100, learnedBy: -1) == nil)
        // Counters that were reset, or are another interface's.
        #expect(calibrated().lastTaken(taken: 0, learnedBy: 0) == nil)
        #expect(calibrated().lastTaken(taken: .max, learnedBy: 0) == nil)
        #expect(TapQueue().lastTaken(taken: 0, learnedBy: 0) == nil)
    }

    @Test("The count is learned again after a capture overflow") func relearned() {
        var queue = calibrated()
        // The guest reads 50 frames, of which the capture misses 20.
        for _ in 0..<30 { queue.hand() }
        queue.missed()
        queue.observe(before: 150, after: 150, dropped: 0, at: 10)
        #expect(queue.lastTaken(taken: 150, learnedBy: 99) == nil)
        for _ in 0..<2 { queue.observe(before: 150, after: 150, dropped: 0, at: 20) }
        for _ in 0..<5 { queue.hand() }
        #expect(queue.lastTaken(taken: 152, learnedBy: 99) == 32)
    }

    @Test("Tap overflows during the pause do not change the count") func overflowWhileStopped() {
        var queue = calibrated()
        for _ in 0..<10 { queue.hand() }
        queue.observe(before: 104, after: 104, dropped: 0, at: 10)
        for round in UInt64(1)...3 {
            for _ in 0..<100 { queue.hand() }
            for _ in 0..<4 { queue.observe(before: 104, after: 104, dropped: round * 100, at: 20) }
        }
        #expect(queue.lastTaken(taken: 104, learnedBy: 15) == 4)
    }

    @Test("Without a count, frames that are known to wait in the tap are selected at any age") func busyTap() {
        var queue = TapQueue()
        // The reader is never idle.
        for _ in 0..<10 { queue.hand() }
        queue.observe(before: 8, after: 9, dropped: 0, at: 0)
        for _ in 0..<90 { queue.hand() }
        #expect(queue.lastTaken(taken: 20, learnedBy: 99) == nil)
        #expect(queue.lastTakenAtMost(taken: 20) == 22)
        let selection = Selection(cut: 1_000_000, lastTaken: nil, oldestLeft: 500_000)
        #expect(selection.wants(ordinal: 21, microseconds: 499_000) && !selection.wants(ordinal: 1, microseconds: 400_000))
    }

    @Test("The store keeps the newest, in order, and knows what it let go") func store() {
        var store = FrameStore(frameLimit: 10, byteLimit: 1_000_000)
        for ordinal in UInt64(1)...35 { store.append([1, 2, 3], microseconds: Int64(ordinal), ordinal: ordinal) }
        let all = store.frames(after: 0, where: Selection(cut: 1, lastTaken: nil))
        #expect(all.kept.map(\.sequence) == Array(26...35))
        #expect(all.missed == 25)
        let late = store.frames(after: 0, where: Selection(cut: 100_000, lastTaken: 22))
        #expect(late.kept.count == 10)
        #expect(late.missed == 5)
        #expect(store.frames(after: 30, where: Selection(cut: 1, lastTaken: nil)).kept.map(\.sequence) == Array(31...35))
        #expect(store.frames(after: 35, where: Selection(cut: 1, lastTaken: nil)) == ([], 0))
    }

    @Test("The store keeps within its bytes") func storeBytes() {
        var store = FrameStore(frameLimit: 1_000, byteLimit: 1_000)
        for ordinal in UInt64(1)...50 { store.append([UInt8](repeating: 0, count: 300), microseconds: 1, ordinal: ordinal) }
        #expect(store.count == 3)
        store.append([UInt8](repeating: 0, count: 5_000), microseconds: 1, ordinal: 51)
        #expect(store.count == 0)
    }

    @Test("Each arrival answers for one frame of the source") func groups() {
        var groups = GroupFrames(limit: 3)
        let request = plainHeader + frame(to: broadcast, number: 1)
        groups.saw(request)
        groups.saw(request)
        let answers = (0..<3).map { _ in groups.take(request) }
        #expect(answers == [true, true, false])
        for number in UInt32(10)...20 { groups.saw(plainHeader + frame(to: broadcast, number: number)) }
        let isFirstKnown = groups.take(plainHeader + frame(to: broadcast, number: 10))
        let isLastKnown = groups.take(plainHeader + frame(to: broadcast, number: 20))
        #expect(!isFirstKnown, "forgotten: memory is bounded")
        #expect(isLastKnown)
    }
}

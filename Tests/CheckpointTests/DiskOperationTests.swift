import Checkpoints
import SeededRandom
import Testing

@Suite struct DiskOperationTests {
    private static let diskSize = 24
    private typealias Disks = [String: [UInt8]]
    private static let empty: Disks = ["a": [UInt8](repeating: 255, count: diskSize), "b": [UInt8](repeating: 255, count: diskSize)]

    private func operations(_ random: inout SeededGenerator) -> [DiskOperation] {
        (0...random.below(30)).map { _ -> DiskOperation in
            let start = random.below(Self.diskSize)
            let count = 1 + random.below(min(Self.diskSize - start, 5))
            let (disk, range) = (random.chance(700) ? "a" : "b", UInt64(start)..<UInt64(start + count))
            if random.chance(200) { return .flush }
            if random.chance(150) { return DiskOperation(.zero(keepsSpace: random.chance(500)), disk: disk, range: range) }
            return DiskOperation(.write(SharedBytes((0..<count).map { _ in UInt8(random.below(4)) })), disk: disk, range: range)
        }
    }

    /// The model of the disks, byte by byte.
    private func applying(_ operations: ArraySlice<DiskOperation>, to disks: Disks) -> Disks {
        var disks = disks
        for operation in operations {
            var bytes = [UInt8](repeating: 0, count: operation.range.count)
            if case .write(let data) = operation.action { bytes = data.array }
            for (offset, byte) in zip(operation.range, bytes) { disks[operation.disk]?[Int(offset)] = byte }
        }
        return disks
    }

    @Test("A read includes the held operations", arguments: UInt64(0)..<50)
    func overlay(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        let held = operations(&random)
        let start = random.below(Self.diskSize)
        let range = start..<start + 1 + random.below(Self.diskSize - start)
        let bytes = SharedBytes([UInt8](repeating: 255, count: range.count))
        for operation in held where operation.disk == "a" { operation.apply(to: bytes, at: UInt64(start)) }
        let expected = try #require(applying(held[...], to: Self.empty)["a"])
        #expect(bytes.array == Array(expected[range]))
    }

    /// After each step of a replay, the disks must be in a state that the guest's own order produces.
    private func isConsistent(_ all: [DiskOperation], sourceWrote written: Int, replayFrom start: Int) -> Bool {
        let crashed = applying(all[..<written], to: Self.empty)
        return (start...all.count).allSatisfy { end in
            applying(all[start..<end], to: crashed) == applying(all[..<max(end, written)], to: Self.empty)
        }
    }

    @Test("A replay from the source's run never replaces newer data, but a replay from the start does")
    func replay() {
        var inconsistentReplays = 0
        for seed in UInt64(0)..<40 {
            var random = SeededGenerator(seed: seed)
            let all = operations(&random)
            let runs = DiskOperation.runs(of: all)
            #expect(Array(runs.joined()) == Array(all.indices), "seed \(seed)")
            for run in runs {
                let written = run.lowerBound + random.below(run.count + 1)
                #expect(isConsistent(all, sourceWrote: written, replayFrom: run.lowerBound), "seed \(seed)")
            }
            if !isConsistent(all, sourceWrote: all.count, replayFrom: 0) { inconsistentReplays += 1 }
        }
        #expect(inconsistentReplays > 0)
    }

    @Test("Adjacent writes share one run, also in the largest checkpoint")
    func largeRun() {
        let count = Checkpoint.byteLimit / 4_096
        let all = (0..<UInt64(count)).map { DiskOperation(.discard, disk: "a", range: $0 * 512..<($0 + 1) * 512) }
        #expect(DiskOperation.runs(of: all) == [0..<count])
    }

    @Test("Operations pass through the link unchanged", arguments: UInt64(0)..<20)
    func roundTrip(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        let (sender, receiver) = try socketPair()
        for sent in operations(&random) + [DiskOperation(.discard, disk: "ä", range: 1 << 45..<1 << 46)] {
            try LinkMessage.operation(sent).write(to: sender)
            guard case .operation(let received) = try LinkMessage.read(from: receiver) else { throw CheckpointError.invalidData("kind") }
            #expect(received.disk == sent.disk && received.range == sent.range)
            switch (sent.action, received.action) {
            case (.write(let first), .write(let second)): #expect(first.array == second.array)
            case (.zero(let first), .zero(let second)): #expect(first == second)
            case (.discard, .discard), (.flush, .flush): break
            default: Issue.record("\(sent.action) became \(received.action)")
            }
        }
    }

    @Test("A damaged link message is rejected, or is a valid operation", arguments: UInt64(0)..<100)
    func damagedMessage(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        let (sender, receiver) = try socketPair()
        try LinkMessage.operation(DiskOperation(.write(SharedBytes([1, 2, 3])), disk: "a", range: 4..<7)).write(to: sender)
        var bytes = try receiver.read(count: 28)
        bytes[random.below(24)] = UInt8(random.below(256))
        try sender.write(bytes)
        sender.shutDown()
        guard case .operation(let operation)? = try? LinkMessage.read(from: receiver), case .write(let data) = operation.action else {
            return
        }
        #expect(data.count == operation.range.count)
    }
}

import Checkpoints
import Foundation
import SeededRandom
import Testing

@Suite struct StreamParserTests {
    /// A stream without the device state of its initial copy, and what a standby must get from it.
    private struct Sample {
        var initialCopy = QEMUStream.header + QEMUStream.commands
        var initialMemory = QEMUStream.header
        var checkpoints: [(memory: [UInt8], deviceState: [UInt8])] = []

        init(maximumPages: Int, _ random: inout SeededGenerator) {
            var sections = QEMUStream.setup
            for _ in 0..<random.below(3) { sections += QEMUStream.section(isLast: false, pages: random.below(maximumPages), &random) }
            sections += QEMUStream.section(pages: random.below(maximumPages), &random)
            initialCopy += sections
            initialMemory += sections
            for _ in 0...random.below(3) {
                let state = [UInt8](repeating: UInt8(random.below(5)), count: 1 + random.below(maximumPages * 1_000))
                checkpoints.append((QEMUStream.section(pages: random.below(maximumPages), &random), state))
            }
        }

        var laterStream: [UInt8] {
            checkpoints.flatMap { QEMUStream.request + QEMUStream.checkpoint(memory: $0.memory, deviceState: $0.deviceState) }
        }
    }

    private struct Output {
        var memory: [UInt8] = []
        var deviceState: [UInt8] = []
        var markers: [MigrationStreamParser.Token] = []
    }

    /// Offers the stream in pieces of random sizes, until its end or the end of the initial copy.
    private func parse(_ stream: [UInt8], with parser: inout MigrationStreamParser, _ random: inout SeededGenerator) throws -> Output {
        var output = Output()
        var (start, end) = (0, 0)
        while output.markers.last != .endOfCopy {
            guard let (token, count) = try stream[start..<end].withUnsafeBytes({ try parser.take($0) }) else {
                try #require(end - start < MigrationStreamParser.largestRecord)
                if end == stream.count { break }
                end = min(end + 1 + random.below(random.chance(800) ? 12 : 9_000), stream.count)
                continue
            }
            try #require(start + count <= end)
            switch token {
            case .memory: output.memory += stream[start..<start + count]
            case .deviceState: output.deviceState += stream[start..<start + count]
            case .endOfCopy, .request, .endOfCheckpoint: output.markers.append(token)
            case .ignored: break
            }
            start += count
        }
        return output
    }

    @Test("The result does not depend on how the stream is split", arguments: UInt64(0)..<40)
    func anySplit(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        let sample = Sample(maximumPages: 8, &random)
        var parser = MigrationStreamParser()
        let copy = try parse(sample.initialCopy + QEMUStream.discardedState, with: &parser, &random)
        #expect(copy.memory == sample.initialMemory && copy.markers == [.endOfCopy])
        let later = try parse(sample.laterStream, with: &parser, &random)
        #expect(later.memory == sample.checkpoints.flatMap { $0.memory })
        #expect(later.deviceState == sample.checkpoints.flatMap { $0.deviceState })
        #expect(later.markers == sample.checkpoints.flatMap { _ -> [MigrationStreamParser.Token] in [.request, .endOfCheckpoint] })
    }

    @Test("A truncated checkpoint is never complete", arguments: UInt64(0)..<40)
    func truncation(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        let sample = Sample(maximumPages: 4, &random)
        var parser = MigrationStreamParser()
        _ = try parse(sample.initialCopy + QEMUStream.discardedState, with: &parser, &random)
        let stream = sample.laterStream
        let missing = 1 + random.below(seed % 2 == 0 ? 16 : stream.count)
        let markers = try parse(Array(stream.dropLast(missing)), with: &parser, &random).markers
        #expect(markers.count { $0 == .endOfCheckpoint } < sample.checkpoints.count)
    }

    @Test("A damaged stream causes an error or bounded tokens, and never a crash", arguments: UInt64(0)..<200)
    func damage(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        let sample = Sample(maximumPages: 2, &random)
        var streams = [sample.initialCopy + QEMUStream.discardedState, sample.laterStream]
        for _ in 0...random.below(4) {
            let part = random.below(2)
            streams[part][random.below(min(streams[part].count, 150))] = UInt8(random.below(256))
        }
        var parser = MigrationStreamParser()
        do { for stream in streams { _ = try parse(stream, with: &parser, &random) } } catch CheckpointError.invalidData(let reason) {
            #expect(!reason.isEmpty)
        }
    }

    @Test("Unsupported capabilities and devices are rejected")
    func unsupported() {
        let start = QEMUStream.header + QEMUStream.setup
        let padding = [UInt8](repeating: 0, count: 20)
        let compressedPage: [UInt8] = [2, 0, 0, 0, 2] + bigEndian(UInt64(0x40))
        let bitmaps: [UInt8] = [1, 0, 0, 0, 3, 12] + Array("dirty-bitmap".utf8)
        let cases: [[UInt8]] = [
            padding, QEMUStream.header + [5], QEMUStream.header + bitmaps, start + bitmaps, start + compressedPage,
            start + QEMUStream.discardedState,
        ]
        for stream in cases {
            var (parser, random) = (MigrationStreamParser(), SeededGenerator(seed: 1))
            #expect(throws: CheckpointError.self) { try parse(stream + padding, with: &parser, &random) }
        }
    }

    @Test("Records that cross the buffers of a connection stay intact", arguments: UInt64(0)..<3)
    func largeStream(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        var sample = Sample(maximumPages: 400, &random)
        sample.checkpoints.append((QEMUStream.section(pages: 1_000, &random), [1]))
        let (qemu, relay) = try socketPair()
        relay.setTimeout(.seconds(60))
        var connection = COLOConnection(socket: relay)
        // A failed write shows as an error of the reader.
        func send(_ bytes: [UInt8]) { Thread.detachNewThread { try? qemu.write(bytes) } }

        send(sample.initialCopy + QEMUStream.discardedState)
        var memory: [UInt8] = []
        while let part = try connection.readInitialMemory() { memory += part.array }
        try #require(memory.count == sample.initialMemory.count)
        #expect(Data(memory) == Data(sample.initialMemory))
        try connection.finishInitialCopy { true }

        send(sample.laterStream)
        for expected in sample.checkpoints {
            try connection.awaitRequest()
            let checkpoint = try connection.capture(number: 1)
            let isEqual =
                checkpoint.memory.flatMap(\.array) == expected.memory && checkpoint.deviceState.flatMap(\.array) == expected.deviceState
            #expect(isEqual)
        }
    }
}

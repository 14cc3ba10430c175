import ClusterRules
import Foundation
import SeededRandom
import Synchronization
import Testing
import VMRuntime

@testable import VMReplication

@Suite("The replication spool and its messages")
struct BlockSpoolTests {
    private final class Space: Sendable {
        private let count = Mutex(0)
        var mebibytes: Int { count.withLock { $0 } }

        func allocate() async throws -> SpoolSpace.Segment {
            count.withLock { $0 += 1 }
            return SpoolSpace.Segment(try await SpareRoom(in: NSTemporaryDirectory(), byteCount: 1 << 20, for: .replication))
        }
    }

    private func blocks(_ values: [UInt8]) -> [UInt8] { values.reduce(into: []) { $0 += [UInt8](repeating: $1, count: 65_536) } }

    @Test("A working set on 64 TiB disks takes its own size, however often it is rewritten", arguments: UInt64(0)..<3)
    func rewrites(seed: UInt64) async throws {
        var random = SeededGenerator(seed: seed)
        let space = Space()
        let spool = BlockSpool { _ in try await space.allocate() }
        var model: [Int: [UInt8]] = [:]
        func offset(_ place: Int) -> UInt64 { UInt64(place / 2 * 9) << 40 }
        for _ in 0..<60 {
            let (place, values) = (random.below(16), (0..<3).map { _ in UInt8(random.below(4)) })
            model[place] = values
            try await spool.write(blocks(values), to: "disk\(place % 2)", at: offset(place))
        }
        for (place, values) in model {
            let isEqual = try await Data(spool.read("disk\(place % 2)", at: offset(place), count: 3 << 16)) == Data(blocks(values))
            #expect(isEqual, "at \(place)")
        }
        #expect((2...3).contains(space.mebibytes))
    }

    @Test("A copy-before-write target stores only needed data, including a short last block")
    func target() async throws {
        let space = Space()
        let disk = SpooledDisk(spool: BlockSpool { _ in try await space.allocate() }, name: "root", byteCount: 132_096)
        var needed = DiskRanges()
        needed.insert([65_536..<disk.byteCount], of: "root")
        await disk.spool.restrict(to: needed)
        try await disk.write(blocks([1]), at: 0)
        try await disk.zero(at: 65_536, count: 65_536)
        #expect(space.mebibytes == 0)
        try await disk.write([UInt8](repeating: 7, count: 1_024), at: 131_072)
        #expect(try await disk.read(at: 131_071, count: 2) == [0, 7])
        await #expect(throws: (any Error).self) { try await disk.read(at: 0, count: 512) }
    }

    @Test("An older receiver reports no level, so it gets no checkpoints")
    func olderReceiver() throws {
        let reply = try JSONDecoder().decode(ReplicaReply.self, from: Data(#"{"ready":{}}"#.utf8))
        let isBare = if case .ready(nil, nil, nil) = reply { true } else { false }
        #expect(isBare)
    }
}

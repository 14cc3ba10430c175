import DiskImages
import Foundation
import RecoveryPoints
import SeededRandom
import Testing

@Suite struct KeptPointsTests {
    @Test("Every point can be read and restored after a guest has overwritten the disks", arguments: UInt64(0)..<6, [false, true])
    func switching(seed: UInt64, isThin: Bool) async throws {
        var random = SeededGenerator(seed: seed)
        var replica = try await Replica()
        var points: [(id: UUID, content: [String: Data])] = []
        for byte: UInt8 in [1, 2, 0, 3] {
            let start = Int.random(in: 0..<40, using: &random)
            let id = try await replica.cycle(byte, blocks: start..<start + 30)
            points.append((id, replica.diskContent))
            replica.now += 3_600
        }
        try await replica.store.prepareFailover(copying: isThin ? ["data"] : ["data", "root"])
        #expect(Array(replica.store.backingDisks.keys) == (isThin ? ["root"] : []))
        let live = replica.disks
        let root = try #require(live["root"])
        let snapshot = VolatileDisk(byteCount: root.content.count, power: replica.power)
        try await snapshot.write(root.content, at: 0)
        replica.disks = isThin ? ["root": snapshot] : [:]
        for (round, point) in points.shuffled(using: &random).enumerated() {
            replica.journal.loseCache(using: &random)
            try await replica.reopen()
            if isThin { try await root.write(snapshot.content, at: 0) }
            try await replica.store.restore(point.id, to: live, areUnchanged: round == 0)
            #expect(live.mapValues { Data($0.content) } == point.content && root.isFlushed)
            for disk in live.values { try await disk.write(filled(disk.content.count, 9), at: 0) }
            for other in points { #expect(try await replica.content(of: other.id) == other.content) }
        }
    }

    @Test("Replication continues if a failover stops after its copy")
    func abandoned() async throws {
        let replica = try await Replica()
        let first = try await replica.cycle(1, blocks: 0..<40)
        let content = replica.diskContent
        try await replica.cycle(2)
        try await replica.store.prepareFailover(copying: ["data", "root"])
        let last = try await replica.cycle(3, blocks: 30..<50)
        #expect(try await replica.content(of: first) == content)
        #expect(try await replica.content(of: last) == replica.diskContent)
    }
}

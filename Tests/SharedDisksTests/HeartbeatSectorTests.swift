import ClusterModel
import Foundation
import SCSI
import SharedDisks
import Testing

@Suite("Storage heartbeats on a volume")
struct HeartbeatSectorTests {
    @Test("Heartbeats and reset requests read back, and leave the volume intact", arguments: [512, 4_096])
    func roundTrip(blockByteCount: Int) async throws {
        let target = MemoryTarget([1: MemoryTarget.disk(blockByteCount: blockByteCount)])
        let disk = try await SharedDisk.attach(try #require(LogicalUnitNumber(1)), of: target)
        let volume = try await ClusterSharedVolume.initialize(disk, label: "csv1", cluster: "office", force: false)
        // Data compares with memcmp. An array of this size takes a minute in a debug build.
        let before = Data(target.bytes())
        let sectors = HeartbeatSectors(on: disk, cluster: UUID(), timeout: .seconds(5))
        let nodes = [1, 2, 896].compactMap { NodeID(rawValue: $0) }
        #expect(try await sectors.heartbeats(of: nodes).isEmpty)
        var written: [NodeID: StorageHeartbeat] = [:]
        for (node, condition) in zip(nodes, StorageHeartbeat.Condition.allCases) {
            let heartbeat = StorageHeartbeat(
                incarnation: .max, counter: UInt64(node.rawValue), condition: condition, timeout: .milliseconds(2_199 + Int(node.rawValue)))
            try await sectors.write(heartbeat, of: node)
            #expect(try await sectors.resetRequest(of: node) == nil)
            try await sectors.requestReset(of: node, loss: 7)
            written[node] = heartbeat
        }
        #expect(try await sectors.heartbeats(of: nodes) == written)
        for node in nodes { #expect(try await sectors.resetRequest(of: node) == 7) }
        #expect(try await sectors.belong(toVolume: volume.id))
        #expect(try await !sectors.belong(toVolume: UUID()))
        let after = Data(target.bytes())
        let isRestUntouched = after[..<(10 << 20)] == before[..<(10 << 20)] && after[(17 << 20)...] == before[(17 << 20)...]
        #expect(isRestUntouched)

        // Node 897 has the slot of node 1.
        #expect(try await sectors.heartbeats(of: [try #require(NodeID(rawValue: 897))]).isEmpty)
        #expect(try await HeartbeatSectors(on: disk, cluster: UUID(), timeout: .seconds(5)).heartbeats(of: nodes).isEmpty)
        target.edit { $0.bytes[(10 << 20) + 40] ^= 1 }
        #expect(try await sectors.heartbeats(of: nodes).count == 2)
    }

    @Test("A notice of dropped standbys reaches only its node and cluster, and has a limit", arguments: [512, 4_096])
    func dropNotices(blockByteCount: Int) async throws {
        let target = MemoryTarget([1: MemoryTarget.disk(blockByteCount: blockByteCount)])
        let disk = try await SharedDisk.attach(try #require(LogicalUnitNumber(1)), of: target)
        let volume = try await ClusterSharedVolume.initialize(disk, label: "csv1", cluster: "office", force: false)
        let sectors = HeartbeatSectors(on: disk, cluster: UUID(), timeout: .seconds(5))
        // These nodes share a sector.
        let (node, neighbor) = (try #require(NodeID(rawValue: 1)), try #require(NodeID(rawValue: 65)))
        #expect(try await sectors.announcedDrops(to: node) == [])
        try await sectors.announceDrops([7, .max], to: node)
        #expect(try await sectors.announcedDrops(to: node) == [7, .max])
        #expect(try await sectors.announcedDrops(to: neighbor) == [])
        #expect(try await HeartbeatSectors(on: disk, cluster: UUID(), timeout: .seconds(5)).announcedDrops(to: node) == [])
        try await sectors.announceDrops(Array(1...100), to: neighbor)
        #expect(try await sectors.announcedDrops(to: neighbor) == Array(1...UInt64(HeartbeatSectors.dropNoticeCapacity)))
        #expect(try await sectors.belong(toVolume: volume.id))
    }
}

import DiskImages
import Foundation
import RecoveryPoints
import Testing

@Suite struct RecoveryPointStoreTests {
    @Test func firstCopyResumesWithoutJournalSpace() async throws {
        let size = RecoveryPointStore.blockByteCount
        var replica = try await Replica(blockSize: size, blockCount: 20, slotLimit: 16)
        try await replica.store.beginCycle(now: replica.now)
        try await replica.store.write(filled(19 * size, 7), to: "root", at: 0)
        try await replica.reopen()
        #expect(replica.store.points.isEmpty)
        try await replica.store.beginCycle(now: replica.now)
        let hashes = try await replica.store.hashes(of: "root", in: 0..<UInt64(20 * size))
        #expect(hashes == BlockHashes.of(filled(19 * size, 7)) + [BlockHashes.zero])
        let disk = try #require(replica.disks["root"])
        #expect(try await BlockHashes.of(disk.read(at: 0, count: 20 * size)) == hashes)
        try await replica.commit()
        #expect(try await RecoveryPointStore.summary(of: replica.journal).points.map(\.metadata) == [Data([1, 2])])
        try await RecoveryPointStore.format(replica.journal)
        #expect(try await RecoveryPointStore.summary(of: replica.journal).points.isEmpty)
    }

    @Test func smallCommitNeedsFourFlushes() async throws {
        let replica = try await Replica(blockSize: RecoveryPointStore.blockByteCount, blockCount: 4)
        func flushCount() -> Int { replica.disks.values.reduce(replica.journal.flushCount) { $0 + $1.flushCount } }
        try await replica.cycle(1)
        let before = flushCount()
        try await replica.cycle(2)
        try await replica.store.revert()
        #expect(flushCount() - before == 4)
    }

    @Test(arguments: [true, false]) func interruptedCycle(resuming: Bool) async throws {
        var replica = try await Replica()
        try await replica.cycle(1)
        try await replica.store.beginCycle(now: replica.now)
        try await replica.store.write(filled(Replica.block, 2), to: "root", at: 0)
        try await replica.store.suspendCycle()
        try await replica.reopen()
        try await replica.store.beginCycle(resuming: resuming, now: replica.now)
        try await replica.commit()
        #expect(replica.diskContent["root"]?.first == (resuming ? 2 : 1))
    }

    @Test func journalSpaceIsReused() async throws {
        var replica = try await Replica(blockSize: 2_048, blockCount: 8, slotLimit: 48)
        for number in 0..<3_000 {
            try await replica.cycle(UInt8(number % 251), blocks: number % 8..<number % 8 + 1, keep: .seconds(3 * 3_600))
            replica.now += 30
        }
        #expect(replica.store.points.map { replica.now.timeIntervalSince($0.receivedAt) } == [10_800, 7_200, 3_600, 30])
    }

    @Test func applicationConsistentPointsAreRetained() async throws {
        var replica = try await Replica()
        var ids: [UUID] = []
        for isConsistent in [false, false, true, true, true, false] {
            try await replica.store.beginCycle(now: replica.now)
            let point = try await replica.store.commit(
                id: UUID(), capturedAt: replica.now, metadata: Data(), now: replica.now, keep: .seconds(86_400),
                isApplicationConsistent: isConsistent)
            ids.append(point.id)
        }
        #expect(replica.store.points.map(\.id) == [ids[0], ids[2], ids[4], ids[5]])
        replica.now += 3_600
        let newest = try await replica.cycle(1)
        #expect(replica.store.points.map(\.id) == [ids[0], ids[2], newest])
    }

    @Test(arguments: [true, false], ["restart", "release", "commit"]) func resumeTokenEndsWithItsWrites(
        isFirstCopy: Bool, event: String
    ) async throws {
        var replica = try await Replica()
        if !isFirstCopy { try await replica.cycle(1) }
        try await replica.store.beginCycle(now: replica.now)
        try await replica.store.write(filled(Replica.block, 2), to: "root", at: 0)
        try await replica.store.saveCycle(resumeToken: Data([7]))
        #expect(replica.disks["root"]?.isFlushed == true)
        try await replica.reopen()
        try await replica.store.beginCycle(resuming: true, now: replica.now)
        #expect(replica.store.resumeToken == Data([7]))
        switch event {
        case "restart": try await replica.store.beginCycle(now: replica.now)
        case "release": try await replica.store.releaseDisk("data")
        default: try await replica.commit()
        }
        #expect(replica.store.resumeToken == nil)
    }

    @Test func senderCannotRemoveOrReplaceHourlyPoint() async throws {
        var replica = try await Replica()
        let first = try await replica.cycle(1)
        let content = replica.diskContent
        for number in 0..<100 {
            replica.now += 600
            try await replica.cycle(UInt8(number), keep: .zero)
        }
        try await replica.store.beginCycle(now: replica.now)
        await #expect(throws: RecoveryPointError.invalidRequest("recovery point \(first) already exists")) {
            try await replica.commit(id: first)
        }
        #expect(replica.store.points.count == 2)
        #expect(try await replica.content(of: first) == content)
    }

    @Test(arguments: [("swap", 0, 256), ("root", 64, 256), ("root", 0, 64), ("data", 768, 256), ("root", UInt64.max - 255, 256)])
    func invalidWriteEndsCycle(disk: String, offset: UInt64, count: Int) async throws {
        let replica = try await Replica()
        try await replica.store.beginCycle(now: replica.now)
        await #expect(throws: RecoveryPointError.self) { try await replica.store.write(filled(count), to: disk, at: offset) }
        await #expect(throws: RecoveryPointError.invalidRequest("no cycle is in progress")) { try await replica.commit() }
    }

    @Test(arguments: [true, false]) func fullJournalRecovers(byReverting: Bool) async throws {
        var replica = try await Replica(slotLimit: 120)
        let first = try await replica.cycle(1, blocks: 0..<70)
        try await replica.cycle(2, blocks: 0..<40)
        await #expect(throws: RecoveryPointError.self) { try await replica.cycle(3, blocks: 0..<70) }
        if byReverting {
            try await replica.store.revert(to: first)
        } else {
            replica.now += 86_400
            try await replica.cycle(3, blocks: 0..<70)
        }
        #expect(replica.disks["root"]?.content == filled(70 * Replica.block, byReverting ? 1 : 3))
    }

    @Test func pointIsReadableDuringCycles() async throws {
        let replica = try await Replica()
        let point = try await replica.cycle(255, blocks: 0..<70, keep: .zero)
        try await replica.store.withPoint(point) { disks in
            let disk = try #require(disks["root"])
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask {
                    repeat {
                        try #require(try await Data(disk.read(at: 3, count: 17_000)) == Data(filled(17_000, 255)))
                    } while !Task.isCancelled
                }
                for number in 0..<70 { try await replica.cycle(UInt8(number), blocks: number..<number + 1, keep: .zero) }
                group.cancelAll()
                try await group.waitForAll()
            }
            await #expect(throws: RecoveryPointError.pointInUse(point)) { try await replica.store.delete(point) }
        }
        let newest = try await replica.cycle(1, keep: .zero)
        #expect(replica.store.points.map(\.id) == [newest])
    }

    @Test(arguments: [0, 1]) func oneHeaderIsSufficient(slot: Int) async throws {
        var replica = try await Replica()
        let point = try await replica.cycle(1)
        replica.journal.corrupt(at: slot * Replica.block + 100)
        try await replica.reopen()
        #expect(replica.store.basePoint?.id == point)
        replica.journal.corrupt(at: (1 - slot) * Replica.block + 100)
        await #expect(throws: RecoveryPointError.damaged("both headers are invalid")) { try await replica.reopen() }
    }

    @Test func damagedBlockNeverReachesDisk() async throws {
        let replica = try await Replica()
        func corrupt(_ byte: UInt8) throws {
            replica.journal.corrupt(at: try #require(replica.journal.content.firstRange(of: filled(Replica.block, byte))).lowerBound + 99)
        }
        let first = try await replica.cycle(1)
        let second = try await replica.cycle(2)
        let content = replica.diskContent
        try corrupt(1)
        await #expect(throws: RecoveryPointError.self) { try await replica.store.revert(to: first) }
        try await replica.store.beginCycle(now: replica.now)
        try await replica.store.write(filled(20 * Replica.block, 3), to: "root", at: 0)
        try corrupt(3)
        await #expect(throws: RecoveryPointError.self) { try await replica.commit() }
        #expect(replica.store.basePoint?.id == second)
        try await replica.store.beginCycle(resuming: true, now: replica.now)
        try await replica.commit()
        #expect(replica.diskContent == content)
    }
}

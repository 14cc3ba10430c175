import DataPath
import Foundation
import NBD
import SCSI
import SeededRandom
import Testing

@testable import DataPathServer

/// Goal: reused memory is bounded, and never shows a VM the data of another VM.
struct BufferPoolTests {
    @Test("A buffer has one user at a time, and contains only zeros and data of its owner", arguments: UInt64(0)..<3, [512, 48 << 10])
    func isolation(seed: UInt64, block: Int) throws {
        var random = SeededGenerator(seed: seed)
        let pool = BufferPool(idleByteLimit: 128 * block)
        let owners = (0..<3).map { _ in pool.makeOwner() }
        var held: [(memory: DiskMemory, mark: UInt8)] = []
        var reuseCount = 0
        for _ in 0..<100 {
            let (index, count) = (random.below(owners.count), block * random.below(33))
            let (memory, mark) = (DiskMemory(byteCount: count, for: owners[index]), UInt8(index + 1))
            try #require(memory.bytes.count == count && Int(bitPattern: memory.bytes.baseAddress) % 4_096 == 0)
            // Each owner writes whole blocks, so one byte represents a block.
            let marks = Set(stride(from: 0, to: count, by: block).map { memory.bytes[$0] })
            try #require(marks.isSubset(of: [0, mark]), "seed \(seed)")
            try #require(!held.contains { $0.memory.bytes.baseAddress == memory.bytes.baseAddress })
            if marks.contains(mark) { reuseCount += 1 }
            memset(try #require(memory.bytes.baseAddress), Int32(mark), count)
            held.append((memory, mark))
            if random.below(5) == 0 { held.removeFirst(random.below(held.count + 1)) }
            try #require(pool.idleByteCount <= 128 * block)
        }
        #expect(reuseCount > 0)
    }

    @Test("Large buffers do not displace small ones, and unused buffers are freed")
    func limits() {
        let pool = BufferPool(idleByteLimit: 1 << 20)
        let (owner, start) = (pool.makeOwner(), ContinuousClock.now)
        for count in [4_096, 8_192, 1 << 20] { _ = DiskMemory(byteCount: count, for: owner) }
        pool.trim(at: start)
        #expect(pool.idleByteCount == 4_096 + 8_192)
        _ = DiskMemory(byteCount: 4_096, for: owner)
        pool.trim(at: start + BufferPool.trimInterval)
        #expect(pool.idleByteCount == 4_096)
        pool.trim(at: start + BufferPool.trimInterval * 2)
        #expect(pool.idleByteCount == 0)
    }

    @Test("A read that the target does not fill returns no data of another VM", arguments: [0, 512])
    func incompleteRead(reportedResidual: Int) throws {
        let stand = try ServerStand()
        let clients = try (0..<2).map { index in
            let vm = UUID()
            try stand.folder.export(["root": try #require(DataPathExport([ServerStand.extent(at: UInt64(index))]))], of: vm)
            return try stand.open(vm)
        }
        clients[0].write(7, at: 0)
        try stand.pass(.milliseconds(50))
        try #require(clients[0].done() == [7] && stand.link.buffers.idleByteCount > 0)
        stand.target.fate = { $0.code == 0x88 ? .init(lands: nil, missingByteCount: reportedResidual) : .init() }
        clients[1].request(.read, cookie: 8, length: 512)
        try stand.pass(.milliseconds(50))
        let zeros = [UInt8](repeating: 0, count: 512)
        #expect(clients[1].receive() == (reportedResidual > 0 ? NBDReply.simple(8, error: .failed) : NBDReply.simple(8) + zeros))
    }
}

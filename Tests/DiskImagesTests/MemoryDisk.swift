import DiskImages
import Foundation
import Testing

/// A disk in memory, of 4,096-byte blocks, which some arrays have.
final class MemoryDisk: ImageBytes, @unchecked Sendable {
    private let lock = NSLock()
    private var content: [UInt8]
    var bytes: [UInt8] { lock.withLock { content } }
    var byteCount: UInt64 { UInt64(bytes.count) }
    let blockByteCount = 4_096

    init(byteCount: Int) { content = [UInt8](repeating: 0, count: byteCount) }

    func fill(_ run: Range<Int>, with byte: UInt8) {
        lock.withLock { content.replaceSubrange(run, with: [UInt8](repeating: byte, count: run.count)) }
    }

    func read(at offset: UInt64, count: Int) async throws -> [UInt8] { Array(bytes[Int(offset)..<Int(offset) + count]) }
    func write(_ bytes: [UInt8], at offset: UInt64) async throws {
        #expect(offset.isMultiple(of: 4_096) && bytes.count.isMultiple(of: 4_096))
        lock.withLock { content.replaceSubrange(Int(offset)..<Int(offset) + bytes.count, with: bytes) }
    }
    func zero(at offset: UInt64, count: UInt64) async throws { try await write([UInt8](repeating: 0, count: Int(count)), at: offset) }
    func synchronize() async throws {}
}

import Foundation
import Testing

@testable import DiskImages

@Suite struct ThinMetadataTests {
    /// A disk of 4 TiB with 4 KiB of data at the end of each TiB.
    private struct SparseDisk: ImageBytes {
        let byteCount: UInt64 = 4 << 40
        let blockByteCount = 512

        func run(at offset: UInt64) async -> ImageRun {
            let end = (offset >> 40 + 1) << 40
            return offset < end - 4_096 ? ImageRun(isZero: true, end: end - 4_096) : ImageRun(isZero: false, end: end)
        }
        func read(at offset: UInt64, count: Int) async throws -> [UInt8] {
            let distance = Int((offset >> 40 + 1) << 40 - offset)
            try #require(distance <= 1 << 20, "An unallocated range was read.")
            return (0..<count).map { (1...4_096).contains(distance - $0) ? 1 : 0 }
        }
        func write(_ bytes: [UInt8], at offset: UInt64) async throws { Issue.record("The source was written.") }
        func zero(at offset: UInt64, count: UInt64) async throws { Issue.record("The source was written.") }
        func synchronize() async throws {}
    }

    @Test("A sparse disk is measured by its data, and fits into that space")
    func measure() async throws {
        let needed = try await ThinImage.neededByteCount(for: SparseDisk()) { _ in }
        try #require(needed == ThinImage.byteCount(clusters: 4, tables: 4))
        let image = ThinImage(in: MemoryDisk(byteCount: Int(needed) / 4_096 * 4_096))
        #expect(try await image.tableCount() == nil)
        try await image.make(byteCount: 4 << 40, in: NSTemporaryDirectory())
        try await image.fill(from: SparseDisk()) { _ in }
        #expect(try await image.tableCount() == 4)
        #expect(try await (needed..<needed + 100_000).contains(image.neededByteCount()))
    }
}

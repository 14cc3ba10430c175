import Foundation
import Processes
import TestSupport
import Testing

@testable import DiskImages

/// Goal: QEMU accepts the metadata that turns a raw disk into an image, and finds each byte where it was.
@Suite struct ThinWrappingTests {
    /// The sizes end inside a cluster, at the end of an L2 table, and in the third refcount block.
    @Test(arguments: [(3 << 20) + 4_096, 1 << 30, (4 << 30) + (1 << 20)] as [UInt64])
    func wrapsRawDisk(size: UInt64) async throws { try await verify(size: size) }

    /// The L1 table has a second cluster.
    @Test func wrapsLargeDisk() async throws { try await verify(size: (4 << 40) + (1 << 20)) }

    @Test func secondL1ClusterContinuesTheFirst() {
        let layout = WrappedLayout(metadataBytes: 1 << 30, guestBytes: (4 << 40) + (1 << 20))
        func number(inCluster cluster: UInt64, at offset: Int) -> UInt64 {
            layout.content(ofCluster: cluster)[offset..<offset + 8].reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
        }
        // The header has l1_table_offset at byte 40.
        let first: UInt64 = number(inCluster: 0, at: 40) / 65_536
        let expected: UInt64 = number(inCluster: first, at: 65_528) + 65_536
        #expect(number(inCluster: first + 1, at: 0) == expected)
    }

    private func verify(size: UInt64) async throws {
        let path = NSTemporaryDirectory() + "/wrapped-\(UUID())"
        defer { unlink(path) }
        let metadataBytes = ((size / 6_000 + (5 << 20)) >> 20) << 20
        let file = try SparseFile(path: path, byteCount: metadataBytes)
        try file.handle.truncate(atOffset: metadataBytes + size + (1 << 20))
        // The volume's free space has the data of earlier VMs.
        try await file.write([UInt8](repeating: 0xff, count: 5 << 20), at: 0)
        let offsets = [0, size / 8_192 * 4_096, size - 4_096]
        for (index, offset) in offsets.enumerated() {
            try await file.write([UInt8](repeating: UInt8(index + 1), count: 4_096), at: metadataBytes + offset)
        }
        try await ThinImage(in: file).writeMetadata(forRawDiskOf: size)

        try await run("qemu-img", "check", "-f", "qcow2", path)
        for (index, offset) in offsets.enumerated() {
            try await run("qemu-io", "-f", "qcow2", "-c", "read -P \(index + 1) \(offset) 4k", path)
        }
        try await run("qemu-img", "snapshot", "-c", "base", path)
        try await run("qemu-io", "-f", "qcow2", "-c", "write -P 9 0 4k", "-c", "read -P 9 0 4k", path)
        #expect(try await file.read(at: metadataBytes, count: 1) == [1], "A write after the snapshot must not change the raw disk.")
        try await run("qemu-img", "snapshot", "-a", "base", path)
        try await run("qemu-io", "-f", "qcow2", "-c", "read -P 1 0 4k", path)
        try await run("qemu-img", "check", "-f", "qcow2", path)
    }

    @Test func rejectsTooLittleSpace() async throws {
        let space = MemoryDisk(byteCount: 1 << 20)
        await #expect(throws: ImageProblem.self) { try await ThinImage(in: space).writeMetadata(forRawDiskOf: 1 << 40) }
        #expect(space.bytes == [UInt8](repeating: 0, count: 1 << 20))
    }

    private func run(_ arguments: String...) async throws {
        let result = try await runProgram(arguments)
        try #require(result.isSuccess, "\(arguments): \(result.output) \(result.errors)")
    }

    /// The beginning of a file. The test uses it from one task at a time.
    private struct SparseFile: ImageBytes {
        let handle: FileHandle
        let byteCount: UInt64
        let blockByteCount = 512

        init(path: String, byteCount: UInt64) throws {
            try Data().write(to: URL(filePath: path))
            (handle, self.byteCount) = (try FileHandle(forUpdating: URL(filePath: path)), byteCount)
        }

        func read(at offset: UInt64, count: Int) async throws -> [UInt8] {
            try handle.seek(toOffset: offset)
            return Array(try handle.read(upToCount: count) ?? Data())
        }
        func write(_ bytes: [UInt8], at offset: UInt64) async throws {
            try handle.seek(toOffset: offset)
            try handle.write(contentsOf: bytes)
        }
        func zero(at offset: UInt64, count: UInt64) async throws { Issue.record("The metadata needs no zeroing.") }
        func synchronize() async throws {}
    }
}

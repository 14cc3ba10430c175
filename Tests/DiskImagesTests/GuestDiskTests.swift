import DiskImages
import Foundation
import Synchronization
import Testing

/// Thick and thin disks behave the same, with a real qemu-img and qemu-nbd.
@Suite(.timeLimit(.minutes(2))) struct GuestDiskTests {
    enum Access: CaseIterable { case read, copyToThick, copyToThin, copyWithoutSnapshots }

    private static let size = 2 << 20
    private let content = Data(count: 1 << 20) + Data(repeating: 7, count: 1 << 16) + Data(count: 15 << 16)
    private let neverGrows: ThinImage.Grow = { _ in throw POSIXError(.ENOSPC) }

    /// Returns the space of a disk with ``content``. The space is larger than the disk, and its end has old data.
    private func space(isThin: Bool) async throws -> MemoryDisk {
        let space = MemoryDisk(byteCount: 3 << 20)
        space.fill(Self.size..<3 << 20, with: 0xff)
        let disk = GuestDisk(in: space, isThin: isThin, byteCount: UInt64(Self.size))
        if isThin { try await disk.create(temporaryDirectory: NSTemporaryDirectory()) }
        try await disk.withWritableBytes(grow: neverGrows) { try await $0.write([UInt8](repeating: 7, count: 1 << 16), at: 1 << 20) }
        return space
    }

    private func read(_ disk: GuestDisk, by access: Access) async throws -> Data {
        guard access != .read else { return try await disk.withBytes { try await Data($0.read(at: 0, count: Int($0.byteCount))) } }
        let space = MemoryDisk(byteCount: 4 << 20)
        space.fill(0..<4 << 20, with: 0xff)
        let target = GuestDisk(in: space, isThin: access != .copyToThick, byteCount: disk.byteCount)
        try await target.create(temporaryDirectory: NSTemporaryDirectory())
        try await target.fill(from: access == .copyWithoutSnapshots ? .content(of: disk) : .disk(disk)) { _ in }
        return try await read(target, by: .read)
    }

    @Test(arguments: [false, true], Access.allCases)
    func showsWhatTheGuestSees(isThin: Bool, access: Access) async throws {
        let disk = GuestDisk(in: try await space(isThin: isThin), isThin: isThin, byteCount: UInt64(Self.size))
        let isEqual = try await read(disk, by: access) == content
        #expect(isEqual)
    }

    @Test func thinDiskEnlargedOffline() async throws {
        let disk = GuestDisk(in: try await space(isThin: true), isThin: true, byteCount: 4 << 20)
        for access in Access.allCases {
            let isEqual = try await read(disk, by: access) == content + Data(count: 2 << 20)
            #expect(isEqual, "\(access)")
        }
        let block = [UInt8](repeating: 9, count: 512)
        try await disk.withWritableBytes(grow: neverGrows) { try await $0.write(block, at: 3 << 20) }
        #expect(try await disk.withBytes { try await $0.read(at: 3 << 20, count: 512) } == block)
    }

    @Test(arguments: [false, true], Access.allCases)
    func cancellationEndsAStalledRead(isThin: Bool, access: Access) async throws {
        let volume = StallingDisk(try await space(isThin: isThin))
        let task = Task {
            defer { volume.stalls.continuation.finish() }
            return try await read(GuestDisk(in: volume, isThin: isThin, byteCount: UInt64(Self.size)), by: access)
        }
        for await _ in volume.stalls.stream { task.cancel() }
        await #expect(throws: CancellationError.self) { try await task.value }
        #expect(volume.pendingReads.withLock { $0 } == 0)
    }

    @Test func cancellationEndsACopyWhoseRequestsIgnoreIt() async throws {
        let (source, target) = (MemoryDisk(byteCount: 3 << 20), MemoryDisk(byteCount: 3 << 20))
        source.fill(0..<3 << 20, with: 7)
        let task = Task { try await target.copy(source, isBlank: true) { _ in withUnsafeCurrentTask { $0?.cancel() } } }
        await #expect(throws: CancellationError.self) { try await task.value }
        #expect(target.bytes.last == 0)
    }
}

/// A read-only volume that returns metadata, and stalls on guest data until the read is canceled.
private final class StallingDisk: ImageBytes {
    let stalls = AsyncStream.makeStream(of: Void.self)
    let pendingReads = Mutex(0)
    private let base: MemoryDisk

    init(_ base: MemoryDisk) { self.base = base }

    var byteCount: UInt64 { base.byteCount }
    var blockByteCount: Int { base.blockByteCount }

    func read(at offset: UInt64, count: Int) async throws -> [UInt8] {
        let bytes = try await base.read(at: offset, count: count)
        guard stride(from: 0, to: count, by: 4_096).contains(where: { bytes[$0] == 7 }) else { return bytes }
        pendingReads.withLock { $0 += 1 }
        defer { pendingReads.withLock { $0 -= 1 } }
        stalls.continuation.yield()
        try await Task.sleep(for: .seconds(3_600))
        return bytes
    }
    func write(_ bytes: [UInt8], at offset: UInt64) async throws { throw POSIXError(.EROFS) }
    func zero(at offset: UInt64, count: UInt64) async throws { throw POSIXError(.EROFS) }
    func synchronize() async throws {}
}

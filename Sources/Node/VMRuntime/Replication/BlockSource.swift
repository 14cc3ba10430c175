import DiskImages
import Foundation
import NBDClient
import QEMU
import VMProcess

/// A disk that a replication cycle reads.
protocol BlockSource: Sendable {
    func read(_ range: Range<UInt64>) async throws -> [UInt8]
    /// Returns parts of a range that are known to contain only zeros.
    func zeroRanges(in range: Range<UInt64>) async throws -> [Range<UInt64>]
}

/// A disk that QEMU exports.
struct ExportedDisk: BlockSource {
    /// A guest request waits behind at most one read of this size.
    private static let pacedReadBytes = 64 << 10

    private let reader: NBDReader
    private let open: @Sendable (_ bitmap: String?) throws -> NBDReader
    private let calls: FileCalls
    /// On slow storage, small reads would delay the recovery point, so pacing ends at this time.
    private let pacingEnd: ContinuousClock.Instant
    private var isPaced: Bool { ContinuousClock.now < pacingEnd }

    /// - Parameter isPaced: Whether to use small reads, and to leave the disk idle half of the time.
    init(_ disk: String, of local: LocalMachine, isPaced: Bool = false) async throws {
        pacingEnd = .now + .seconds(isPaced ? 10 : 0)
        calls = FileCalls(about: "Disk \(disk)")
        open = { bitmap in
            try NBDReader(
                path: local.exportSocket, export: disk, user: local.process.user.userID, bitmap: bitmap, reportsZeros: bitmap == nil)
        }
        reader = try await calls.run { [open] in try open(nil) }
    }

    /// Returns the ranges that the exported bitmap marks.
    func changes(in bitmap: String) async throws -> [Range<UInt64>] {
        try await calls.run {
            // On the main connection, each query would also read the allocation map.
            let reader = try open(bitmap)
            return reader.knowsChanges ? try reader.changes() : [0..<reader.byteCount]
        }
    }

    func zeroRanges(in range: Range<UInt64>) async throws -> [Range<UInt64>] {
        try await calls.run(within: .seconds(70)) { try reader.zeroRanges(in: range) }
    }

    func read(_ range: Range<UInt64>) async throws -> [UInt8] {
        try await calls.run(within: .seconds(70)) {
            try [UInt8](unsafeUninitializedCapacity: range.count) { buffer, count in
                while count < range.count {
                    let (start, end) = (ContinuousClock.now, isPaced ? min(count + Self.pacedReadBytes, range.count) : range.count)
                    try reader.read(
                        at: range.lowerBound + UInt64(count), into: .init(rebasing: UnsafeMutableRawBufferPointer(buffer)[count..<end]))
                    count = end
                    if isPaced { usleep(UInt32(min(start.duration(to: .now), .milliseconds(2)) / .microseconds(1))) }
                }
            }
        }
    }
}

/// A disk that the node service reads itself.
struct StoredDisk: BlockSource {
    let bytes: any ImageBytes
    /// Runs after each read, and throws if the data may be invalid.
    let validate: @Sendable () async throws -> Void

    func read(_ range: Range<UInt64>) async throws -> [UInt8] {
        // A thin disk that was enlarged offline keeps its old size until the VM starts.
        let stored = range.clamped(to: 0..<bytes.byteCount)
        let data = stored.isEmpty ? [] : try await bytes.read(at: stored.lowerBound, count: stored.count)
        try await validate()
        return stored == range ? data : data + Data(count: range.count - stored.count)
    }

    func zeroRanges(in range: Range<UInt64>) async throws -> [Range<UInt64>] {
        var (offset, zeros) = (range.lowerBound, [Range<UInt64>]())
        while offset < min(range.upperBound, bytes.byteCount) {
            let run = await bytes.run(at: offset)
            guard run.end > offset else { break }
            if run.isZero { zeros.append(offset..<min(run.end, range.upperBound)) }
            offset = run.end
        }
        return zeros
    }
}

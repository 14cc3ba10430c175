import DiskImages
import Foundation
import NBDClient
import QEMU
import VMProcess

/// A disk that a replication cycle reads.
protocol BlockSource: Sendable {
    /// The total size of the ranges that one read should have.
    var batchBytes: Int { get }
    /// Returns the content of each range.
    func read(_ ranges: [Range<UInt64>]) async throws -> [[UInt8]]
    /// Returns parts of a range that are known to contain only zeros.
    func zeroRanges(in range: Range<UInt64>) async throws -> [Range<UInt64>]
}

/// A disk that QEMU exports.
struct ExportedDisk: BlockSource {
    private let reader: NBDReader
    private let open: @Sendable (_ bitmap: String?) throws -> NBDReader
    private let calls: FileCalls
    /// On slow storage, small reads would delay the recovery point, so pacing ends at this time.
    private let pacingEnd: ContinuousClock.Instant
    private var isPaced: Bool { ContinuousClock.now < pacingEnd }
    /// A guest request waits behind at most one batch.
    var batchBytes: Int { isPaced ? 256 << 10 : 1 << 20 }

    /// - Parameter isPaced: Whether to use small batches, and to pause between them.
    init(_ disk: String, of local: LocalMachine, isPaced: Bool = false) async throws {
        pacingEnd = .now + .seconds(isPaced ? 10 : 0)
        calls = FileCalls(about: "Disk \(disk)")
        open = { bitmap in
            try NBDReader(
                path: local.exportSocket, export: LocalMachine.passExportName(disk), user: local.process.user.userID, bitmap: bitmap,
                reportsZeros: bitmap == nil)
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

    func read(_ ranges: [Range<UInt64>]) async throws -> [[UInt8]] {
        try await calls.run(within: .seconds(70)) {
            let start = ContinuousClock.now
            let content = try reader.read(ranges)
            if isPaced { usleep(UInt32(min(start.duration(to: .now), .milliseconds(2)) / .microseconds(1))) }
            return content
        }
    }
}

/// A disk that the node service reads itself.
struct StoredDisk: BlockSource {
    let bytes: any ImageBytes
    /// Runs after each read, and throws if the data may be invalid.
    let validate: @Sendable () async throws -> Void

    var batchBytes: Int { 1 << 20 }

    func read(_ ranges: [Range<UInt64>]) async throws -> [[UInt8]] {
        var content: [[UInt8]] = []
        for range in ranges {
            content.append(try await bytes.read(at: range.lowerBound, count: range.count))
            try await validate()
        }
        return content
    }

    func zeroRanges(in range: Range<UInt64>) async throws -> [Range<UInt64>] {
        var (offset, zeros) = (range.lowerBound, [Range<UInt64>]())
        while offset < min(range.upperBound, bytes.byteCount) {
            let run = await bytes.run(at: offset)
            guard run.end > offset else { break }
            if run.isZero { zeros.append(offset..<min(run.end, range.upperBound)) }
            offset = run.end
        }
        try await validate()
        return zeros
    }
}

import DiskImages
import Foundation

/// A disk in a backup that is mounted: see ``PieceLayout``. It is only read.
public final class PiecedDisk: ImageBytes {
    public let byteCount: UInt64
    public let blockByteCount = 512
    /// Whole pieces: restic decrypts a blob once for each reader that needs a part of it at the same time.
    public let sequentialReadSize = PieceLayout.pieceByteCount
    /// Long enough for a read to be repeated after a prune has moved its data.
    public let readTimeout = SnapshotMount.longestRead
    /// The ranges that may contain data, in ascending order. Each has at most 4 MiB.
    public let dataRanges: [Range<UInt64>]
    /// The total size of ``dataRanges``.
    public let dataByteCount: UInt64
    private let name: String
    private let directory: String
    private let mount: SnapshotMount

    /// - Parameters:
    ///   - name: The name of the disk.
    ///   - mount: The backup.
    ///   - byteCount: As the machine's definition says.
    ///   - hasTable: Whether the backup has `DISK.table`.
    /// - Throws: ``ImageProblem`` when the backup has less or more of it.
    init(_ name: String, in mount: SnapshotMount, byteCount: UInt64, hasTable: Bool) async throws {
        self.name = name
        self.mount = mount
        self.byteCount = byteCount
        let file = hasTable ? PieceFolder.tableName(of: name) : PieceFolder.timesName(of: name)
        let data = try await mount.read { try Data(contentsOf: URL(filePath: $0 + "/" + file)) }
        guard let table = hasTable ? PieceTable(table: data) : PieceTable(times: data, expectedByteCount: byteCount) else {
            throw ImageProblem(file, "has an unknown format. Update Apus on this node, or select another backup.")
        }
        let directory = PieceLayout.directory(of: name, isSparse: table.isSparse)
        let isWhole = try await mount.read { folder in
            guard let last = table.last?.range else { return byteCount == 0 }
            var facts = stat()
            return stat("\(folder)/\(directory)/\(PieceLayout.path(at: last.lowerBound))", &facts) == 0 && facts.st_size == last.count
        }
        guard isWhole, table.byteCount == byteCount else {
            throw ImageProblem(name, "does not have the size that the VM definition specifies.")
        }
        self.directory = directory
        dataRanges = table.compactMap { $0.isZero ? nil : $0.range }
        dataByteCount = dataRanges.reduce(0) { $0 + UInt64($1.count) }
    }

    /// Whether a pass over the whole disk would mostly process zeros.
    public var isMostlyEmpty: Bool { PieceLayout.isMostlyEmpty(byteCount, stored: dataByteCount) }

    public func read(at offset: UInt64, count: Int) async throws -> [UInt8] {
        let wanted = offset..<offset + UInt64(count)
        let pieces = dataRanges[binarySearch(dataRanges) { $0.upperBound > offset }...].prefix { $0.overlaps(wanted) }
        guard !pieces.isEmpty else { return [UInt8](repeating: 0, count: count) }
        return try await mount.read { [directory] snapshot in
            try [UInt8](unsafeUninitializedCapacity: count) { buffer, done in
                for piece in pieces {
                    let part = piece.clamped(to: wanted)
                    let start = Int(part.lowerBound - offset)
                    buffer.extracting(done..<start).initialize(repeating: 0)
                    try Self.read(
                        "\(snapshot)/\(directory)/\(PieceLayout.path(at: piece.lowerBound))", from: Int(part.lowerBound - piece.lowerBound),
                        into: buffer.extracting(start..<start + part.count))
                    done = start + part.count
                }
                buffer.extracting(done..<count).initialize(repeating: 0)
                done = count
            }
        }
    }

    private static func read(_ path: String, from start: Int, into buffer: UnsafeMutableBufferPointer<UInt8>) throws {
        // A bulk copy reads each block once, so the page cache would only add a copy. FUSE needs no alignment for direct I/O.
        let file = open(path, O_RDONLY | O_CLOEXEC | (buffer.count >= 1 << 20 ? __O_DIRECT : 0))
        defer { if file >= 0 { close(file) } }
        var done = 0
        while done < buffer.count {
            let got = file < 0 ? -1 : pread(file, buffer.baseAddress.map { $0 + done }, buffer.count - done, off_t(start + done))
            if got < 0, file >= 0, errno == EINTR { continue }
            guard got > 0 else {
                let reason = got < 0 ? String(cString: strerror(errno)) : "it is too short"
                throw ImageProblem(path, "cannot be read: \(reason). Check the repository: apus backup check --all-data")
            }
            done += got
        }
    }

    public func run(at offset: UInt64) async -> ImageRun {
        let next = dataRanges[binarySearch(dataRanges) { $0.upperBound > offset }...].first
        if let next, next.contains(offset) { return ImageRun(isZero: false, end: next.upperBound) }
        // Zeroing a range ends with a cache flush, so adjacent empty pieces are one run. The limit keeps the progress moving.
        return ImageRun(isZero: true, end: min(next?.lowerBound ?? byteCount, offset + 2 << 30))
    }

    /// How much room a thin disk takes with what this one holds, at most, in bytes.
    public var thinByteCount: UInt64 {
        // An L2 table takes one cluster and maps 512 MiB. The rest covers reference counts, the L1 table and the zeros of `block-stream`.
        let tableCount = dataRanges.reduce(into: Set<UInt64>()) { $0.insert($1.lowerBound >> 29) }.count
        return dataByteCount + UInt64(tableCount) * PieceLayout.clusterByteCount + dataByteCount / 4_096 + 4 << 20
    }

    public func write(_ bytes: [UInt8], at offset: UInt64) async throws { throw readOnly }
    public func zero(at offset: UInt64, count: UInt64) async throws { throw readOnly }
    public func synchronize() async throws {}
    private var readOnly: ImageProblem { ImageProblem(name, "is read-only and cannot be written.") }
}

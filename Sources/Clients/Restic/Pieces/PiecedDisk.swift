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
    private let name: String
    private let mount: SnapshotMount
    /// By the number of the piece: those of nothing but zeros are known by their time.
    private let isZero: [Bool]

    /// - Parameters:
    ///   - name: The name of the disk.
    ///   - mount: The backup.
    ///   - byteCount: As the machine's definition says.
    /// - Throws: ``ImageProblem`` when the backup has less or more of it.
    init(_ name: String, in mount: SnapshotMount, byteCount: UInt64) async throws {
        self.name = name
        self.mount = mount
        self.byteCount = byteCount
        let count = PieceLayout.pieceCount(of: byteCount)
        let last = count > 0 ? name + "/" + PieceLayout.path(ofPiece: count - 1) : name
        let isWhole = try await mount.read { folder in
            var facts = stat()
            guard stat(folder + "/" + last, &facts) == 0 else { return false }
            return count == 0 || UInt64(facts.st_size) == byteCount - UInt64(count - 1) * UInt64(PieceLayout.pieceByteCount)
        }
        let times = try await mount.read { folder in
            PieceTime.list([UInt8](try Data(contentsOf: URL(filePath: folder + "/" + PieceFolder.timesName(of: name)))))
        }
        guard isWhole, times.count == count else { throw ImageProblem(name, "does not have the size that the VM definition specifies.") }
        let zeros = PieceTime.zeros(PieceLayout.pieceByteCount)
        isZero = times.map { $0 == zeros }
    }

    public func read(at offset: UInt64, count: Int) async throws -> [UInt8] {
        try await mount.read { [name] snapshot in
            let folder = snapshot + "/" + name
            return try [UInt8](unsafeUninitializedCapacity: count) { buffer, done in
                while done < count {
                    let (piece, start) = (offset + UInt64(done)).quotientAndRemainder(dividingBy: UInt64(PieceLayout.pieceByteCount))
                    let length = min(count - done, PieceLayout.pieceByteCount - Int(start))
                    let path = folder + "/" + PieceLayout.path(ofPiece: Int(piece))
                    try Self.read(path, from: Int(start), into: buffer.extracting(done..<done + length))
                    done += length
                }
            }
        }
    }

    private static func read(_ path: String, from start: Int, into buffer: UnsafeMutableBufferPointer<UInt8>) throws {
        let file = open(path, O_RDONLY | O_CLOEXEC)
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
        let whole = UInt64(PieceLayout.pieceByteCount)
        let piece = Int(offset / whole)
        // Zeroing a range ends with a cache flush, so adjacent empty pieces are one run. The limit keeps the progress moving.
        let emptyCount = isZero.dropFirst(piece).prefix((1 << 30) / PieceLayout.pieceByteCount).prefix { $0 }.count
        return ImageRun(isZero: emptyCount > 0, end: min(UInt64(piece + max(emptyCount, 1)) * whole, byteCount))
    }

    /// How much room a thin disk takes with what this one holds, at most, in bytes.
    public var thinByteCount: UInt64 {
        let used = min(UInt64(isZero.count { !$0 }) * UInt64(PieceLayout.pieceByteCount), byteCount)
        // And the tables of the image: 8 bytes for each cluster of 64 KiB, and what they lie in.
        return used + byteCount / 8_192 + 1 << 20
    }

    public func write(_ bytes: [UInt8], at offset: UInt64) async throws { throw readOnly }
    public func zero(at offset: UInt64, count: UInt64) async throws { throw readOnly }
    public func synchronize() async throws {}
    private var readOnly: ImageProblem { ImageProblem(name, "is read-only and cannot be written.") }
}

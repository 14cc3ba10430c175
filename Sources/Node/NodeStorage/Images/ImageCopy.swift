import ClusterModel
import Crypto
import DiskImages
import Foundation
import NodeContext

/// Writes an image file into its space in the library. Each method returns the SHA-256 of the disk, as read back from the volume.
struct ImageCopy: Sendable {
    let file: DiskImage
    let progress: DiskProgress

    private static let chunkSize: UInt64 = 4 << 20

    /// The space of a sparse copy; nil if that would save little, so that the image is stored raw.
    ///
    /// - Parameter data: The size of a qcow2 image with the data.
    static func sparseSpace(data: UInt64, of byteCount: UInt64) -> UInt64? {
        // The margin covers the tables, which QEMU allocates in advance.
        let space = ((data + data / 64) >> 20 + 9) << 20
        return space + max(byteCount / 10, 64 << 20) <= byteCount ? space : nil
    }

    /// Writes a raw copy.
    func write(to space: StoredBytes) async throws -> String {
        progress.begin(total: space.byteCount + file.byteCount * 2)
        try await space.zero(at: 0, count: space.byteCount) { progress.advance(to: $0) }
        progress.endStep(of: space.byteCount)
        try await file.write(to: space, progress: advance)
        progress.endStep(of: file.byteCount)
        return try await digest(of: space)
    }

    /// Writes a sparse copy.
    func write(to disk: GuestDisk, temporaryDirectory: String) async throws -> String {
        progress.begin(total: file.byteCount * 2)
        try await disk.create(temporaryDirectory: temporaryDirectory)
        try await disk.fill(from: .file(file), progress: advance)
        progress.endStep(of: file.byteCount)
        // Users can compare the digest of a raw image with that of their file.
        return try await disk.withBytes { try await digest(of: $0, omitsZeros: file.kind != .raw) }
    }

    private func advance(_ fraction: Double) { progress.advance(to: UInt64(fraction * Double(file.byteCount))) }

    /// - Parameter omitsZeros: Hashes only the chunks with data, each after its offset. Hashing a terabyte of zeros takes a quarter of
    ///   an hour.
    private func digest(of bytes: any ImageBytes, omitsZeros: Bool = false) async throws -> String {
        var (hash, zeroEnd) = (SHA256(), UInt64(0))
        for offset in stride(from: 0, to: file.byteCount, by: Int(Self.chunkSize)) {
            try Task.checkCancellation()
            let count = min(Self.chunkSize, file.byteCount - offset)
            if omitsZeros, zeroEnd < offset + count, case let run = await bytes.run(at: offset), run.isZero { zeroEnd = run.end }
            guard zeroEnd < offset + count else { continue }
            let chunk = try await bytes.read(at: offset, count: Int((count + 4_095) / 4_096 * 4_096))
            progress.advance(to: offset + count)
            if omitsZeros {
                guard !chunk.isAllZero else { continue }
                hash.update(data: Array("\(offset):".utf8))
            }
            hash.update(data: chunk.prefix(Int(count)))
        }
        if omitsZeros { hash.update(data: Array("\(file.byteCount)".utf8)) }
        return hexadecimal(hash.finalize())
    }
}

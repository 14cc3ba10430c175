import Checksums
import DurableFiles
import Foundation
import Processes

/// Unpacks what is compressed into a file without a name, which is gone with whoever has it open.
enum Unpacking {
    /// - Parameters:
    ///   - checksum: Of the packed file, when it was whole; nil where that is not known.
    ///   - program: ``ImageKind/unpacker``.
    ///   - folder: Where there is room.
    ///   - progress: Bytes of the packed file that were read.
    static func unpack(
        _ file: FileBytes, checksum: FileChecksum?, with program: String, in folder: String,
        progress: @escaping @Sendable (UInt64) -> Void
    ) async throws -> FileBytes {
        let output = try TemporaryFile(in: folder, for: file.path)
        let read = ReadFile(file, isOpenEnded: false)
        try await read.comparing(to: checksum) { try await run(program, on: read, progress) { try await output.append($0) } }
        return output.finished(file.path)
    }

    private static func run(
        _ program: String, on file: ReadFile, _ progress: @escaping @Sendable (UInt64) -> Void, _ append: ([UInt8]) async throws -> Void
    ) async throws {
        // A program that exits early, or receives incomplete input, reports the reason itself.
        let result = try await Confinement.process(program, ["-dc"])
            .filter(from: { write in try? await feed(file, progress, to: write) }, to: append)
        guard result.isSuccess else {
            let words =
                result.errors.split(whereSeparator: \.isNewline).first.map(String.init)
                ?? "\(program) exited without an error message"
            throw ImageProblem(file.path, "cannot be unpacked: \(words.replacing("\(program): ", with: "")). Copy it again.")
        }
    }

    private static func feed(
        _ file: ReadFile, _ progress: @Sendable (UInt64) -> Void, to write: ([UInt8]) async throws -> Void
    ) async throws {
        var offset: UInt64 = 0
        while offset < file.fileByteCount {
            let count = Int(min(1 << 20, file.fileByteCount - offset))
            try await write(try await file.read(at: offset, count: count))
            offset += UInt64(count)
            progress(offset)
        }
    }
}

/// A file that grows at its end, with holes where there are zeros.
final class TemporaryFile: @unchecked Sendable {
    /// What stays free in its folder: others need that room.
    private static let reserve: UInt64 = 1 << 30

    private let folder: String
    private let source: String
    private let descriptor: FileDescriptorOwner
    private let queue = DispatchQueue(label: "apus.image.unpacked")
    /// Only touched by whoever appends: one task.
    private(set) var byteCount: UInt64 = 0

    init(in folder: String, for source: String) throws(ImageProblem) {
        self.folder = folder
        self.source = source
        let name = folder + "/apus-image-" + UUID().uuidString
        let opened = open(name, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard opened >= 0 else { throw ImageProblem(source, "cannot be unpacked in \(folder): \(FileBytes.systemMessage()).") }
        unlink(name)
        descriptor = FileDescriptorOwner(opened)
    }

    func append(_ bytes: [UInt8]) async throws(ImageProblem) {
        let problem: ImageProblem? = await withCheckedContinuation { continuation in
            queue.async { continuation.resume(returning: self.appendNow(bytes)) }
        }
        if let problem { throw problem }
        byteCount += UInt64(bytes.count)
    }

    /// The next so many bytes are zeros.
    func skip(_ count: UInt64) { byteCount += count }

    private func appendNow(_ bytes: [UInt8]) -> ImageProblem? {
        guard !bytes.isAllZero else { return nil }
        if let space = try? FileSystemSpace(descriptor: descriptor.number), space.availableBytes < Self.reserve {
            return ImageProblem(
                source,
                "does not fit in the free space of \(folder): its unpacked size exceeds \(byteCount >> 20) MiB. Unpack it in a directory "
                    + "with enough free space, and specify the unpacked file.")
        }
        var done = 0
        while done < bytes.count {
            let count = bytes.withUnsafeBytes {
                pwrite(descriptor.number, $0.baseAddress! + done, bytes.count - done, off_t(byteCount) + off_t(done))
            }
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { return ImageProblem(source, "cannot be unpacked in \(folder): \(FileBytes.systemMessage()).") }
            done += count
        }
        return nil
    }

    /// - Parameter path: What it is called in messages.
    func finished(_ path: String) -> FileBytes {
        // So that holes at the end count.
        _ = ftruncate(descriptor.number, off_t(byteCount))
        return FileBytes(path: path, descriptor, first: 0, byteCount: byteCount)
    }
}

import Foundation

/// A file, or a part of one, as a disk. No thread of Swift's pool is held while the kernel waits for it.
final class FileBytes: ImageBytes {
    let path: String
    /// What is missing to a whole sector reads as zeros.
    var byteCount: UInt64 { (fileByteCount + 511) / 512 * 512 }
    let blockByteCount = 512
    let fileByteCount: UInt64
    private let first: UInt64
    private let descriptor: FileDescriptorOwner
    private let queue = DispatchQueue(label: "apus.image", attributes: .concurrent)

    /// Opens what may be a disk: a file or a block device.
    convenience init(path: String) throws(ImageProblem) {
        // Opening a pipe would wait for somebody who writes.
        let opened = Foundation.open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard opened >= 0 else {
            throw ImageProblem(
                path, "cannot be read: \(Self.systemMessage()). Specify the full path of a file on the node that reads the image.")
        }
        let descriptor = FileDescriptorOwner(opened)
        var about = stat()
        guard fstat(opened, &about) == 0 else { throw ImageProblem(path, "cannot be read: \(Self.systemMessage()).") }
        switch about.st_mode & S_IFMT {
        case S_IFREG, S_IFBLK: break
        case S_IFDIR: throw ImageProblem(path, "is a directory. Specify a disk image file.")
        default: throw ImageProblem(path, "is not a regular file or block device. Specify a disk image.")
        }
        let end = lseek(opened, 0, SEEK_END)
        guard end >= 0 else { throw ImageProblem(path, "cannot be read: \(Self.systemMessage()).") }
        self.init(path: path, descriptor, first: 0, byteCount: UInt64(end))
    }

    init(path: String, _ descriptor: FileDescriptorOwner, first: UInt64, byteCount: UInt64) {
        self.path = path
        self.descriptor = descriptor
        self.first = first
        fileByteCount = byteCount
    }

    /// A part of it, with a name of its own for messages.
    func part(_ run: Range<UInt64>, path: String) -> FileBytes {
        FileBytes(path: path, descriptor, first: first + run.lowerBound, byteCount: run.upperBound - run.lowerBound)
    }

    func read(at offset: UInt64, count: Int) async throws(ImageProblem) -> [UInt8] {
        let result: Result<[UInt8], ImageProblem> = await withCheckedContinuation { continuation in
            queue.async { continuation.resume(returning: self.readNow(at: offset, count: count)) }
        }
        return try result.get()
    }

    private func readNow(at offset: UInt64, count: Int) -> Result<[UInt8], ImageProblem> {
        var problem: ImageProblem?
        let isThere = Int(clamping: fileByteCount - min(offset, fileByteCount))
        let bytes = [UInt8](unsafeUninitializedCapacity: count) { buffer, filled in
            while filled < min(count, isThere), let start = buffer.baseAddress {
                let place = off_t(clamping: first + offset) + off_t(filled)
                let got = pread(descriptor.number, start + filled, min(count, isThere) - filled, place)
                if got < 0, errno == EINTR { continue }
                guard got > 0 else {
                    problem = ImageProblem(
                        path, got < 0 ? "cannot be read: \(Self.systemMessage())." : "was truncated while it was being read.")
                    return
                }
                filled += got
            }
            buffer[filled...].initialize(repeating: 0)
            filled = count
        }
        return problem.map { .failure($0) } ?? .success(bytes)
    }

    // lseek(2); Swift does not see them.
    static let (seekData, seekHole): (Int32, Int32) = (3, 4)

    /// Holes of a sparse file are not read.
    func run(at offset: UInt64) async -> ImageRun {
        let place = off_t(clamping: first + offset)
        let data = lseek(descriptor.number, place, Self.seekData)
        // ENXIO: there is none any more (lseek(2)).
        if data < 0 { return ImageRun(isZero: errno == ENXIO, end: byteCount) }
        if data > place { return ImageRun(isZero: true, end: min(UInt64(data) - first, byteCount)) }
        let hole = lseek(descriptor.number, place, Self.seekHole)
        return ImageRun(isZero: false, end: hole > place ? min(UInt64(hole) - first, byteCount) : byteCount)
    }

    func write(_ bytes: [UInt8], at offset: UInt64) async throws(ImageProblem) { throw readOnly }
    func zero(at offset: UInt64, count: UInt64) async throws(ImageProblem) { throw readOnly }
    func synchronize() async throws(ImageProblem) {}
    private var readOnly: ImageProblem { ImageProblem(path, "is read-only and cannot be written.") }

    static func systemMessage() -> String { String(cString: strerror(errno)) }
}

/// Closes a descriptor with the last reference to it.
final class FileDescriptorOwner: Sendable {
    let number: Int32
    init(_ number: Int32) { self.number = number }
    deinit { close(number) }
}

extension [UInt8] {
    /// Comparing them with themselves, one further on, leaves the work to `memcmp`.
    package var isAllZero: Bool {
        withUnsafeBytes { buffer in
            guard let start = buffer.baseAddress, let first = buffer.first else { return true }
            return first == 0 && memcmp(start, start + 1, buffer.count - 1) == 0
        }
    }
}

import Checksums
import Executors
import Synchronization

/// The file of an image while a disk is made of it. What would be taken for a whole one, and is not, is found on the way.
final class ReadFile: ImageBytes {
    /// More than any block of data in an image. What lies further behind the end is found by ``ImageTool/isWhole(_:_:)``.
    private static let beyond: UInt64 = 16 << 20
    /// How far the checksum is taken ahead of whoever reads.
    private static let lead: UInt64 = 64 << 20

    private let file: FileBytes
    /// Whether the file is shown as if it went on behind its end. QEMU takes for zeros what it has not, and would not ask for it.
    private let isOpenEnded: Bool
    /// Where it was read last; nil when nobody reads it any more.
    private let place = Mutex<UInt64?>(0)

    init(_ file: FileBytes, isOpenEnded: Bool) {
        self.file = file
        self.isOpenEnded = isOpenEnded
    }

    var path: String { file.path }
    var fileByteCount: UInt64 { file.fileByteCount }
    var byteCount: UInt64 { file.byteCount + (isOpenEnded ? Self.beyond : 0) }
    var blockByteCount: Int { file.blockByteCount }

    func read(at offset: UInt64, count: Int) async throws -> [UInt8] {
        // From its very beginning a VMDK is read to look for a description, however long that is.
        guard !isOpenEnded || offset == 0 || offset + UInt64(count) <= file.byteCount else {
            throw ImageProblem(file.path, "is truncated: it refers to data beyond its end, at byte \(offset). Copy it again.")
        }
        place.withLock { $0 = offset + UInt64(count) }
        return try await file.read(at: offset, count: count)
    }
    func run(at offset: UInt64) async -> ImageRun {
        guard offset < file.byteCount else { return ImageRun(isZero: false, end: byteCount) }
        return await file.run(at: offset)
    }
    func write(_ bytes: [UInt8], at offset: UInt64) async throws { try await file.write(bytes, at: offset) }
    func zero(at offset: UInt64, count: UInt64) async throws { try await file.zero(at: offset, count: count) }
    func synchronize() async throws {}

    // MARK: Checksum

    /// Runs `body`, which reads the file, and takes its checksum meanwhile. Both read the same places at about the same time, so the medium
    /// gives them once.
    ///
    /// - Throws: ``ImageProblem`` when the file is another one than it should be, whatever `body` made of it.
    func comparing(to expected: FileChecksum?, _ body: () async throws -> Void) async throws {
        guard let expected else { return try await body() }
        async let found = checksum(expected.algorithm)
        do { try await body() } catch let refusal as ImageTool.Refusal {
            // What cannot be read may be so because it is damaged.
            place.withLock { $0 = nil }
            try Self.compare(try await found, expected, file.path)
            throw refusal
        }
        place.withLock { $0 = nil }
        try Self.compare(try await found, expected, file.path)
    }

    static func compare(_ found: FileChecksum, _ expected: FileChecksum, _ path: String) throws(ImageProblem) {
        guard found != expected else { return }
        throw ImageProblem(
            path,
            "is damaged or incomplete: its checksum is \(found.short), but its manifest specifies \(expected.short). Copy or download it "
                + "again.")
    }

    private func checksum(_ algorithm: FileChecksum.Algorithm) async throws -> FileChecksum {
        var running = RunningChecksum(algorithm)
        var offset: UInt64 = 0
        while offset < file.fileByteCount {
            await poll(within: nil, every: .milliseconds(5)) { place.withLock { $0.map { offset <= $0 + Self.lead } ?? true } }
            try Task.checkCancellation()
            let count = Int(min(1 << 20, file.fileByteCount - offset))
            running.add(try await file.read(at: offset, count: count))
            offset += UInt64(count)
        }
        return running.checksum
    }
}

import Foundation
import Processes

/// The image of a thin disk, in the room that it has: qcow2, which takes only as much as was written.
///
/// No QEMU may have it open, because nobody else would know of what is changed then.
public struct ThinImage: Sendable {
    private static let driver = "qcow2"
    public let room: any ImageBytes
    public init(in room: any ImageBytes) { self.room = room }

    /// Makes an empty disk, durably, whatever the room held before.
    ///
    /// - Parameters:
    ///   - byteCount: Of the disk as its guest sees it.
    ///   - folder: Where a small file may lie for a moment.
    public func make(byteCount: UInt64, in folder: String) async throws {
        let path = "\(folder)/thin-\(UUID().uuidString)"
        defer { unlink(path) }
        try await Self.create(at: path, byteCount: byteCount)
        try await room.copy(try FileBytes(path: path), isBlank: false)
    }

    /// Returns the image of an empty disk. `directory` holds a temporary file.
    public static func empty(byteCount: UInt64, in directory: String) async throws -> Data {
        let path = "\(directory)/thin-\(UUID().uuidString)"
        // Created exclusively first, because other users may add files to a directory with the sticky bit.
        try Data().write(to: URL(filePath: path), options: .withoutOverwriting)
        defer { unlink(path) }
        try await create(at: path, byteCount: byteCount)
        return try Data(contentsOf: URL(filePath: path))
    }

    private static func create(at path: String, byteCount: UInt64) async throws {
        let arguments = ["qemu-img", "create", "-q", "-f", driver, path, String(byteCount)]
        let result = try await Program(arguments, timeout: .seconds(300), termination: .immediate).run()
        guard result.isSuccess else { throw ImageProblem(path, "cannot be created: \(ImageTool.Refusal(result.errors).words).") }
    }

    /// Writes what another disk holds into an empty one of at least its size, durably.
    ///
    /// - Parameter progress: Bytes of the other one that are done.
    public func fill(from disk: any ImageBytes, progress: @escaping @Sendable (UInt64) -> Void) async throws {
        try await ImageTool.convert(disk, "raw", to: room, Self.driver, progress: progress)
    }

    /// Copies the content without its snapshots durably to an empty disk.
    ///
    /// - Parameters:
    ///   - format: The format of `disk`: `raw` or `qcow2`.
    ///   - progress: From 0 to 1.
    public func write(to disk: any ImageBytes, format: String = "raw", progress: @escaping @Sendable (Double) -> Void) async throws {
        let total = Double(room.byteCount)
        try await ImageTool.convert(room, Self.driver, options: Self.wholeTables, to: disk, format) { progress(Double($0) / total) }
    }

    /// The size of an image with the content of a raw disk. Reads all ranges that are not known to be zero.
    ///
    /// - Parameter progress: The bytes that have been read.
    public static func neededByteCount(for disk: any ImageBytes, progress: (UInt64) -> Void) async throws -> UInt64 {
        var (offset, clusters): (UInt64, UInt64) = (0, 0)
        var tables: Set<UInt64> = []
        while offset < disk.byteCount {
            try Task.checkCancellation()
            let run = await disk.run(at: offset)
            let end = min(run.end, disk.byteCount)
            if run.isZero, end >= offset + clusterBytes {
                offset = end / clusterBytes * clusterBytes
                continue
            }
            let wanted = (max(end, offset + 1) - offset + clusterBytes - 1) / clusterBytes * clusterBytes
            let count = min(wanted, UInt64(disk.sequentialReadSize), disk.byteCount - offset)
            let bytes = try await disk.read(at: offset, count: Int(count))
            let cluster = Int(clusterBytes)
            for start in stride(from: 0, to: bytes.count, by: cluster) where !Array(bytes[start...].prefix(cluster)).isAllZero {
                clusters += 1
                tables.insert((offset + UInt64(start)) / bytesPerTable)
            }
            offset += count
            progress(offset)
        }
        return byteCount(clusters: clusters, tables: UInt64(tables.count))
    }

    /// The size of an image with nothing but what the disk holds now.
    public func neededByteCount() async throws -> UInt64 {
        try await ImageTool.thinByteCount(of: room, Self.driver, diskBytes: guestByteCount(), options: Self.wholeTables)
    }

    // MARK: Snapshots

    public struct Snapshot: Hashable, Sendable {
        public var name: String
        public var takenAt: Date
        public init(name: String, takenAt: Date) {
            self.name = name
            self.takenAt = takenAt
        }
    }

    /// The oldest first.
    public func snapshots() async throws -> [Snapshot] {
        try await ImageTool.facts(of: room, Self.driver).snapshots.map {
            Snapshot(name: $0.name, takenAt: Date(timeIntervalSince1970: Double($0.seconds)))
        }
    }
    public func takeSnapshot(_ name: String) async throws { try await ImageTool.change(self, snapshot: "-c", name) }
    /// Deletes all of that name. Safe to repeat.
    public func deleteSnapshot(_ name: String) async throws {
        for _ in try await numbers(of: name) { try await ImageTool.change(self, snapshot: "-d", name) }
    }
    /// Has the disk hold again what it held then; of several of that name the latest counts. Safe to repeat.
    public func revert(to name: String) async throws {
        guard let number = try await numbers(of: name).last else { throw ImageTool.Refusal("there is no snapshot \(name)") }
        try await ImageTool.change(self, snapshot: "-a", number)
    }

    /// Under which the image has them. `qemu-img snapshot -a` takes a name for a number first, and so `1` for the oldest snapshot.
    private func numbers(of name: String) async throws -> [String] {
        try await ImageTool.facts(of: room, Self.driver).snapshots.filter { $0.name == name }.map(\.number)
    }

    // MARK: Copies

    /// Makes another thin disk the same, with its snapshots, durably.
    ///
    /// - Parameter progress: Of what is written, from 0 to 1.
    public func copy(to other: ThinImage, progress: @escaping @Sendable (Double) -> Void) async throws {
        let used = try await ImageTool.end(of: self)
        try await other.room.copy(ResizedBytes(room, to: min(used, room.byteCount)), isBlank: false) {
            progress(Double($0) / Double(used))
        }
    }
}

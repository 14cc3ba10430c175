import ClusterModel
import DiskImages
import NodeStorage
import Restic

/// What a new disk begins with.
package enum DiskSource: Sendable {
    /// An image on this node.
    case file(DiskImage)
    /// An image of the library.
    case stored(StoredBytes)
    /// A disk of another VM.
    case disk(GuestDisk)
    /// The current content of a disk of a template. Its snapshots can hold the identity and the secrets that were removed from the guest.
    case template(GuestDisk)
    /// In a backup that is open as long as the machine is made.
    case backup(PiecedDisk)
    /// A disk of a replica at one of its recovery points.
    case recoveryPoint(any ImageBytes)

    var byteCount: UInt64 {
        switch self {
        case .file(let image): image.byteCount
        case .stored(let bytes): bytes.byteCount
        case .disk(let disk), .template(let disk): disk.byteCount
        case .backup(let disk): disk.byteCount
        case .recoveryPoint(let disk): disk.byteCount
        }
    }

    /// How much room a thin disk needs that begins with it.
    func thinRoom(for disk: VMDisk) async throws -> UInt64 {
        switch self {
        case .file(let image): ThinRoom.first(for: disk.byteCount, used: try await image.thinByteCount())
        case .stored(let bytes): ThinRoom.first(for: disk.byteCount, used: bytes.byteCount)
        case .backup(let disk): ThinRoom.first(for: disk.byteCount, used: disk.thinByteCount)
        case .recoveryPoint(let source):
            ThinRoom.first(for: disk.byteCount, used: try await ThinImage.neededByteCount(for: source) { _ in })
        case .template(let source):
            ThinRoom.first(for: disk.byteCount, used: try await source.thinImage?.neededByteCount() ?? source.byteCount)
        case .disk(let source):
            // The copy of a thin disk includes its snapshots.
            source.thinImage.map { max($0.room.byteCount, ThinRoom.first(for: disk.byteCount)) }
                ?? ThinRoom.first(for: disk.byteCount, used: source.byteCount)
        }
    }

    /// Whether writing it to a thick disk replaces every byte, so that the disk does not have to be zeroed first.
    var overwritesDisk: Bool { if case .backup = self { true } else { false } }

    /// Writes it to the beginning of a disk, durably. The disk must contain only zeros, unless ``overwritesDisk`` is true.
    ///
    /// - Parameter progress: From 0 to 1.
    func write(to disk: any ImageBytes, progress: @escaping @Sendable (Double) -> Void) async throws {
        switch self {
        case .file(let image): try await image.write(to: disk, progress: progress)
        case .stored(let bytes):
            let total = Double(bytes.byteCount)
            try await disk.copy(bytes, isBlank: true) { progress(Double($0) / total) }
        case .recoveryPoint(let source): try await disk.copy(source, isBlank: true) { progress(Double($0) / Double(source.byteCount)) }
        case .disk(let source), .template(let source): try await source.write(to: disk, progress: progress)
        case .backup(let source):
            let total = Double(source.byteCount)
            let end = source.byteCount / UInt64(disk.blockByteCount) * UInt64(disk.blockByteCount)
            if end < disk.byteCount { try await disk.zero(at: end, count: disk.byteCount - end) }
            try await disk.copy(source, isBlank: false) { progress(Double($0) / total) }
        }
    }

    /// The same for a thin disk that is empty.
    func write(to disk: ThinImage, progress: @escaping @Sendable (Double) -> Void) async throws {
        switch self {
        case .file(let image): try await image.write(to: disk, progress: progress)
        case .stored(let bytes):
            let total = Double(bytes.byteCount)
            try await disk.fill(from: bytes) { progress(Double($0) / total) }
        case .recoveryPoint(let source): try await disk.fill(from: source) { progress(Double($0) / Double(source.byteCount)) }
        case .disk(let source): try await source.write(to: disk, progress: progress)
        case .template(let source):
            guard let image = source.thinImage else { return try await source.write(to: disk, progress: progress) }
            let total = Double(image.room.byteCount)
            try await image.write(to: disk) { progress(Double($0) / total) }
        case .backup(let source):
            let total = Double(source.byteCount)
            try await disk.fill(from: source) { progress(Double($0) / total) }
        }
    }
}

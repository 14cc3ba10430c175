/// The initial content of a new disk. See ``GuestDisk/fill(from:progress:)``.
public enum DiskSource: Sendable {
    /// An image file.
    case file(DiskImage)
    /// A raw disk. `thinByteCount` is the size of a thin copy; if it is nil, the disk is read to measure that size.
    case raw(any ImageBytes, thinByteCount: UInt64?)
    /// A raw disk in a backup. It replaces every byte of a thick disk, so that disk does not have to be zeroed first.
    case backup(any ImageBytes, thinByteCount: UInt64)
    /// The current content of a VM's disk, without its snapshots.
    case content(of: GuestDisk)
    /// A VM's disk. The thin copy of a thin disk includes its snapshots.
    case disk(GuestDisk)

    /// The size that the guest sees.
    public var byteCount: UInt64 {
        switch self {
        case .file(let image): image.byteCount
        case .raw(let bytes, _), .backup(let bytes, _): bytes.byteCount
        case .content(let disk), .disk(let disk): disk.byteCount
        }
    }

    /// Whether a thick disk can be filled without ``GuestDisk/create(temporaryDirectory:progress:)``.
    public var overwritesDisk: Bool { if case .backup = self { true } else { false } }

    /// Returns an upper limit of the space that a thin copy uses.
    public func thinByteCount() async throws -> UInt64 {
        switch self {
        case .file(let image): try await image.thinByteCount()
        case .raw(_, let count?), .backup(_, let count): count
        case .raw(let bytes, nil): try await ThinImage.neededByteCount(for: bytes) { _ in }
        case .content(let disk): try await disk.thinImage?.neededByteCount() ?? disk.byteCount
        case .disk(let disk): disk.thinImage?.room.byteCount ?? disk.byteCount
        }
    }
}

/// A thick or thin disk of a VM, as its guest sees it. No QEMU process may write to the disk while you access its content.
///
/// A thin disk needs a helper process, which runs only during a call. When the task is canceled, the call ends the helper and throws.
public struct GuestDisk: Sendable {
    /// The size in the VM definition. The image of a thin disk that was enlarged offline is smaller until the VM starts.
    public let byteCount: UInt64
    private let allocation: any ImageBytes
    /// The image of a thin disk; nil for a thick disk.
    public let thinImage: ThinImage?

    /// Describes a disk without reading it.
    ///
    /// - Parameters:
    ///   - space: All space that is allocated to the disk.
    ///   - isThin: Whether the space contains a qcow2 image.
    ///   - byteCount: The size that the guest sees.
    public init(in space: any ImageBytes, isThin: Bool, byteCount: UInt64) {
        self.byteCount = byteCount
        allocation = space
        thinImage = isThin ? ThinImage(in: space) : nil
    }

    /// The content of a thick disk.
    private var space: any ImageBytes { ResizedBytes(allocation, to: min(byteCount, allocation.byteCount)) }

    // MARK: Random access

    /// Provides the content for reading while `body` runs.
    public nonisolated(nonsending) func withBytes<Value>(
        _ body: nonisolated(nonsending) (any ImageBytes) async throws -> Value
    ) async throws -> Value {
        guard let thinImage else { return try await body(space) }
        return try await thinImage.withGuestBytes(writable: false) { try await body(ResizedBytes($0, to: byteCount)) }
    }

    /// Provides the content for reading and writing while `body` runs. If the disk has grown, open it again for the next access.
    ///
    /// - Parameters:
    ///   - grow: Allocates more space for a thin disk.
    ///   - spareBytes: The allocated space that a thin disk keeps unused.
    ///   - body: Must synchronize the writes that have to be durable.
    public nonisolated(nonsending) func withWritableBytes<Value>(
        grow: @escaping ThinImage.Grow, spareBytes: UInt64 = 0, _ body: nonisolated(nonsending) (any ImageBytes) async throws -> Value
    ) async throws -> Value {
        guard let thinImage else { return try await body(space) }
        let result: Value? = try await thinImage.withGuestBytes(writable: true, grow: grow, spareBytes: spareBytes) {
            $0.byteCount < byteCount ? nil : .some(try await body($0))
        }
        if let result { return result }
        return try await thinImage.resize(to: byteCount, grow: grow).withGuestBytes(
            writable: true, grow: grow, spareBytes: spareBytes, body)
    }

    /// Exports the stored content over NBD while `body` runs. The export has an empty name, and only root can connect.
    public func serve<Value: Sendable>(at socket: String, _ body: @escaping @Sendable () async throws -> Value) async throws -> Value {
        guard let thinImage else { return try await ImageSocket.serve(space, at: socket, for: 0, body) }
        return try await thinImage.serve(at: socket, body)
    }

    // MARK: Creation and bulk copies

    /// Makes the disk empty, whatever its space contained before.
    ///
    /// - Parameter progress: The bytes of a thick disk that have been zeroed.
    public func create(temporaryDirectory: String, progress: @escaping @Sendable (UInt64) -> Void = { _ in }) async throws {
        guard let thinImage else { return try await allocation.zero(at: 0, count: allocation.byteCount, progress: progress) }
        try await thinImage.make(byteCount: byteCount, in: temporaryDirectory)
    }

    /// Copies content durably to the beginning of the empty disk. A thin disk must have the space for ``DiskSource/thinByteCount()``.
    ///
    /// - Parameter progress: From 0 to 1.
    public func fill(from source: DiskSource, progress: @escaping @Sendable (Double) -> Void) async throws {
        let format = thinImage == nil ? "raw" : "qcow2"
        switch source {
        case .file(let image): try await image.write(to: allocation, format: format, progress: progress)
        case .raw(let bytes, _), .backup(let bytes, _):
            let report: @Sendable (UInt64) -> Void = { progress(Double($0) / Double(bytes.byteCount)) }
            if let thinImage { return try await thinImage.fill(from: bytes, progress: report) }
            let end = bytes.byteCount / UInt64(allocation.blockByteCount) * UInt64(allocation.blockByteCount)
            if source.overwritesDisk, end < allocation.byteCount { try await allocation.zero(at: end, count: allocation.byteCount - end) }
            try await allocation.copy(bytes, isBlank: !source.overwritesDisk, progress: report)
        case .content(let disk), .disk(let disk):
            guard let image = disk.thinImage else { return try await fill(from: .raw(disk.space, thinByteCount: nil), progress: progress) }
            if case .disk = source, let thinImage { return try await image.copy(to: thinImage, progress: progress) }
            try await image.write(to: allocation, format: format, progress: progress)
        }
    }

    /// Copies the content durably to a raw file or disk that contains only zeros. It reports progress from 0 to 1.
    public func write(to target: any ImageBytes, progress: @escaping @Sendable (Double) -> Void) async throws {
        try await GuestDisk(in: target, isThin: false, byteCount: target.byteCount).fill(from: .content(of: self), progress: progress)
    }
}

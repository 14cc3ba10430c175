/// A thick or thin disk of a VM, as its guest sees it. No QEMU process may write to the disk while you access its content.
///
/// A thin disk needs a helper process, which runs only during a call. When the task is canceled, the call ends the helper and throws.
public struct GuestDisk: Sendable {
    /// The size in the VM definition. The image of a thin disk that was enlarged offline is smaller until the VM starts.
    public let byteCount: UInt64
    private let space: any ImageBytes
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
        self.space = isThin ? space : ResizedBytes(space, to: min(byteCount, space.byteCount))
        thinImage = isThin ? ThinImage(in: space) : nil
    }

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

    // MARK: Bulk copies

    /// Copies the content durably to a raw disk that contains only zeros. It reports progress from 0 to 1.
    public func write(to target: any ImageBytes, progress: @escaping @Sendable (Double) -> Void) async throws {
        if let thinImage { return try await thinImage.write(to: target, progress: progress) }
        try await target.copy(space, isBlank: true) { progress(Double($0) / Double(byteCount)) }
    }

    /// Copies the content and any snapshots durably to an empty thin disk. It reports progress from 0 to 1.
    public func write(to target: ThinImage, progress: @escaping @Sendable (Double) -> Void) async throws {
        if let thinImage { return try await thinImage.copy(to: target, progress: progress) }
        try await target.fill(from: space) { progress(Double($0) / Double(byteCount)) }
    }
}

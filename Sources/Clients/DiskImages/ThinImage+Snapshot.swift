extension ThinImage {
    /// Provides the content of a snapshot for reading. Its clusters do not change, so QEMU may write to the image meanwhile.
    ///
    /// - Parameters:
    ///   - byteCount: At most the size of the disk when the snapshot was taken.
    ///   - validate: Runs after each read, and throws if the snapshot may have been deleted or moved.
    public nonisolated(nonsending) func withSnapshot<Value>(
        _ name: String, byteCount: UInt64, validate: @escaping @Sendable () async throws -> Void,
        _ body: nonisolated(nonsending) (any ImageBytes) async throws -> Value
    ) async throws -> Value {
        try await ThinImage(in: SnapshotSource(image: room, guestByteCount: byteCount, validate: validate))
            .withGuestBytes(writable: false, snapshot: name, body)
    }
}

/// A read-only qcow2 image whose header shows the size of a snapshot.
///
/// `qemu-nbd` exports a snapshot with the current size of the disk, which can be smaller. QEMU never shortens the L1 table, so the
/// header is valid with any earlier size.
private struct SnapshotSource: ImageBytes {
    private static let sizeField = 24..<32
    private static var readOnly: ImageProblem { ImageProblem("The snapshot", "is read-only.") }

    let image: any ImageBytes
    let guestByteCount: UInt64
    let validate: @Sendable () async throws -> Void

    var byteCount: UInt64 { image.byteCount }
    var blockByteCount: Int { image.blockByteCount }

    func read(at offset: UInt64, count: Int) async throws -> [UInt8] {
        var bytes = try await image.read(at: offset, count: count)
        try await validate()
        if offset == 0, count >= Self.sizeField.upperBound {
            bytes.replaceSubrange(Self.sizeField, with: withUnsafeBytes(of: guestByteCount.bigEndian) { [UInt8]($0) })
        }
        return bytes
    }

    func write(_ bytes: [UInt8], at offset: UInt64) async throws { throw Self.readOnly }
    func zero(at offset: UInt64, count: UInt64) async throws { throw Self.readOnly }
    func synchronize() async throws {}
}

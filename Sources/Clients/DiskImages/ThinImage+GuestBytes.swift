import Executors
import Foundation
import NBDClient
import Processes

extension ThinImage {
    /// Enlarges the image's space to a total of at least `minimum` bytes, and returns all of it. The write that needs the space waits.
    public typealias Grow = @Sendable (_ minimum: UInt64) async throws -> any ImageBytes

    /// Provides the disk as its guest sees it, through `qemu-nbd`. When this call returns, all writes are durable and the image is closed.
    ///
    /// `snapshot` selects a snapshot for reading. See ``withSnapshot(_:byteCount:validate:_:)``.
    public nonisolated(nonsending) func withGuestBytes<Value>(
        writable: Bool, grow: Grow? = nil, spareBytes: UInt64 = 0, snapshot: String? = nil,
        _ body: nonisolated(nonsending) (any ImageBytes) async throws -> Value
    ) async throws -> Value {
        let path = "/tmp/apus-thin-\(UUID().uuidString).sock"
        let listener = try ImageTool.listenerForExport(at: path)
        defer { unlink(path) }
        let (space, client) = (GrowingBytes(room, grow: grow, spareBytes: spareBytes), NBDDisk())
        // This is not a child task, because a cancellation would kill qemu-nbd and leak clusters in the image. It is awaited below.
        let server = Task { await Result(of: { try await Self.export(space, writable: writable, snapshot: snapshot, listener: listener) }) }
        var isConnected = false
        let result: Result<Value, any Error>
        do {
            let byteCount = try await client.connect(to: path, user: geteuid(), timeoutSeconds: 120)
            isConnected = true
            unlink(path)
            let disk = GuestBytes(client: client, space: space, byteCount: byteCount)
            let value = try await withTaskCancellationHandler {
                try await body(disk)
            } onCancel: {
                // A read-only image needs no clean shutdown. Killing qemu-nbd also ends the request in progress.
                if !writable { server.cancel() }
            }
            if writable { try await disk.synchronize() }
            result = .success(value)
        } catch { result = .failure(error) }
        // qemu-nbd exits when its client disconnects.
        await client.disconnect()
        let deadline = SharedTimer(at: .now + .seconds(30)) { server.cancel() }
        let exit = await server.value
        deadline.cancel()
        if !writable { try Task.checkCancellation() }
        if !isConnected { try exit.get() }
        let value = try result.get()
        try exit.get()
        return value
    }

    /// Enlarges the disk as its guest sees it, durably. It is safe to repeat. The image must not be open.
    ///
    /// - Parameter allowsShrinking: Whether a smaller size discards the end of the disk. Snapshots keep their size.
    /// - Returns: The image in its space, which may have grown.
    @discardableResult
    public func resize(to byteCount: UInt64, allowsShrinking: Bool = false, grow: Grow? = nil) async throws -> ThinImage {
        let command = ["resize", "-q"] + (allowsShrinking ? ["--shrink"] : [])
        let space = GrowingBytes(room, grow: grow)
        try await ImageTool.serving(space) { input in
            let result = try await Confinement.process("qemu-img", command + [ImageTool.name(.input, "qcow2"), String(byteCount)])
                .run(input: .transferred(input))
            guard result.isSuccess else {
                throw ImageProblem("The thin disk", "cannot be resized: \(ImageTool.Refusal(result.errors).words).")
            }
        }
        try await space.synchronize()
        return ThinImage(in: space.space)
    }

    /// Whether the image has snapshots. It reads only the header, and starts no process.
    public func hasSnapshots() async throws -> Bool { try await readHeader().snapshotCount > 0 }

    /// The same image, for snapshot operations whose tables may need more space.
    public func growing(with grow: @escaping Grow) -> ThinImage { ThinImage(in: GrowingBytes(room, grow: grow)) }

    /// The size that the guest sees, from `size` in the header.
    public func guestByteCount() async throws -> UInt64 { try await readHeader().guestByteCount }

    /// Runs `qemu-nbd` for one client.
    private static func export(_ space: GrowingBytes, writable: Bool, snapshot: String?, listener: Int32) async throws {
        let selection: [String] = snapshot.map { ["--load-snapshot=snapshot.name=\($0)"] } ?? []
        let arguments = [writable ? "--cache=writeback" : "--read-only"] + selection + [ImageTool.name(.output, "qcow2")]
        do { try await ImageTool.export(space, arguments, listener: listener) } catch let refusal as ImageTool.Refusal {
            throw ImageProblem("The thin disk", "cannot be accessed: \(refusal.words).")
        }
    }
}

private struct GuestBytes: ImageBytes {
    let client: NBDDisk
    let space: GrowingBytes
    let byteCount: UInt64
    let blockByteCount = 512

    func read(at offset: UInt64, count: Int) async throws -> [UInt8] { try await send { try await client.read(at: offset, count: count) } }
    func write(_ bytes: [UInt8], at offset: UInt64) async throws { try await send { try await client.write(bytes, at: offset) } }
    func zero(at offset: UInt64, count: UInt64) async throws { try await send { try await client.zero(at: offset, count: count) } }
    func synchronize() async throws { try await send { try await client.flush() } }

    func run(at offset: UInt64) async -> ImageRun {
        // After an error the range counts as data. The read that follows reports the error.
        guard offset < byteCount, let extent = try? await client.firstExtent(at: offset, count: byteCount - offset),
            extent.length > 0
        else { return ImageRun(isZero: false, end: byteCount) }
        return ImageRun(isZero: extent.isZero, end: offset + extent.length)
    }

    private func send<Value>(_ request: () async throws -> Value) async throws -> Value {
        do { return try await request() } catch { throw space.takeError() ?? error }
    }
}

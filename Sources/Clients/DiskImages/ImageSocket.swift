import ByteStreams
import Executors
import Foundation
import UnixSockets

/// A Unix socket at which programs open a disk, by NBD with an empty name.
public enum ImageSocket {
    /// Serves a disk for as long as `body` runs.
    ///
    /// - Parameters:
    ///   - path: At most 107 bytes; gone afterwards.
    ///   - user: Who may connect, besides root.
    ///   - offersBlockStatus: Must be false for the source of a `block-stream` job. If a block status request to it fails, QEMU completes
    ///     the read without data and without an error.
    /// - Throws: What went wrong with the disk before anything that `body` throws.
    public static func serve<Result: Sendable>(
        _ image: any ImageBytes, at path: String, for user: uid_t, offersBlockStatus: Bool = true,
        _ body: @escaping @Sendable () async throws -> Result
    ) async throws -> Result {
        try await serve(ImageServer(image, offersBlockStatus: offersBlockStatus), at: path, for: user, body)
    }

    static func serve<Result: Sendable>(
        _ server: ImageServer, at path: String, for user: uid_t, _ body: @escaping @Sendable () async throws -> Result
    ) async throws -> Result {
        let listener = try listen(at: path, for: user)
        defer { unlink(path) }
        do {
            return try await race(body) {
                try await withThrowingDiscardingTaskGroup { connections in
                    while let stream = try await accept(on: listener.number, every: .milliseconds(20)) {
                        connections.addTask { await server.serve(stream) }
                    }
                }
                return nil
            }
        } catch { throw server.problem ?? error }
    }

    /// Waits for a connection to a non-blocking listener. Returns nil if the task is canceled.
    static func accept(on listener: Int32, every interval: Duration) async throws -> ByteStream? {
        guard !Task.isCancelled else { return nil }
        return try await poll(within: nil, every: interval) {
            let connection = Foundation.accept(listener, nil, nil)
            return connection >= 0 ? try await ByteStream.adopt(connection) : nil
        }
    }

    /// The same for several.
    ///
    /// - Parameters:
    ///   - prefix: Of the paths of their sockets, which follow from the order of their names.
    ///   - body: Gets these paths, by the names of the disks.
    public static func serve<Result: Sendable>(
        _ images: [String: any ImageBytes], at prefix: String, for user: uid_t, offersBlockStatus: Bool = true,
        _ body: @escaping @Sendable ([String: String]) async throws -> Result
    ) async throws -> Result {
        @Sendable func serve(_ left: ArraySlice<(key: String, value: any ImageBytes)>, _ paths: [String: String]) async throws -> Result {
            guard let next = left.first else { return try await body(paths) }
            let path = "\(prefix)\(paths.count).sock"
            return try await Self.serve(next.value, at: path, for: user, offersBlockStatus: offersBlockStatus) {
                try await serve(left.dropFirst(), paths.merging([next.key: path]) { $1 })
            }
        }
        return try await serve(images.sorted { $0.key < $1.key }[...], [:])
    }

    static func listen(at path: String, for user: uid_t) throws(ImageProblem) -> FileDescriptorOwner {
        do { return FileDescriptorOwner(try UnixSocket.listen(at: path, mode: 0o600, owner: user)) } catch {
            throw ImageProblem(path, "cannot be served: \(error).")
        }
    }
}

import Executors
import Foundation
import NBDClient

/// The plaintext of a LUKS container. A `qemu-nbd` helper encrypts and decrypts it.
///
/// The helper starts with the first request, and ends when this object is released. It caches nothing, so other readers and writers
/// can use the container at the same time, and a helper that fails is replaced at the next request.
///
/// Space that was never written, or that was zeroed in the container, reads as random data.
public actor LUKSBytes: ImageBytes {
    /// The range of one request to write zeros, which QEMU encrypts like other data.
    private static let zeroStep: UInt64 = 8 << 20

    public nonisolated let byteCount: UInt64
    public nonisolated let blockByteCount: Int
    private nonisolated let container: any ImageBytes
    private let passphrase: String
    private let gate = SerialGate()
    private var helper: Helper?

    /// Describes the plaintext without reading the container.
    public init(in container: any ImageBytes, passphrase: String) {
        byteCount = container.byteCount - min(container.byteCount, LUKSHeader.byteCount)
        blockByteCount = container.blockByteCount
        self.container = container
        self.passphrase = passphrase
    }

    /// Creates a container for temporary data, with a random passphrase that exists only in memory.
    public static func temporary(in container: any ImageBytes) async throws -> LUKSBytes {
        let passphrase = Data((0..<32).map { _ in UInt8.random(in: .min ... .max) }).base64EncodedString()
        try await LUKSHeader.write(to: container, passphrases: [passphrase])
        return LUKSBytes(in: container, passphrase: passphrase)
    }

    /// Starts the helper and unlocks the container now, so that the first request does not wait for it.
    public func unlock() async throws { try await send(at: 0, count: 0) { _ in } }

    public func read(at offset: UInt64, count: Int) async throws -> [UInt8] {
        try await send(at: offset, count: UInt64(count)) { try await $0.read(at: offset, count: count) }
    }

    public func write(_ bytes: [UInt8], at offset: UInt64) async throws {
        try await send(at: offset, count: UInt64(bytes.count)) { try await $0.write(bytes, at: offset) }
    }

    public func zero(at offset: UInt64, count: UInt64) async throws { try await zero(at: offset, count: count) { _ in } }

    public func zero(at offset: UInt64, count: UInt64, progress: @escaping @Sendable (UInt64) -> Void) async throws {
        for done in stride(from: 0, to: count, by: Int(Self.zeroStep)) {
            let length = min(Self.zeroStep, count - done)
            try await send(at: offset + done, count: length) { try await $0.zero(at: offset + done, count: length) }
            progress(done + length)
        }
    }

    /// Flushes the container, which has every write that has completed.
    public func synchronize() async throws { try await container.synchronize() }

    // MARK: The helper

    private func send<Value: Sendable>(
        at offset: UInt64, count: UInt64, _ request: @escaping @Sendable (NBDDisk) async throws -> Value
    ) async throws -> Value {
        guard offset <= byteCount, count <= byteCount - offset else {
            throw EncryptionFailure("A request for \(count) bytes at \(offset) exceeds the \(byteCount) bytes of encrypted data.")
        }
        return try await gate.run { try await self.execute(request) }
    }

    private func execute<Value: Sendable>(_ request: @Sendable (NBDDisk) async throws -> Value) async throws -> Value {
        try Task.checkCancellation()
        let current = if let helper { helper } else { try await Helper.start(container, passphrase: passphrase) }
        helper = current
        do { return try await request(current.client) } catch {
            // No write to the container may be in progress when the caller learns of the failure.
            helper = nil
            current.server.cancel()
            _ = await current.server.result
            throw current.space.takeError() ?? EncryptionFailure("The encryption helper qemu-nbd failed: \(error). Repeat the operation.")
        }
    }

    /// One `qemu-nbd` process with its client.
    private final class Helper: Sendable {
        let client = NBDDisk()
        /// Records the errors of the container. It cannot grow.
        let space: GrowingBytes
        let server: Task<Void, any Error>

        private init(_ space: GrowingBytes, _ server: Task<Void, any Error>) { (self.space, self.server) = (space, server) }
        deinit { server.cancel() }

        static func start(_ container: any ImageBytes, passphrase: String) async throws -> Helper {
            let path = "/tmp/apus-luks-\(UUID().uuidString).sock"
            let listener = try ImageTool.listenerForExport(at: path)
            defer { unlink(path) }
            let space = GrowingBytes(container, grow: nil)
            // The helper never flushes, because `synchronize` goes directly to the container.
            let arguments = ["--cache=unsafe", ImageTool.name(.output, "luks", options: [#""key-secret":"\#(ImageTool.secretID)""#])]
            let helper = Helper(space, Task { try await ImageTool.export(space, arguments, listener: listener, secret: passphrase) })
            do { _ = try await helper.client.connect(to: path, user: geteuid(), timeoutSeconds: 120) } catch {
                // A helper that cannot unlock the container exits with the reason.
                let deadline = SharedTimer(at: .now + .seconds(5)) { helper.server.cancel() }
                defer { deadline.cancel() }
                var reason = "\(error)"
                if case .failure(let refusal as ImageTool.Refusal) = await helper.server.result { reason = refusal.words }
                throw space.takeError()
                    ?? EncryptionFailure("Failed to unlock the encrypted data: \(reason). Its key is wrong, or its LUKS header is damaged.")
            }
            return helper
        }
    }
}

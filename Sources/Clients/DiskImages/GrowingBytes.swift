import Executors
import Synchronization

/// The space of a thin disk, which grows when a write passes its end. It reports a large size, because an NBD export cannot be resized.
final class GrowingBytes: ImageBytes {
    let byteCount: UInt64
    let blockByteCount: Int
    private let allocated: Mutex<any ImageBytes>
    private let lastError = Mutex<(any Error)?>(nil)
    private let grow: ThinImage.Grow?
    private let spareBytes: UInt64
    private let gate = SerialGate()

    /// - Parameter spareBytes: The space that must remain after the end of each write.
    init(_ space: any ImageBytes, grow: ThinImage.Grow?, spareBytes: UInt64 = 0) {
        self.spareBytes = spareBytes
        byteCount = space.byteCount + (64 << 40)
        blockByteCount = space.blockByteCount
        allocated = Mutex(space)
        self.grow = grow
    }

    /// Returns and clears the cause of the last failure. NBD reports only an error number.
    func takeError() -> (any Error)? { lastError.withLock { $0.take() } }

    func read(at offset: UInt64, count: Int) async throws -> [UInt8] {
        try await access { try await ResizedBytes($0, to: byteCount).read(at: offset, count: count) }
    }

    func write(_ bytes: [UInt8], at offset: UInt64) async throws {
        try await access(upTo: offset + UInt64(bytes.count) + spareBytes) { try await $0.write(bytes, at: offset) }
    }

    func zero(at offset: UInt64, count: UInt64) async throws {
        try await access(upTo: offset + count + spareBytes) { try await $0.zero(at: offset, count: count) }
    }

    func synchronize() async throws { try await access { try await $0.synchronize() } }

    /// The space that is allocated now.
    var space: any ImageBytes { allocated.withLock { $0 } }

    private func access<Value>(upTo end: UInt64 = 0, _ body: (any ImageBytes) async throws -> Value) async throws -> Value {
        do {
            if end > space.byteCount { try await gate.run { try await enlarge(to: end) } }
            return try await body(space)
        } catch {
            lastError.withLock { $0 = error }
            throw error
        }
    }

    private func enlarge(to end: UInt64) async throws {
        guard end > space.byteCount else { return }
        guard let larger = try await grow?(end), larger.byteCount >= end else {
            throw ImageProblem("The thin disk", "cannot grow to \(end) bytes. Free space on its volume.")
        }
        allocated.withLock { $0 = larger }
    }
}

import ClusterAPI
import DiskImages
import NodeContext
import Synchronization

/// Stops the node service's writes to a replica that another node has taken over.
///
/// A volume rejects the writes of a fenced node only until the node registers again. The node therefore raises this fence first,
/// just as it stops the QEMU of a reassigned VM.
final class WriteFence: Sendable {
    private struct State {
        var lowestEpoch: UInt64 = 0
        /// The ownership epoch of each write in progress.
        var writes: [UInt64] = []
    }

    private let state = Mutex(State())

    /// Performs a write under an ownership epoch. It ignores cancellation, so that the write cannot take effect after the call.
    func write(under epoch: UInt64, _ body: @escaping @Sendable () async throws -> Void) async throws {
        try state.withLock { state in
            guard epoch >= state.lowestEpoch else { throw APIError(.refused, "The replica was assigned to another node.") }
            state.writes.append(epoch)
        }
        defer { state.withLock { state in _ = state.writes.firstIndex(of: epoch).map { state.writes.remove(at: $0) } } }
        try await toItsEnd(body)
    }

    /// Allows writes under an epoch that was just verified. A replica that was deleted and created again can have a lower epoch.
    func admit(_ epoch: UInt64) { state.withLock { $0.lowestEpoch = epoch } }

    /// Rejects all further writes of earlier epochs.
    ///
    /// - Returns: Whether none of them is still in progress.
    func raise(to epoch: UInt64) -> Bool {
        state.withLock { state in
            state.lowestEpoch = max(state.lowestEpoch, epoch)
            return state.writes.allSatisfy { $0 >= epoch }
        }
    }
}

/// A disk whose writes pass through a check.
struct GuardedBytes: ImageBytes {
    let base: any ImageBytes
    let guarding: @Sendable (_ write: @escaping @Sendable () async throws -> Void) async throws -> Void

    var byteCount: UInt64 { base.byteCount }
    var blockByteCount: Int { base.blockByteCount }

    func read(at offset: UInt64, count: Int) async throws -> [UInt8] { try await base.read(at: offset, count: count) }
    func write(_ bytes: [UInt8], at offset: UInt64) async throws { try await guarding { try await base.write(bytes, at: offset) } }
    func synchronize() async throws { try await base.synchronize() }

    func zero(at offset: UInt64, count: UInt64) async throws {
        let step = 64 << 20
        for start in stride(from: offset, to: offset + count, by: step) {
            try await guarding { try await base.zero(at: start, count: min(UInt64(step), offset + count - start)) }
        }
    }
}

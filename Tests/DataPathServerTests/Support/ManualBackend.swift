import ClusterModel
import EmulatedDisks
import Synchronization
import Testing

/// A backend of 1 MiB whose operations complete when the test says so.
final class ManualBackend: BlockBackend {
    private struct Pending {
        var operation: BackendOperation
        var completion: @Sendable (BlockResult) -> Void
    }

    let properties = BlockProperties(
        id: DiskID("naa.6123456789abcdef0123456789abcdef"), product: "Manual", byteCount: 1 << 20, isThin: true, hasWriteCache: false,
        supportsReservations: true)
    private let pending = Mutex<[Pending]>([])
    private let reason = Mutex<String?>(nil)
    private let respond: @Sendable (BackendOperation) -> BlockResult?

    /// - Parameter respond: Returns the result of an operation that completes at once.
    init(respond: @escaping @Sendable (BackendOperation) -> BlockResult? = { _ in nil }) { self.respond = respond }

    var loss: String? {
        get { reason.withLock { $0 } }
        set { reason.withLock { $0 = newValue } }
    }
    var operations: [BackendOperation] { pending.withLock { $0.map(\.operation) } }

    func submit(_ operation: BackendOperation, completion: @escaping @Sendable (BlockResult) -> Void) {
        if let result = respond(operation) { return completion(result) }
        pending.withLock { $0.append(Pending(operation: operation, completion: completion)) }
    }

    func completeFirst(_ result: BlockResult = .success) throws {
        try #require(!operations.isEmpty)
        pending.withLock { $0.removeFirst() }.completion(result)
    }

    func close() { precondition(operations.isEmpty, "closed with pending operations") }
}

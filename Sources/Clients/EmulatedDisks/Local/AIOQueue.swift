import CLocalDisk
import Foundation

/// Executes the reads and writes of a local file with Linux AIO on the thread of an event loop (decision 0106).
///
/// Operations that would block, or that the kernel completes only in part, go to the worker threads of the backend. This happens only after
/// the kernel has released the operation, so two copies of a write are never in flight. Only one thread may use the queue.
public final class AIOQueue {
    private struct Pending {
        let operation: BackendOperation
        let byteCount: Int
        let completion: @Sendable (BlockResult) -> Void
    }

    static let depth = Int(CLOCAL_AIO_DEPTH)
    private let backend: LocalBackend
    private let event: Int32
    private let context: UInt
    /// Indexed by the tag of the request.
    private var slots = [Pending?](repeating: nil, count: depth)
    private var freeSlots = Array(0..<depth)
    private var unsubmitted: [clocal_aio_request] = []
    private var results = [clocal_aio_result](repeating: clocal_aio_result(), count: depth)
    /// False if the file system rejects `RWF_NOWAIT`.
    private var isSupported = true

    /// Returns nil if the kernel provides no AIO context, for example at the limit `fs.aio-max-nr`.
    init?(_ backend: LocalBackend, signaling event: Int32) {
        var context: UInt = 0
        guard clocal_aio_create(&context) == 0 else { return nil }
        (self.backend, self.event, self.context) = (backend, event, context)
    }

    /// Destroying a context blocks for a grace period of the kernel. It fails only for an invalid context.
    deinit { Thread.detachNewThread { [context] in clocal_aio_destroy(context) } }

    /// Whether operations wait for ``submit()``.
    public var needsSubmit: Bool { !unsubmitted.isEmpty }

    /// Accepts an operation under the contract of ``BlockBackend/submit(_:completion:)``.
    func add(_ operation: BackendOperation, completion: @escaping @Sendable (BlockResult) -> Void) {
        guard isSupported, var request = Self.request(for: operation), let slot = freeSlots.popLast() else {
            return backend.submit(operation, completion: completion)
        }
        request.tag = UInt64(slot)
        slots[slot] = Pending(operation: operation, byteCount: request.length, completion: completion)
        unsubmitted.append(request)
    }

    /// Passes the accepted operations to the kernel as one batch.
    public func submit() {
        while needsSubmit {
            let count = Int(clocal_aio_submit(context, backend.file.descriptor, event, unsubmitted, Int32(unsubmitted.count)))
            if count > 0 {
                unsubmitted.removeFirst(count)
                continue
            }
            // The kernel has not started the first request. If the cause persists, the worker thread reports it.
            if errno == EOPNOTSUPP { isSupported = false }
            let pending = release(unsubmitted.removeFirst().tag)
            backend.submit(pending.operation, completion: pending.completion)
        }
    }

    /// Runs the completions of finished operations. Call it after each read of the eventfd.
    public func collect() {
        guard freeSlots.count + unsubmitted.count < Self.depth else { return }
        let count = Int(clocal_aio_collect(context, &results))
        precondition(count >= 0, "io_getevents failed with error \(errno)")
        for index in 0..<count {
            let (pending, status) = (release(results[index].tag), Int(results[index].status))
            if status == pending.byteCount {
                pending.completion(.success)
            } else if status >= 0 || [EAGAIN, EINTR, EOPNOTSUPP].contains(Int32(-status)) {
                backend.submit(pending.operation, completion: pending.completion)
            } else {
                let verb = if case .read = pending.operation { "read" } else { "write to" }
                pending.completion(backend.result(of: EmulatedDiskError(cannot: "\(verb) \(backend.file.path)", code: Int32(-status))))
            }
        }
    }

    private func release(_ tag: UInt64) -> Pending {
        guard let pending = slots[Int(tag)].take() else { preconditionFailure("AIO request \(tag) completed twice") }
        freeSlots.append(Int(tag))
        return pending
    }

    /// Returns nil for an operation that needs a flush or a bounce buffer, or that transfers no data.
    private static func request(for operation: BackendOperation) -> clocal_aio_request? {
        func request(_ offset: UInt64, _ memory: UnsafeRawBufferPointer, isWrite: Bool) -> clocal_aio_request? {
            guard Int(bitPattern: memory.baseAddress) % AlignedBuffer.alignment == 0 else { return nil }
            return clocal_aio_request(
                tag: 0, offset: LocalDiskStore.dataOffset + offset, data: memory.baseAddress, length: memory.count, is_write: isWrite)
        }
        return switch operation {
        case .read(let offset, let memory): request(offset, UnsafeRawBufferPointer(memory), isWrite: false)
        case .write(let offset, let memory, isDurable: false): request(offset, memory, isWrite: true)
        default: nil
        }
    }
}

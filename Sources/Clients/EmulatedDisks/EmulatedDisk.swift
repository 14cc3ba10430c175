import Foundation
import SCSI
import Synchronization

/// A SCSI target with one disk at LUN 0, on top of a ``BlockBackend``. No method blocks.
///
/// A backend cannot abort an operation. Resets and ``close(completion:)`` therefore wait for all earlier commands.
public final class EmulatedDisk: Sendable {
    /// The outcome of a command.
    public struct Completion: Sendable {
        public var answer = SessionCommand.Answer(status: .good)
        /// The cause of a backend error.
        public var problem: String?

        public static let aborted = Completion(answer: .init(status: .taskAborted))
    }

    private struct State {
        var lastNumber: UInt64 = 0
        var pending: Set<UInt64> = []
        var waiters: [Waiter] = []
        var isClosed = false
    }
    private struct Waiter {
        var commands: Set<UInt64>
        var resume: @Sendable () -> Void
    }
    /// The caller keeps the memory valid, and does not access it, until the completion.
    private struct Request: @unchecked Sendable {
        var number: UInt64
        var memory: UnsafeMutableRawBufferPointer
        var completion: @Sendable (Completion) -> Void
    }

    private let backend: any BlockBackend
    private let properties: BlockProperties
    private let byteCount: Atomic<UInt64>
    private let state = Mutex(State())

    /// Takes ownership of a backend.
    public init(_ backend: any BlockBackend) {
        self.backend = backend
        properties = backend.properties
        byteCount = Atomic(backend.properties.byteCount)
    }
    deinit { close() }

    /// Why the disk accepts no more commands; nil while it does.
    public var loss: String? { state.withLock { $0.isClosed } ? "the session was closed" : backend.loss }

    /// The ``loss``, as soon as all commands have completed.
    public var finalLoss: String? { loss.flatMap { state.withLock(\.pending.isEmpty) ? $0 : nil } }

    /// See ``BlockBackend/makeQueue(signaling:)``.
    public func makeQueue(signaling event: Int32) -> AIOQueue? { backend.makeQueue(signaling: event) }

    /// Starts a command.
    ///
    /// - Parameters:
    ///   - memory: The data to write, or the buffer for the reply. It must stay valid until the completion.
    ///   - queue: The queue of this disk. The caller must drive it until the completion.
    ///   - completion: Called once, on any thread.
    /// - Returns: False after a ``loss``. The completion is then not called.
    public func execute(
        _ block: [UInt8], on lun: LogicalUnitNumber, memory: UnsafeMutableRawBufferPointer?, queue: AIOQueue? = nil,
        completion: @escaping @Sendable (Completion) -> Void
    ) -> Bool {
        guard let request = begin(memory, completion) else { return false }
        switch EmulatedCommand(block, on: lun, memory: request.memory, properties) {
        case .reply(let data): finish(request, data: data)
        case .reject(let reason): reject(request, reason)
        case .submit(let operation, let end) where end <= byteCount.load(ordering: .relaxed):
            if let queue { queue.add(operation) { [self] in finish(request, result: $0) } } else { submit(operation, for: request) }
        case .submit(let operation, let end):
            // Another client may have grown the disk.
            backend.submit(.refreshSize) { [self] result in
                guard case .size(let size) = result else { return finish(request, result: result) }
                byteCount.store(size, ordering: .relaxed)
                if end <= size { submit(operation, for: request) } else { reject(request, .outOfRange) }
            }
        }
        return true
    }

    /// Starts a LOGICAL UNIT RESET: waits for the earlier commands, and then for the barrier of the backend.
    ///
    /// - Returns: False after a ``loss``. The completion is then not called.
    public func reset(_ lun: LogicalUnitNumber, completion: @escaping @Sendable (Completion) -> Void) -> Bool {
        guard let request = begin(nil, completion) else { return false }
        if lun == .zero {
            afterCommands(before: request.number) { [self] in submit(.barrier, for: request) }
        } else {
            reject(request, .unsupportedUnit)
        }
        return true
    }

    /// Rejects new commands, and closes the backend after the pending ones.
    public func close(completion: @escaping @Sendable () -> Void = {}) {
        guard !state.withLock({ exchange(&$0.isClosed, with: true) }) else { return completion() }
        afterCommands(before: .max) { [backend] in
            Thread.detachNewThread {
                backend.close()
                completion()
            }
        }
    }

    private func begin(_ memory: UnsafeMutableRawBufferPointer?, _ completion: @escaping @Sendable (Completion) -> Void) -> Request? {
        let number = state.withLock { state -> UInt64? in
            // Under the lock, so that no command starts after another thread has read ``finalLoss``.
            guard !state.isClosed, backend.loss == nil else { return nil }
            state.lastNumber += 1
            state.pending.insert(state.lastNumber)
            return state.lastNumber
        }
        return number.map { Request(number: $0, memory: memory ?? .init(start: nil, count: 0), completion: completion) }
    }

    private func afterCommands(before number: UInt64, _ resume: @escaping @Sendable () -> Void) {
        let isIdle = state.withLock { state in
            let earlier = state.pending.filter { $0 < number }
            if !earlier.isEmpty { state.waiters.append(Waiter(commands: earlier, resume: resume)) }
            return earlier.isEmpty
        }
        if isIdle { resume() }
    }

    private func submit(_ operation: BackendOperation, for request: Request) {
        backend.submit(operation) { [self] in finish(request, result: $0) }
    }

    private func finish(_ request: Request, result: BlockResult) {
        switch result {
        case .success: finish(request, Completion())
        case .size(let size):
            byteCount.store(size, ordering: .relaxed)
            finish(request, data: EmulatedReplies.capacity(size, properties))
        case .keys(let keys): finish(request, data: EmulatedReplies.keys(keys))
        case .reservation(let current): finish(request, data: EmulatedReplies.reservation(current))
        case .reservationConflict: finish(request, Completion(answer: .init(status: .reservationConflict)))
        case .noSpace: fail(request, .dataProtect, 0x2707, problem: "The storage is full. Free space on its file system or pool.")
        case .unsupported: reject(request, .invalidField)
        case .failure(let problem): fail(request, .hardwareError, 0x4400, problem: problem)
        }
    }

    private func finish(_ request: Request, data: [UInt8]) {
        request.memory.copyBytes(from: data.prefix(request.memory.count))
        finish(request, Completion(answer: .init(status: .good, missingByteCount: max(request.memory.count - data.count, 0))))
    }

    private func reject(_ request: Request, _ reason: EmulatedCommand.Rejection) { fail(request, .illegalRequest, reason.rawValue) }

    private func fail(_ request: Request, _ key: SCSISense.Key, _ code: UInt16, problem: String? = nil) {
        finish(request, Completion(answer: .init(status: .checkCondition, sense: SCSISense(key: key, code: code)), problem: problem))
    }

    private func finish(_ request: Request, _ completion: Completion) {
        request.completion(completion)
        let ready = state.withLock { state -> [Waiter] in
            state.pending.remove(request.number)
            guard !state.waiters.isEmpty else { return [] }
            for index in state.waiters.indices { state.waiters[index].commands.remove(request.number) }
            defer { state.waiters.removeAll(where: \.commands.isEmpty) }
            return state.waiters.filter(\.commands.isEmpty)
        }
        for waiter in ready { waiter.resume() }
    }
}

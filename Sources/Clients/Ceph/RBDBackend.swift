import CCeph
import ClusterModel
import EmulatedDisks
import Foundation
import ReservationRules
import SCSI
import Synchronization

/// An RBD image with emulated persistent reservations (decision 0080).
///
/// A blocklisted RADOS client cannot even read. The backend therefore replaces it, and then behaves like a preempted SCSI nexus:
/// it can read and register again, and its writes cause a reservation conflict.
public final class RBDBackend: BlockBackend {
    public let properties: BlockProperties
    private let image: RBDImage
    private let fenceSteps: [FenceStep]
    /// The current client, or the reason why there is none.
    private let client: Mutex<Result<RBDClient, CephError>>
    /// Serializes table operations and the replacement of the client.
    private let control = DispatchQueue(label: "rbd-control")
    /// Fences have their own queue, because every heartbeat reads the keys.
    private let fencing = DispatchQueue(label: "rbd-fencing")
    private let monitor = FullPoolMonitor()
    /// The size of the image when it was last read.
    private let byteCount: Atomic<UInt64>

    private typealias Completion = @Sendable (BlockResult) -> Void

    /// Opens an image and verifies that it is the expected disk. It blocks while Ceph is unavailable.
    public convenience init(image: RBDImage, id: DiskID) throws(CephError) {
        try self.init(image: image, id: id, fenceSteps: FenceStep.allCases)
    }

    /// - Parameter fenceSteps: Tests omit steps to interrupt a fence.
    package init(image: RBDImage, id: DiskID, fenceSteps: [FenceStep]) throws(CephError) {
        let client = try RBDClient(image, id: id)
        properties = BlockProperties(
            id: id, product: "Ceph RBD", byteCount: client.info.byteCount, isThin: true, hasWriteCache: false, supportsReservations: true)
        self.image = image
        self.fenceSteps = fenceSteps
        self.client = Mutex(.success(client))
        byteCount = Atomic(client.info.byteCount)
        monitor.start { [weak self] in try? self?.currentClient() }
    }

    public var loss: String? { client.withLock { if case .failure(let error) = $0 { error.description } else { nil } } }

    public func close() { client.withLock { $0 = .failure(CephError(EBADF, "The RBD image \(image.name) is closed.")) } }

    public func submit(_ operation: BackendOperation, completion: @escaping @Sendable (BlockResult) -> Void) {
        switch operation {
        case .read, .write, .zero:
            if let client = try? currentClient(), start(operation, on: client, completion) { return }
            runControl(completion) { client throws(CephError) in
                guard try client.apply(.join), self.start(operation, on: client, completion) else { return .reservationConflict }
                return nil
            }
        // Without a cache, every completed write is durable.
        case .flush: completion(.success)
        case .refreshSize:
            runControl(completion) { client throws(CephError) in
                let size = try client.image.byteCount()
                self.byteCount.store(size, ordering: .relaxed)
                return .size(size)
            }
        case .readKeys:
            runControl(completion) { client throws(CephError) in
                let table = try client.loadTable().table
                return .keys(RegisteredKeys(generation: table.generation, keys: table.keys.map { ReservationKey(rawValue: $0) }))
            }
        case .readReservation:
            runControl(completion) { client throws(CephError) in
                let table = try client.loadTable().table
                let holder = table.holder.flatMap(table.key(of:)).map {
                    CurrentReservation.Holder(key: ReservationKey(rawValue: $0), type: .writeExclusiveRegistrantsOnly)
                }
                return .reservation(CurrentReservation(generation: table.generation, holder: holder))
            }
        case .reserve(let action): reserve(action, completion)
        case .barrier: completeFences(completion)
        }
    }

    // MARK: I/O

    /// - Returns: false if the client must join the table before it writes.
    private func start(_ operation: BackendOperation, on client: RBDClient, _ completion: @escaping Completion) -> Bool {
        let finish: @Sendable (Int) -> Void = { status in
            if status >= 0 { completion(.success) } else { self.fail(operation, on: client, code: Int32(-status), completion) }
        }
        switch operation {
        case .read(let offset, let memory):
            let bytes = memory.baseAddress?.assumingMemoryBound(to: CChar.self)
            client.start({ $0.rbd_aio_read($1, offset, memory.count, bytes, $2) }, completion: finish)
            return true
        case .write(let offset, let memory, _):
            return start(ImageWrite(client: client, range: offset..<offset + UInt64(memory.count), data: memory), finish)
        case .zero(let offset, let byteCount, _):
            return start(ImageWrite(client: client, range: offset..<offset + byteCount, data: nil), finish)
        default: preconditionFailure("\(operation) is not an I/O request")
        }
    }

    private func start(_ write: ImageWrite, _ completion: @escaping ImageWrite.Completion) -> Bool {
        let size = byteCount.load(ordering: .relaxed)
        return write.client.startWrite({ write.start(imageByteCount: size, monitor: monitor, completion: $0) }, completion: completion)
    }

    private func fail(_ operation: BackendOperation, on client: RBDClient, code: Int32, _ completion: @escaping Completion) {
        guard code == CephError.blocklisted else { return completion(BlockResult(CephError(code, action: "access \(image.name)"))) }
        // A write is never repeated: the session could register again, and the write would then overwrite newer data.
        control.async {
            self.replace(client)
            if case .read = operation { self.submit(operation, completion: completion) } else { completion(.reservationConflict) }
        }
    }

    // MARK: Reservations

    private func reserve(_ action: ReservationAction, _ completion: @escaping Completion) {
        guard let change = ReservationTable.Change(action) else { return completion(.unsupported) }
        runControl(completion) { client throws(CephError) in
            guard try client.apply(change) else { return .reservationConflict }
            switch change {
            // The LUN reset that follows would complete the fence too, but it holds this node's guest I/O meanwhile.
            case .preempt, .reserve: self.completeFences(completion)
            default: return .success
            }
            return nil
        }
    }

    private func completeFences(_ completion: @escaping Completion) {
        fencing.async {
            self.perform(
                { client throws(CephError) in
                    try client.store.completeFences(from: client.address, steps: self.fenceSteps)
                    return .success
                }, replace: { client in self.control.sync { self.replace(client) } }, completion)
        }
    }

    // MARK: The client

    /// Blocking work. It returns nil if it has passed the completion on.
    private typealias Work = @Sendable (RBDClient) throws(CephError) -> BlockResult?

    private func currentClient() throws(CephError) -> RBDClient { try client.withLock { $0 }.get() }

    private func runControl(_ completion: @escaping Completion, _ work: @escaping Work) {
        control.async { self.perform(work, replace: self.replace, completion) }
    }

    /// Runs `work`, and repeats it with a new client if the current one is fenced.
    private func perform(_ work: Work, replace: (RBDClient) -> Void, _ completion: Completion) {
        while true {
            let client: RBDClient
            do { client = try currentClient() } catch { return completion(.failure(error.description)) }
            do {
                if let result = try work(client) { completion(result) }
                return
            } catch {
                guard error.code == CephError.blocklisted else { return completion(BlockResult(error)) }
                replace(client)
            }
        }
    }

    /// Replaces a fenced client, on the control queue. A failure ends the session.
    private func replace(_ previous: RBDClient) {
        guard (try? currentClient()) === previous else { return }
        let result = Result { () throws(CephError) in
            let next = try RBDClient(image, id: properties.id)
            guard try next.apply(.replace(previous: previous.address)) else { throw next.store.revocation }
            return next
        }
        client.withLock { $0 = result }
    }
}

extension BlockResult {
    fileprivate init(_ error: CephError) { self = error.isOutOfSpace ? .noSpace : .failure(error.description) }
}

extension ReservationTable.Change {
    fileprivate init?(_ action: ReservationAction) {
        switch action {
        case .register(let old, let new, _): self = .register(new.rawValue, replacing: old.rawValue)
        case .registerAndIgnore(let new, _): self = .register(new.rawValue, replacing: nil)
        case .reserve(let key, _): self = .reserve(key: key.rawValue)
        case .release(let key, _): self = .release(key: key.rawValue)
        case .clear(let key): self = .clear(key: key.rawValue)
        case .preempt(let key, let victim, _): self = .preempt(victim: victim.rawValue, key: key.rawValue)
        case .preemptAndAbort, .registerAndMove: return nil
        }
    }
}

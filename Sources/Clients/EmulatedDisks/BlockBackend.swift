import ClusterModel
import SCSI

/// One client of the storage behind an emulated disk. It corresponds to one SCSI nexus.
///
/// Only opening a backend and ``close()`` may block. Any thread may call the other members.
public protocol BlockBackend: AnyObject, Sendable {
    var properties: BlockProperties { get }

    /// Why this client is permanently unusable; nil while it is usable. A stall is not a loss.
    var loss: String? { get }

    /// Starts an operation. Operations can complete in any order.
    ///
    /// - Parameter completion: Called exactly once, on any thread, possibly before this method returns. After the call, the operation must
    ///   not access its memory or change the disk. The backend must not hold a lock during the call, because it can submit more operations.
    func submit(_ operation: BackendOperation, completion: @escaping @Sendable (BlockResult) -> Void)

    /// Releases the client. The emulation calls it once, on a separate thread, after all operations have completed.
    func close()

    /// Creates a queue through which one event loop executes operations without a thread switch; nil if the backend has none.
    ///
    /// - Parameter event: An eventfd that the kernel signals for each completion. It must stay open while the queue is in use.
    func makeQueue(signaling event: Int32) -> AIOQueue?
}

extension BlockBackend {
    public func makeQueue(signaling event: Int32) -> AIOQueue? { nil }
}

/// The properties of a backend at the time it was opened.
public struct BlockProperties: Sendable {
    /// `naa.` and 32 hexadecimal digits, or `uuid.` and a UUID in lowercase.
    public var id: DiskID
    /// The product name in INQUIRY data, up to 16 ASCII characters.
    public var product: String
    public var byteCount: UInt64
    /// 512 or 4096.
    public var blockByteCount: Int
    /// Whether the backend can deallocate blocks.
    public var isThin: Bool
    /// Whether a completed write can be lost until the next flush.
    public var hasWriteCache: Bool
    public var supportsReservations: Bool

    public init(
        id: DiskID, product: String, byteCount: UInt64, blockByteCount: Int = 512, isThin: Bool, hasWriteCache: Bool,
        supportsReservations: Bool
    ) {
        self.id = id
        self.product = product
        self.byteCount = byteCount
        self.blockByteCount = blockByteCount
        self.isThin = isThin
        self.hasWriteCache = hasWriteCache
        self.supportsReservations = supportsReservations
    }
}

/// A request to a backend. Ranges are in bytes, not empty, aligned to blocks and within the disk.
///
/// It is `Sendable` because the caller keeps the memory valid, and does not modify it, until the operation completes.
public enum BackendOperation: @unchecked Sendable {
    case read(offset: UInt64, into: UnsafeMutableRawBufferPointer)
    /// `isDurable` requests forced unit access (FUA).
    case write(offset: UInt64, from: UnsafeRawBufferPointer, isDurable: Bool)
    /// Makes all completed writes durable.
    case flush
    /// The range must read as zeros afterward. UNMAP also uses this operation.
    case zero(offset: UInt64, byteCount: UInt64, mayDeallocate: Bool)
    /// Returns ``BlockResult/size(_:)``.
    case refreshSize
    /// Returns ``BlockResult/keys(_:)``.
    case readKeys
    /// Returns ``BlockResult/reservation(_:)``.
    case readReservation
    /// The type is always Write Exclusive, Registrants Only. The emulation rejects PREEMPT AND ABORT and REGISTER AND MOVE.
    case reserve(ReservationAction)
    /// Completes when no write of a preempted client can change the disk. The earlier operations of this client have already completed.
    case barrier
}

/// The outcome of a ``BackendOperation``.
public enum BlockResult: Hashable, Sendable {
    case success
    case size(UInt64)
    case keys(RegisteredKeys)
    case reservation(CurrentReservation)
    case reservationConflict
    case noSpace
    case unsupported
    /// An I/O error, with its cause for the log.
    case failure(String)
}

import ClusterModel
import SCSI
import SharedDisks

/// A login to the target of the witness disk.
///
/// Each login must be under the same identity (initiator name and ISID), so that it ends whatever the target still has of the one before.
public struct WitnessSession: Sendable {
    public var transport: any SCSITransport
    public var close: @Sendable () async -> Void
    public init(transport: any SCSITransport, close: @escaping @Sendable () async -> Void) {
        self.transport = transport
        self.close = close
    }
}

/// The vote as this node casts it now.
public struct CastVote: Hashable, Sendable {
    public var isYes: Bool
    /// Corosync's ring that it is for. It must not be polled for another one.
    public var ringRepresentative: UInt32
    public var ringSequence: UInt64
    /// Not to be polled as yes after this instant: whoever polls looks at the clock right before.
    public var validUntil: ContinuousClock.Instant
}

/// Why the configuration on the witness was not read or written.
public enum WitnessDiskError: Error, Hashable, CustomStringConvertible {
    case notHolder(disk: String, holder: String)
    /// Written, but the reservation was gone afterwards: the new holder may have read before.
    case lostWhileWriting(disk: String)
    case witness(WitnessError)
    case notOpen(disk: String, problem: String?)
    case held(disk: String, by: NodeID)

    public var description: String {
        switch self {
        case .notHolder(let disk, let holder):
            "This node does not hold the witness \(disk) (holder: \(holder)). Send the request to the holder."
        case .lostWhileWriting(let disk):
            "This node lost the witness \(disk) while writing the configuration to it. The new holder may not have the change."
        case .witness(let error): error.description
        case .notOpen(let disk, let problem): "This node cannot reach the witness \(disk). \(problem ?? "The node keeps retrying.")"
        case .held(let disk, let node): "Node \(node) still holds the witness \(disk)."
        }
    }
}

/// The state of a checkpoint relay.
public struct CheckpointStatus: Hashable, Sendable, Codable {
    /// The role of the relay, and its progress.
    public enum Phase: String, Hashable, Sendable, Codable {
        /// The relay passes all output through. The VM has no standby.
        case unprotected
        /// The source sends the initial copy of the memory or its first checkpoint.
        case copying
        /// The standby has acknowledged a checkpoint.
        case synchronized
        /// The source cannot continue with this standby. It holds its output until the log has dropped the standby.
        case awaitingDrop
        /// The source writes what it has held, after the drop.
        case releasing
        /// The standby has no complete checkpoint yet.
        case receiving
        /// The standby has a checkpoint from which it can take over, even if its link has failed.
        case standby
        /// The standby replays the writes of its last checkpoint.
        case takingOver
    }

    /// Why no more checkpoints are transferred.
    public struct Failure: Error, Hashable, Sendable, Codable {
        /// The category of a failure.
        public enum Kind: String, Hashable, Sendable, Codable {
            /// The link was closed or is unresponsive.
            case linkLost
            /// A checkpoint is too large for the buffers or the link.
            case overloaded
            /// The local QEMU closed its migration stream, or sent data that the relay does not support.
            case qemu
            /// QEMU has received a disk error, after which a checkpoint would abort it.
            case disk
        }

        /// The category.
        public var kind: Kind
        /// The cause, without a final period.
        public var message: String

        /// Creates a failure.
        public init(_ kind: Kind, _ message: String) { (self.kind, self.message) = (kind, message) }
    }

    /// Measurements of the last checkpoint of a source.
    public struct Statistics: Hashable, Sendable, Codable {
        /// The time since the checkpoint before it.
        public var intervalMilliseconds: Double
        /// How long the guest was paused.
        public var pauseMilliseconds: Double
        /// The size of its memory, device state and writes.
        public var byteCount: UInt64

        /// Creates measurements.
        public init(intervalMilliseconds: Double, pauseMilliseconds: Double, byteCount: UInt64) {
            (self.intervalMilliseconds, self.pauseMilliseconds, self.byteCount) = (intervalMilliseconds, pauseMilliseconds, byteCount)
        }
    }

    /// The role of the relay.
    public var phase: Phase
    /// The generation of the standby. Absent in the phase ``Phase/unprotected``.
    public var generation: UInt64?
    /// Why this generation transfers no more checkpoints.
    public var failure: Failure?
    /// The disk error that the relay is retrying, or a request that has taken more than five seconds.
    public var diskProblem: String?
    /// Whether a pause is requested. See ``CheckpointRelayClient/setPaused(_:)``.
    public var isPaused = false
    /// The last checkpoint of this generation that the source has released, or that the standby has received.
    public var checkpoint: UInt64 = 0
    /// The last checkpoint of this generation that the source has captured.
    public var capturedCheckpoint: UInt64 = 0
    /// The generation from which this relay has taken over.
    public var resumedGeneration: UInt64?
    /// Absent on a standby, and before the first checkpoint.
    public var statistics: Statistics?

    /// Creates a status.
    public init(phase: Phase) { self.phase = phase }
}

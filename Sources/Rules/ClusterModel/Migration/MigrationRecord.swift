import Foundation

/// How a migration ended and what it cost; kept in the history of the source and shown to the operator.
public struct MigrationRecord: Hashable, Sendable, Codable {
    public var id: UUID
    public var order: MigrationOrder
    public var source: NodeName
    public var outcome: MigrationOutcome
    /// Node that is now allowed to run the VM. Absent if unknown, with the reason in the message.
    public var owner: NodeName?
    /// Whether the VM is running on its owner.
    public var isRunning: Bool
    public var startedAt: Date
    /// Time from the request to the end of the migration.
    public var totalMilliseconds: Double
    /// Downtime (blackout): the time from pausing the guest to resuming it.
    public var blackoutMilliseconds: Double?
    /// Longest interruption that a network peer observed: from the last frame on the source to the first on the destination. Absent if the
    /// guest sent no frames.
    public var visibleGapMilliseconds: Double?
    /// Sent over the link, in bytes.
    public var transferredBytes: UInt64
    /// The size of the sent data before compression, in bytes.
    public var uncompressedBytes: UInt64?
    public var passes: Int
    /// Number of frames that reached the source after the guest was paused, and were forwarded to the destination.
    public var forwardedFrames: Int
    /// The result, and what to do.
    public var message: String
    /// The user who started the migration. Empty if the cluster started it, and nil if unknown.
    public var requestedBy: String?

    public init(
        id: UUID, order: MigrationOrder, source: NodeName, outcome: MigrationOutcome, owner: NodeName?, isRunning: Bool,
        startedAt: Date, totalMilliseconds: Double, blackoutMilliseconds: Double? = nil, visibleGapMilliseconds: Double? = nil,
        transferredBytes: UInt64 = 0, passes: Int = 0, forwardedFrames: Int = 0, message: String
    ) {
        self.id = id
        self.order = order
        self.source = source
        self.outcome = outcome
        self.owner = owner
        self.isRunning = isRunning
        self.startedAt = startedAt
        self.totalMilliseconds = totalMilliseconds
        self.blackoutMilliseconds = blackoutMilliseconds
        self.visibleGapMilliseconds = visibleGapMilliseconds
        self.transferredBytes = transferredBytes
        self.passes = passes
        self.forwardedFrames = forwardedFrames
        self.message = message
    }
}

public enum MigrationOutcome: String, Hashable, Sendable, Codable, CaseIterable {
    /// The machine was moved.
    case completed
    /// The machine stayed, or was started again, as the message says.
    case failed
    /// The operator stopped it; the machine stayed.
    case cancelled
    /// Post-copy lost one of its ends: the memory of the machine is gone, its disk is intact.
    case lost
}

/// What `apus vm migrate --plan` answers: a prediction from measured rates; nothing was moved.
public struct MigrationPlan: Hashable, Sendable, Codable {
    public var order: MigrationOrder
    public var source: NodeName
    /// Problems that prevent the migration. Empty if the migration can start.
    public var refusals: [String]
    /// Guest memory in use, as far as it is known. All of it is transferred at least once.
    public var memoryBytes: UInt64
    /// Measured through QEMU's `calc-dirty-rate`.
    public var dirtyBytesPerSecond: UInt64
    /// Measured by sending data to the destination over the migration network, after the bandwidth cap.
    public var linkBytesPerSecond: UInt64
    /// Expected size of the memory in use on the link, from a compressed sample. Absent if compression would not help.
    public var compressedBytes: UInt64?
    public var predictedTotalMilliseconds: Double?
    public var predictedBlackoutMilliseconds: Double?
    public var predictedPasses: Int?
    public var willConverge: Bool
    /// The prediction as text.
    public var summary: String
    /// The protection that the VM loses in a move to another site.
    public var warnings: [String]?

    public init(
        order: MigrationOrder, source: NodeName, refusals: [String], memoryBytes: UInt64, dirtyBytesPerSecond: UInt64,
        linkBytesPerSecond: UInt64, predictedTotalMilliseconds: Double?, predictedBlackoutMilliseconds: Double?,
        predictedPasses: Int?, willConverge: Bool, summary: String
    ) {
        self.order = order
        self.source = source
        self.refusals = refusals
        self.memoryBytes = memoryBytes
        self.dirtyBytesPerSecond = dirtyBytesPerSecond
        self.linkBytesPerSecond = linkBytesPerSecond
        self.predictedTotalMilliseconds = predictedTotalMilliseconds
        self.predictedBlackoutMilliseconds = predictedBlackoutMilliseconds
        self.predictedPasses = predictedPasses
        self.willConverge = willConverge
        self.summary = summary
    }
}

/// A migration as the API shows it, under way or ended.
public struct MigrationStatus: Hashable, Sendable, Codable {
    public var id: UUID
    public var order: MigrationOrder
    public var source: NodeName
    public var progress: MigrationProgress
    /// Set when the migration has finished.
    public var record: MigrationRecord?
    /// The protection that the VM loses in a move to another site. Only in the reply that starts the move.
    public var warnings: [String]?
    public init(id: UUID, order: MigrationOrder, source: NodeName, progress: MigrationProgress, record: MigrationRecord? = nil) {
        self.id = id
        self.order = order
        self.source = source
        self.progress = progress
        self.record = record
    }
}

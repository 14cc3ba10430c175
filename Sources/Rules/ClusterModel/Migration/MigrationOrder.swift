/// How a machine is moved.
public enum MigrationKind: String, Hashable, Sendable, Codable, CaseIterable {
    /// Copied while it runs; paused only for the rest.
    case live
    /// Paused, copied once, resumed.
    case quick
}

/// What the operator asks for.
public struct MigrationOrder: Hashable, Sendable, Codable {
    public var vm: VMName
    public var destination: NodeName
    /// Expected source node. The request is rejected if the VM has already left this node.
    public var source: NodeName?
    public var kind: MigrationKind
    /// Maximum acceptable downtime (blackout) of the guest. A live migration does not switch over while it predicts more.
    public var maxBlackoutMilliseconds: Int
    /// Bandwidth limit for the memory stream, after compression.
    public var bandwidthBitsPerSecond: UInt64?
    /// Throttle the vCPUs so that the memory copy converges.
    public var autoConverge: Bool
    /// Run the VM on the destination before all memory is transferred. If either node fails during that time, the memory is lost.
    public var postCopy: Bool
    /// True also sends only the changed parts of each page, which needs memory on the source. False turns off all compression. If absent,
    /// the link and the guest's dirty rate decide.
    public var compression: Bool?
    /// Site of the destination, for a move to another site. Only in replies.
    ///
    /// Only a ``SiteMoveRequest`` sets it.
    public var site: SiteName?
    /// The VM moves to another site without its memory. Only in replies.
    public var isOffline: Bool?
    /// Why the VM is migrated, in one line of at most 500 characters. The event log shows it as the cause.
    public var reason: String?

    /// Converts a message into a valid ``reason``, so that its text cannot prevent an automatic migration.
    public static func reason(from message: String) -> String {
        String(String.UnicodeScalarView(message.unicodeScalars.prefix(500).map { $0.changesLayout ? " " : $0 }))
    }

    /// Why ``reason`` is invalid; nil if it is valid.
    public var reasonProblem: String? {
        guard let scalars = reason?.unicodeScalars, scalars.count > 500 || scalars.contains(where: \.changesLayout) else { return nil }
        return "The reason for a migration must be one line of at most 500 characters."
    }

    /// Whether the memory stream can be compressed.
    public var allowsCompression: Bool { compression != false }

    /// The default of ``maxBlackoutMilliseconds``.
    public static let defaultDowntimeMilliseconds = 300

    /// The destination as `--to` takes it: `NODE` or `SITE/NODE`.
    public var target: String { site.map { "\($0)/\(destination)" } ?? destination.rawValue }

    public init(
        vm: VMName, from source: NodeName? = nil, destination: NodeName, kind: MigrationKind,
        maxBlackoutMilliseconds: Int = MigrationOrder.defaultDowntimeMilliseconds,
        bandwidthBitsPerSecond: UInt64? = nil, autoConverge: Bool = true, postCopy: Bool = false, reason: String? = nil
    ) {
        self.reason = reason
        self.vm = vm
        self.source = source
        self.destination = destination
        self.kind = kind
        self.maxBlackoutMilliseconds = maxBlackoutMilliseconds
        self.bandwidthBitsPerSecond = bandwidthBitsPerSecond
        self.autoConverge = autoConverge
        self.postCopy = postCopy
    }
}

/// How far a migration is.
public enum MigrationPhase: String, Hashable, Sendable, Codable, CaseIterable {
    /// Waiting for others to end: each node sends and receives a limited number at a time.
    case queued
    /// Pre-flight, and the destination builds the machine.
    case preparing
    /// Memory is copied while the guest runs (live), or in one pass while it is paused (quick).
    case transferring
    /// The guest is paused on the source, all is ready; the last moment to cancel.
    case preSwitchover = "pre-switchover"
    /// The last memory and the state of the devices are sent.
    case deviceState = "device-state"
    /// The ownership record is being written on the shared disk.
    case committing
    /// The destination owns the machine and is told to run it.
    case resuming
    /// The machine runs on the destination and fetches the memory that is missing.
    case postCopy = "post-copy"
    case completed
    case failed
    case cancelled

    public var isFinal: Bool { self == .completed || self == .failed || self == .cancelled }
}

/// A look at a migration under way.
public struct MigrationProgress: Hashable, Sendable, Codable {
    public var phase: MigrationPhase
    /// Number of passes over memory so far, including the current pass.
    public var pass: Int
    /// Guest memory, in bytes.
    public var totalBytes: UInt64
    /// Sent over the link so far, in bytes.
    public var transferredBytes: UInt64
    /// The size of the sent data before compression, in bytes.
    public var uncompressedBytes: UInt64?
    public var remainingBytes: UInt64
    /// Throughput over the last measuring interval, before compression.
    public var bytesPerSecond: UInt64
    /// How fast the guest changes memory, as QEMU measured at the end of the last pass.
    public var dirtyBytesPerSecond: UInt64
    /// Predicted downtime of an immediate switchover.
    public var predictedBlackoutMilliseconds: Double?
    /// How much the guest's vCPUs are throttled, in percent.
    public var throttlePercent: Int
    public var elapsedMilliseconds: Double
    /// The latest decision and its reason.
    public var note: String?

    public init(
        phase: MigrationPhase, pass: Int = 0, totalBytes: UInt64 = 0, transferredBytes: UInt64 = 0, remainingBytes: UInt64 = 0,
        bytesPerSecond: UInt64 = 0, dirtyBytesPerSecond: UInt64 = 0, predictedBlackoutMilliseconds: Double? = nil,
        throttlePercent: Int = 0, elapsedMilliseconds: Double = 0, note: String? = nil, uncompressedBytes: UInt64? = nil
    ) {
        self.phase = phase
        self.pass = pass
        self.totalBytes = totalBytes
        self.transferredBytes = transferredBytes
        self.uncompressedBytes = uncompressedBytes
        self.remainingBytes = remainingBytes
        self.bytesPerSecond = bytesPerSecond
        self.dirtyBytesPerSecond = dirtyBytesPerSecond
        self.predictedBlackoutMilliseconds = predictedBlackoutMilliseconds
        self.throttlePercent = throttlePercent
        self.elapsedMilliseconds = elapsedMilliseconds
        self.note = note
    }
}

import Foundation

/// The relation of a VM to its counterpart at another site. Both have the same UUID.
public struct ReplicationState: Hashable, Sendable, Codable {
    /// The ID of the other cluster.
    public var site: UUID
    public var role: ReplicationRole
    /// Counts the changes of ownership between the sites. Of two primaries, the one with the higher generation wins.
    public var generation: UInt64
    public var settings: ReplicationSettings
    /// True while the cluster warns about the lag; otherwise nil.
    public var isLate: Bool?
    /// True on a replica that the other site no longer updates; otherwise nil.
    public var isStale: Bool?
    /// True on a replica whose VM is stopped at the primary site, and after its failover until the first start; otherwise nil. From
    /// level 26 on.
    public var isStopped: Bool?
    /// True on an unencrypted replica whose primary is encrypted. From level 26 on.
    @OmittedIfFalse public var awaitsEncryption = false
    /// The planned move that this primary has begun. A guest that was stopped for it must not resume while this is set.
    public var move: UUID?
    /// Set on a replica from its release until the other site is known to own the VM.
    public var handover: SiteHandover?
    /// True on a primary whose generation began with a planned move, not with a failover.
    @OmittedIfFalse public var isAcquired = false
    /// True after a failover that kept no recovery points, until `apus replica commit`.
    @OmittedIfFalse public var isFailoverRepeatable = false
    /// For a test copy, the UUID of its replica.
    public var original: UUID?
    /// For a test copy that the cluster removes automatically, the ID of its rehearsal.
    public var rehearsal: UUID?

    public init(site: UUID, role: ReplicationRole, generation: UInt64, settings: ReplicationSettings) {
        (self.site, self.role, self.generation, self.settings) = (site, role, generation, settings)
    }
}

/// The part of a VM in replication.
public enum ReplicationRole: String, Hashable, Sendable, Codable, CaseIterable {
    /// This site owns the VM and sends its changes.
    case primary
    /// This site receives recovery points.
    case replica
    /// The other site took the VM over in a failover. The disks stay unchanged until a failback.
    case superseded
    /// A copy of a recovery point for a test failover.
    case test

    /// Whether the guest may run at this site.
    public var mayRun: Bool { self == .primary || self == .test }
}

/// How a VM is replicated.
public struct ReplicationSettings: Hashable, Sendable, Codable {
    /// The time between the starts of two cycles.
    public var intervalSeconds: Int
    /// How long hourly recovery points are kept.
    public var keepHours: Int
    /// Bandwidth limit of the VM. Absent for no limit.
    public var bytesPerSecond: UInt64?
    /// True if the replica exists only for one migration.
    public var isTemporary: Bool?
    /// True if the guest is frozen for one recovery point per hour.
    public var isApplicationConsistent: Bool?

    public init(intervalSeconds: Int = 30, keepHours: Int = 24, bytesPerSecond: UInt64? = nil, isTemporary: Bool? = nil) {
        (self.intervalSeconds, self.keepHours) = (intervalSeconds, keepHours)
        (self.bytesPerSecond, self.isTemporary) = (bytesPerSecond, isTemporary)
    }

    /// Why the settings are invalid; nil if they are valid.
    public var problem: String? {
        if !(1...86_400).contains(intervalSeconds) { return "The replication interval must be between 1 second and 24 hours." }
        if !(0...168).contains(keepHours) { return "Hourly recovery points can be kept for 0 to 168 hours." }
        if let bytesPerSecond, bytesPerSecond < 100_000 { return "The bandwidth limit must be at least 100 kB/s." }
        return nil
    }
}

/// The irreversible transfer of a VM to the other site at the end of a planned move.
public struct SiteHandover: Hashable, Sendable, Codable {
    public var move: UUID
    /// The recovery point with the guest's last write.
    public var point: UUID
    /// Whether the other site starts the VM.
    public var starts: Bool
    /// The ``ClusterMachine/generationID`` that the VM keeps; nil if it has none.
    public var generationID: UUID?

    public init(move: UUID, point: UUID, starts: Bool, generationID: UUID? = nil) {
        (self.move, self.point, self.starts, self.generationID) = (move, point, starts, generationID)
    }
}

/// What a site reports to its peer about one VM. A claim comes from committed configuration, but can be outdated.
public struct SiteClaim: Hashable, Sendable, Codable {
    public var vm: UUID
    public var role: ReplicationRole
    public var generation: UInt64
    public var handover: SiteHandover?
    /// True for a primary that still has its ``FormerReplication`` or awaits its first copy.
    @OmittedIfFalse public var isResumed = false
    /// See ``ClusterMachine/awaitsFirstCopy``.
    @OmittedIfFalse public var awaitsFirstCopy = false

    public init(vm: UUID, _ state: ReplicationState) {
        (self.vm, role, generation, handover) = (vm, state.role, state.generation, state.handover)
    }
}

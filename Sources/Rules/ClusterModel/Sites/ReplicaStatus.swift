import Foundation

/// The replication status of one VM at this site.
public struct ReplicaStatus: Hashable, Sendable, Codable {
    public var name: VMName
    public var id: UUID
    /// The name of the other site, or its ID if the pairing was revoked.
    public var site: String
    public var role: ReplicationRole
    /// Counter of ownership changes between the sites.
    public var generation: UInt64
    public var settings: ReplicationSettings
    /// Send it with a change, to protect against concurrent changes.
    public var revision: Revision?
    public var owner: NodeName?
    public var health = ReplicationHealth.unknown
    /// Age of the newest recovery point. Absent if none is known.
    public var lagSeconds: Double?
    /// Number of recovery points. Only for a replica.
    public var pointCount: Int?
    /// Set until the failover to this site is committed.
    public var uncommittedFailover: UncommittedFailover?
    /// Only for a primary.
    public var progress: ReplicationProgress?
    /// Why replication does not work, or why its status is unknown.
    public var problem: String?
    /// Whether the site of the replica could start it together with the other replicas.
    public var siteFailover: ProtectionStatus?
    /// True for a replica that the other site no longer updates.
    public var isStale: Bool?

    /// Creates the status from the configuration alone. Fails if the VM is not replicated.
    public init?(_ vm: ClusterMachine, in state: ClusterState) {
        guard let replication = vm.replication else { return nil }
        (name, id, owner) = (vm.name, vm.machine.definition.id, state.nodes[vm.owner]?.name)
        (site, role) = (state.siteName(replication.site), replication.role)
        (generation, settings) = (replication.generation, replication.settings)
        revision = Revision(of: replication.settings)
        uncommittedFailover = vm.uncommittedFailover
        isStale = replication.isStale
    }
}

/// How well the replication of a VM works.
public enum ReplicationHealth: String, Hashable, Sendable, Codable, CaseIterable {
    /// The newest recovery point is within the lag limit.
    case ok
    /// No recovery point is known yet, such as during the first copy.
    case syncing
    /// The last cycle failed, but the lag limit is not exceeded yet.
    case failing
    /// The lag limit is exceeded.
    case late
    /// The owner does not respond.
    case unknown
    /// The VM is superseded or a test copy, so nothing is replicated.
    case inactive
}

/// The role of a VM in replication, as part of its ``VMStatus``.
public struct ReplicationSummary: Hashable, Sendable, Codable {
    public var role: ReplicationRole
    /// Name of the other site, or its ID if the pairing was revoked.
    public var site: String
    /// Whether the cluster warns about the lag.
    public var isLate: Bool
    /// True for a replica that the other site no longer updates.
    public var isStale: Bool?

    /// Summarizes the replication state of a VM.
    public init(_ replication: ReplicationState, in state: ClusterState) {
        (role, site, isLate) = (replication.role, state.siteName(replication.site), replication.isLate == true)
        isStale = replication.isStale
    }
}

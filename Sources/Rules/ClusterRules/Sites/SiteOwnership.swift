import ClusterModel

/// Decides which of two sites owns a VM (decision 0057).
public enum SiteOwnership {
    /// The highest valid generation. It keeps a peer from causing an overflow.
    static let generationLimit: UInt64 = 1 << 52

    /// The change that the peer's claim requires in the local log; nil for none. Claims may be late, repeated or reordered.
    public static func step(local: ReplicationState, remote: SiteClaim) -> ReplicationChange? {
        guard remote.generation < generationLimit else { return nil }
        let isNewer = remote.generation > local.generation
        let follow = ReplicationChange.follow(generation: remote.generation, role: local.role)
        switch (local.role, remote.role) {
        case (.primary, .primary):
            return isNewer ? .supersede(generation: remote.generation) : nil
        case (.replica, .replica):
            return isNewer
                ? remote.handover.map { .acquire(generation: remote.generation, starts: $0.starts, generationID: $0.generationID) } : nil
        case (.replica, .primary), (.superseded, .primary):
            return isNewer || remote.generation == local.generation && local.handover != nil ? follow : nil
        case (.primary, .replica), (.primary, .superseded):
            // Replication was disabled and enabled again, which reset the generation.
            return isNewer ? follow : nil
        default:
            return nil
        }
    }
}

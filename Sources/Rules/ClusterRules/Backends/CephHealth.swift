import ClusterModel
public import Foundation

/// The state of a Ceph cluster and one of its pools. A user with `profile rbd` can query all of it from the monitors.
public struct CephHealth: Hashable, Sendable {
    /// The facts that come from a Ceph manager. The counts cover all pools.
    public struct Statistics: Hashable, Sendable {
        /// The placement groups that do not serve I/O.
        public var inactiveGroups = 0
        /// The active placement groups that lack a current replica.
        public var degradedGroups = 0
        public var degradedObjects = 0
        /// The free space of the pool, within its quota.
        public var availableBytes: UInt64 = 0
        /// The used fraction of the pool's byte or object quota; 0 without a quota.
        public var quotaUsage = 0.0

        /// Creates the statistics of a healthy cluster.
        public init() {}
    }

    /// An OSD that is down.
    public struct DownOSD: Hashable, Sendable {
        public var id: Int
        /// Whether Ceph still assigns data to it.
        public var isIn: Bool
        /// nil if it has never been up.
        public var since: Date?

        /// Describes an OSD.
        public init(id: Int, isIn: Bool, since: Date?) { (self.id, self.isIn, self.since) = (id, isIn, since) }
    }

    public var pool: String
    public var size: Int
    public var minSize: Int
    public var poolFlags: Set<String> = []
    /// The flags of the OSD map, such as `noout`.
    public var clusterFlags: Set<String> = []
    public var downOSDs: [DownOSD] = []
    public var downMonitors = 0
    /// nil without an active manager. The monitors then report zeros or outdated values.
    public var statistics: Statistics?

    /// Creates the state of a cluster whose daemons are up.
    public init(pool: String, size: Int, minSize: Int, statistics: Statistics?) {
        (self.pool, self.size, self.minSize, self.statistics) = (pool, size, minSize, statistics)
    }

    /// Ceph's default `nearfull_ratio`, which Ceph does not apply to quotas.
    private static let quotaWarningLevel = 0.85

    var blocksIO: Bool { statistics?.inactiveGroups ?? 0 > 0 || !clusterFlags.isDisjoint(with: ["pauserd", "pausewr"]) }
    var lacksOSDs: Bool { downOSDs.contains(where: \.isIn) }

    /// The problems that affect volumes. Other health warnings of Ceph, such as the `noout` flag, are omitted.
    public var problems: [BackendProblem] {
        let unknown = BackendProblem(
            .noStatistics, "The free space and the recovery state of Ceph pool \(pool) are unknown.",
            remedy: "Make sure that `ceph status` shows an active manager.")
        return [availabilityProblem, spaceProblem, replicaProblem, statistics == nil ? unknown : nil].compactMap(\.self)
    }

    private var availabilityProblem: BackendProblem? {
        if blocksIO {
            return BackendProblem(
                .inactive, "The Ceph cluster of pool \(pool) is paused or has inactive placement groups.",
                remedy: "Guest I/O and failovers can stall. Run `ceph health detail`, and start the OSDs that are down.")
        }
        guard lacksOSDs || downMonitors > 0 || statistics?.degradedGroups ?? 0 > 0 else { return nil }
        return BackendProblem(
            .degraded, "The Ceph cluster of pool \(pool) is degraded.",
            remedy: "Do not stop another Ceph host until it has recovered. See: ceph health detail")
    }

    private var spaceProblem: BackendProblem? {
        let quota = "Raise the quota with: ceph osd pool set-quota \(pool)"
        let capacity = "Add OSDs, or move VM disks to another pool. See: ceph osd df"
        if poolFlags.contains("full") || clusterFlags.contains("full") {
            return BackendProblem(
                .full, "Ceph pool \(pool) is full.",
                remedy: "VMs pause when they need more space. To free space, delete VMs with `apus vm delete NAME --purge`. "
                    + (poolFlags.contains("full_quota") ? quota : capacity))
        }
        let isNearQuota = statistics?.quotaUsage ?? 0 >= Self.quotaWarningLevel
        guard isNearQuota || !poolFlags.isDisjoint(with: ["nearfull", "backfillfull"]) else { return nil }
        return BackendProblem(.nearlyFull, "Ceph pool \(pool) is nearly full.", remedy: isNearQuota ? quota : capacity)
    }

    private var replicaProblem: BackendProblem? {
        guard minSize < 2 || size <= minSize else { return nil }
        return BackendProblem(
            .unsafeReplicas,
            "Ceph pool \(pool) has size \(size) and min_size \(minSize), so "
                + (minSize < 2 ? "a disk failure can lose acknowledged writes." : "I/O stops when one OSD is down."),
            remedy: "Run `ceph osd pool set \(pool) size \(max(size, 3))` and `ceph osd pool set \(pool) min_size 2`.")
    }
}

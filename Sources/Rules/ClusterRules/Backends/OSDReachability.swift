import ClusterModel

/// Tracks which OSDs of a pool do not respond to this node although Ceph considers them up.
public struct OSDReachability: Hashable, Sendable {
    /// Ceph marks a failed OSD down within this time, by default. Until then, the fault need not be this node's.
    public static let grace = Duration.seconds(30)

    /// When each silent OSD was first asked in vain.
    private var silentSince: [Int: Duration] = [:]
    /// When the last complete round ended.
    private var completedAt = Duration.zero
    /// False before the first round, and after a round that failed.
    private var isCurrent = false

    /// Starts without a result.
    public init() {}

    /// Records a round in which all OSDs of the pool were asked.
    public mutating func record(silent: Set<Int>, askedAt start: Duration, completedAt end: Duration) {
        silentSince = Dictionary(uniqueKeysWithValues: silent.map { ($0, silentSince[$0] ?? start) })
        (completedAt, isCurrent) = (end, true)
    }

    /// Records a round that could not ask the OSDs, for example because no monitor responds.
    ///
    /// The earlier findings stay. A failed host can take a monitor with it, and its failover needs them.
    public mutating func recordFailure() { isCurrent = false }

    /// The fault of a volume in the pool; nil if all OSDs responded.
    public func fault(ofVolume label: String) -> NodeFault? {
        guard !silentSince.isEmpty else {
            if isCurrent { return nil }
            return NodeFault(.unknown, "has not reached the Ceph OSDs of the volume \(label) yet", remedy: "See: ceph status")
        }
        let lasting = silentSince.filter { completedAt - $0.value >= Self.grace }
        let names = abbreviatedList((lasting.isEmpty ? silentSince : lasting).keys.sorted().map { "osd.\($0)" })
        return NodeFault(
            lasting.isEmpty ? .unknown : .degraded,
            "\(lasting.isEmpty ? "gets no response from" : "cannot reach") \(names), which the volume \(label) needs",
            remedy: "Check the firewall and the routes between the node and the addresses in `ceph osd find`.")
    }
}

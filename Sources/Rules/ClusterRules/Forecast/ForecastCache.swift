import ClusterModel

/// Keeps a ``ClusterForecast`` until its input changes.
public struct ForecastCache: Sendable {
    /// Free memory changes all the time, so a smaller difference takes effect only when the forecast expires.
    private static let memoryToleranceMiB = 64
    /// Failure limits also depend on the time.
    private static let lifetimeMilliseconds: Int64 = 60_000

    private struct Entry {
        var state: ClusterState
        var facts: [NodeID: NodeFacts]
        var time: WallTime
        var forecast: ClusterForecast
    }
    private var entry: Entry?

    /// Creates an empty cache.
    public init() {}

    /// The result of ``ClusterState/failoverForecast(facts:at:)``, computed again only if necessary.
    public mutating func forecast(of state: ClusterState, facts: [NodeID: NodeFacts], at now: WallTime) -> ClusterForecast {
        // Collections that share their storage compare in constant time.
        if let entry, (0..<Self.lifetimeMilliseconds).contains(now.rawValue - entry.time.rawValue), entry.state == state,
            entry.facts.count == facts.count, facts.allSatisfy({ Self.isEquivalent($1, entry.facts[$0]) })
        {
            return entry.forecast
        }
        let forecast = state.failoverForecast(facts: facts, at: now)
        entry = Entry(state: state, facts: facts, time: now, forecast: forecast)
        return forecast
    }

    private static func isEquivalent(_ new: NodeFacts, _ old: NodeFacts?) -> Bool {
        guard var old, abs(new.memoryAvailableMiB - old.memoryAvailableMiB) < memoryToleranceMiB else { return false }
        guard abs(new.memoryCapacityMiB - old.memoryCapacityMiB) < memoryToleranceMiB else { return false }
        (old.memoryAvailableMiB, old.memoryReclaimableMiB) = (new.memoryAvailableMiB, new.memoryReclaimableMiB)
        for (name, network) in new.networks ?? [:] { old.networks?[name]?.bytesPerSecond = network.bytesPerSecond }
        return old == new
    }
}

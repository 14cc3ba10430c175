import ClusterModel
import Foundation

/// Decides when the lag warning of a VM is raised and cleared.
///
/// The configuration stores only whether a VM is late. This value remembers the last reported lag, because an owner that fails or
/// restarts reports none, although the recovery point keeps aging.
public struct ReplicationLag: Sendable {
    /// How long a first copy may take without a warning, in seconds.
    public static let firstCopyLimit = 86_400.0

    private struct Observation {
        var generation: UInt64
        var firstSeen: Double
        var newestPoint: Double?
        var failingSince: Double?
    }
    private var observations: [UUID: Observation] = [:]

    public init() {}

    /// Returns the changes to propose.
    ///
    /// - Parameters:
    ///   - statuses: All replicated VMs of this site.
    ///   - late: The VMs that have a warning.
    ///   - now: Seconds on a monotonic clock.
    public mutating func changes(for statuses: [ReplicaStatus], late: Set<UUID>, now: Double) -> [ReplicationBatch] {
        let previous = observations
        observations = [:]
        var raised: [ReplicaStatus] = []
        var cleared: [UUID] = []
        for status in statuses where status.role.hasLag && status.settings.isTemporary != true {
            var seen = Observation(generation: status.generation, firstSeen: now)
            if let known = previous[status.id], known.generation == status.generation { seen = known }
            if let lag = status.lagSeconds { seen.newestPoint = now - lag }
            seen.failingSince = status.problem == nil ? nil : seen.failingSince ?? now
            observations[status.id] = seen
            if late.contains(status.id) {
                if status.hasCaughtUp { cleared.append(status.id) }
            } else if let since = seen.newestPoint ?? seen.failingSince {
                if now - since > status.settings.lagLimitSeconds { raised.append(status) }
            } else if now - seen.firstSeen > Self.firstCopyLimit {
                raised.append(status)
            }
        }
        // The events share one reason, so it must be true for all of their VMs.
        let reason = Set(raised.map(\.problem)).count == 1 ? raised[0].problem.map { String($0.prefix(500)) } : nil
        return (raised.isEmpty ? [] : [.setLate(vms: raised.map(\.id), isLate: true, reason: reason)])
            + (cleared.isEmpty ? [] : [.setLate(vms: cleared, isLate: false, reason: nil)])
    }
}

extension ReplicationRole {
    /// Whether a VM with this role sends or receives recovery points.
    public var hasLag: Bool { self == .primary || self == .replica }
}

extension ReplicationSettings {
    /// The lag that raises a warning: two intervals, and at least one interval and a minute.
    public var lagLimitSeconds: Double { Double(intervalSeconds + max(intervalSeconds, 60)) }
}

extension ReplicaStatus {
    /// On a slow link, the lag doubles during each cycle. The margin keeps the warning from being cleared and raised every time.
    fileprivate var hasCaughtUp: Bool { lagSeconds.map { $0 <= settings.lagLimitSeconds / 2 } ?? false }

    /// Classifies what the owner has measured.
    ///
    /// - Parameter isLate: Whether the VM has a lag warning.
    public func health(isLate: Bool) -> ReplicationHealth {
        guard role.hasLag else { return .inactive }
        if isLate && !hasCaughtUp || lagSeconds ?? 0 > settings.lagLimitSeconds { return .late }
        if problem != nil { return .failing }
        return lagSeconds == nil ? .syncing : .ok
    }
}

extension ClusterState {
    /// The warnings of `apus cluster status` about replication.
    public var replicationWarnings: [String] { replicationProblems.map { "\($0.message) \($0.remedy)" } }

    /// The faults of replication that the log records, grouped by site.
    var replicationProblems: [ProtectionProblem] {
        var groups: [String: [ReplicationFault: [VMName]]] = [:]
        for vm in machines.values {
            guard let replication = vm.replication, let fault = ReplicationFault(replication) else { continue }
            groups[siteName(replication.site), default: [:]][fault, default: []].append(vm.name)
        }
        let problems: [ProtectionProblem] = groups.flatMap { site, faults in faults.map { $0.problem(of: $1.sorted(), site: site) } }
        return problems.sorted { $0.message < $1.message }
    }
}

import ClusterAPI
import ClusterModel
import Foundation

/// Formats replication status for the terminal.
enum ReplicaText {
    static func list(_ statuses: [ReplicaStatus], rules: [ReplicationRuleStatus]) -> String {
        var table = Table("NAME", "ROLE", "PEER", "NODE", "HEALTH", ">LAG", ">EVERY", ">KEEP", ">LIMIT", "NOTE")
        for status in statuses {
            let settings = status.health == .inactive ? nil : status.settings
            table.add(
                status.name.rawValue, status.role.rawValue, status.site, status.owner?.rawValue,
                status.isStale == true ? "stale" : status.health.rawValue,
                status.lagSeconds.map(ReplicaUnits.duration), settings.map { ReplicaUnits.duration(Double($0.intervalSeconds)) },
                settings.map { "\($0.keepHours) h" }, settings?.bytesPerSecond.map(ReplicaUnits.bandwidth), note(status))
        }
        let text = table.text(none: "No VM is replicated. Start with: apus replica add VM --to SITE").trimmingCharacters(in: .newlines)
        let lines = rules.map { "VMs with the tag \($0.tag) are replicated to \($0.site) \(settings($0.settings))." }
        return ([text] + (lines.isEmpty ? [] : [""] + lines)).joined(separator: "\n")
    }

    /// The current step and the last error.
    static func note(_ status: ReplicaStatus) -> String? {
        if status.role == .superseded { return "To resume replication, run: apus replica failback \(status.name)" }
        if let failover = status.uncommittedFailover {
            return "Failover \(state(failover))" + (status.problem.map { "; last error: \($0)" } ?? "")
        }
        if status.health == .ok, status.siteFailover?.state == .unprotected { return status.siteFailover?.reason }
        let percent = status.progress?.fraction.map { " (\(Units.decimal($0 * 100, digits: 0))%)" } ?? ""
        let parts = [status.progress?.activity.map { $0 + percent }, status.problem].compactMap(\.self)
        if parts.isEmpty, let problem = status.progress?.freezeProblem { return "The last freeze failed. \(problem)" }
        return parts.isEmpty ? status.pointCount.map { counted($0, "recovery point") } : parts.joined(separator: "; last error: ")
    }

    /// The state of a failover, and its recovery point.
    static func state(_ failover: UncommittedFailover) -> String {
        "\(failover.isRestoring ? "incomplete" : "not committed") (point \(failover.point.uuidString.prefix(8).lowercased()))"
    }

    static func settings(_ settings: ReplicationSettings) -> String {
        "every \(ReplicaUnits.duration(Double(settings.intervalSeconds)))"
            + (settings.bytesPerSecond.map { " at up to \(ReplicaUnits.bandwidth($0))" } ?? "")
            + (settings.keepHours == 0 ? ", without hourly recovery points" : ", with hourly recovery points for \(settings.keepHours) h")
            + (settings.isApplicationConsistent == true ? ", and one application-consistent point per hour" : "")
    }

    static func points(_ points: [RecoveryPoint], of name: VMName, now: Date) -> String {
        var table = Table("ID", "TIME", ">AGE", "NOTE")
        for point in points {
            let notes = (point.isPinned ? ["pinned"] : []) + (point.isApplicationConsistent == true ? ["application-consistent"] : [])
            table.add(
                point.id.uuidString.lowercased(), Units.time(point.capturedAt),
                ReplicaUnits.duration(now.timeIntervalSince(point.capturedAt)),
                notes.isEmpty ? nil : notes.joined(separator: ", "))
        }
        return table.text(none: "\(name) has no recovery point yet, because its first copy is not complete. See: apus replica list")
    }

    /// The role in `apus vm list` and `apus vm show`.
    static func role(_ summary: ReplicationSummary) -> String {
        let text =
            switch summary.role {
            case .primary: "replicated to \(summary.site)"
            case .replica: "replica from \(summary.site)"
            case .superseded: "superseded by \(summary.site)"
            case .test: "test copy"
            }
        return text + (summary.isStale == true ? " (stale)" : summary.isLate ? " (late)" : "")
    }
}

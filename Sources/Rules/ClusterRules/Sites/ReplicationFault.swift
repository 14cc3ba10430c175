import ClusterModel

/// Why the replication of a VM needs attention, according to the log.
enum ReplicationFault {
    case superseded, stale, late

    init?(_ replication: ReplicationState) {
        switch replication.role {
        case .superseded: self = .superseded
        case .replica where replication.isStale == true: self = .stale
        case let role where role.hasLag && replication.isLate == true: self = .late
        default: return nil
        }
    }

    func problem(of names: [VMName], site: String) -> ProtectionProblem {
        let vms = VMSelection(names: names)
        func warning(_ message: String, _ remedy: String) -> ProtectionProblem {
            ProtectionProblem(.replica, .warning, message, remedy: remedy, machines: names)
        }
        return switch self {
        case .superseded:
            warning(
                "Site \(site) took over \(vms) in a failover, and replication has stopped.",
                "To resume it, run: apus replica failback --all")
        case .stale:
            warning(
                "Site \(site) no longer replicates \(vms). A failover with --all or --tag skips stale replicas.",
                "Resume replication there with `apus replica add NAME --to SITE`, or delete a stale replica here with "
                    + "`apus replica remove NAME`.")
        case .late:
            warning(
                "Replication of \(vms) with site \(site) is late. A failover would lose more data than planned.", "See: apus replica list")
        }
    }
}

extension EventFields {
    /// The subjects of a protection event, such as "failover of web; storage access on n2 (data)".
    var protections: String {
        ProtectionProblem.Kind.allCases.compactMap { kind in
            self["\(kind.rawValue)-names"].map { names in
                "\(kind.phrase) \(names)" + (self["\(kind.rawValue)-more"].map { " and \($0) more" } ?? "")
            }
        }.joined(separator: "; ")
    }
}

extension ProtectionProblem.Kind {
    fileprivate var phrase: String {
        switch self {
        case .failover: "failover of"
        case .quorum: "quorum on"
        case .node: "status reports from"
        case .storage: "storage access on"
        case .witness: "witness access on"
        case .fencing: "fencing of"
        case .systemDisk: "free system disk space on"
        case .clusterLink: "cluster link on"
        case .storagePath: "storage path on"
        case .uplink: "uplink on"
        case .backup: "recent backup of"
        case .replica: "recent replica of"
        case .firewall: "firewall of"
        case .memory: "memory of"
        case .device: "mapped device on"
        case .faultTolerance: "fault tolerance of"
        case .vm: "operation of"
        case .cluster: "cluster on"
        }
    }
}

import ClusterModel

extension ClusterName: Described { public static var schema: Schema { .operatorName } }
extension NodeID: Described { public static var schema: Schema { .integer(minimum: 1) } }
extension WitnessChoice: Described { public static var schema: Schema { .text(pattern: "^(auto|none|disk:.+|share:/.*)$") } }
extension ClusterChange.Kind: Described {}
extension ClusterChange.Outcome: Described {}
extension ClusterChange.Step: Described {}
extension ClusterChange: Described {
    public static var notes: [String: Note] {
        [
            "subject": "Name of the affected cluster or node.",
            "outcome": "Absent while the operation is in progress.",
            "message": "The result, or why the operation failed and what to do.",
        ]
    }
}

extension Membership.State: Described {}
extension Membership: Described { public static var notes: [String: Note] { ["note": "Explanation of the state, or what to do."] } }

extension TokenRequest: Described {
    public static var notes: [String: Note] { ["lifetimeSeconds": .init(.integer(minimum: 60), "At most 86400.")] }
}
extension TokenReply: Described {
    public static var notes: [String: Note] {
        [
            "token": "One-time join token. Use it on another node to add this node to a cluster.",
            "port": .init(.integer(minimum: 1)),
        ]
    }
}
extension CreateClusterRequest: Described {
    public static var notes: [String: Note] {
        [
            "nodes": "If empty, the node that handles the request and the nodes of the join tokens.",
            "tokens": "One join token for each node, except the node that handles the request.",
            "force": "Destroy existing data on the witness disk.",
            "validation": "Validation result to record in the event log.",
            "restore": "Backup of a previous cluster to restore into the new cluster.",
        ]
    }
}
extension PriorValidation: Described { public static var notes: [String: Note] { ["run": "Absent if validation was skipped."] } }
extension AddNodeRequest: Described {
    public static var notes: [String: Note] { ["validation": "Validation result to record in the event log."] }
}
extension ForceRequest: Described {
    public static var notes: [String: Note] { ["force": "Continue even if the node does not respond or is running VMs."] }
}
extension PauseNodeRequest: Described {
    public static var notes: [String: Note] {
        [
            "drain": "Also migrate all VMs off the node.",
            "untilUp": "Pause the node only until it next comes up. VMs that cannot migrate are shut down.",
        ]
    }
}
extension ResumeNodeRequest: Described {
    public static var notes: [String: Note] { ["failback": "Also migrate back the VMs that were drained from the node."] }
}
extension BalanceMove: Described {}
extension DestroyClusterRequest: Described {
    public static var notes: [String: Note] {
        [
            "name": "Must match the cluster name. Optional with localOnly.",
            "localOnly": "Only make this node a standalone node.",
        ]
    }
}

extension NodeAddress: Described {}
extension NodeAddresses: Described {
    public static var notes: [String: Note] { ["rings": "One or two addresses on the cluster networks."] }
}
extension JoinPreparation: Described { public static var notes: [String: Note] { ["founder": "Node that sends the request."] } }
extension JoinOffer: Described {
    public static var notes: [String: Note] {
        [
            "session": "Authorizes the subsequent requests.",
            "apiPort": .init(.integer(minimum: 1)),
            "corosyncVersion": "Absent if Corosync is not installed.",
            "now": "Current time on the node.",
        ]
    }
}
extension JoinOrder: Described {}
extension MembershipDelivery: Described {}
extension MembershipBundle.CertificateFiles: Described { public static var schemaName: String? { "CertificateFiles" } }
extension MembershipBundle: Described {
    public static var notes: [String: Note] {
        ["image": .init(.text(format: "byte"), "Initial copy of the cluster configuration, as JSON.")]
    }
}
extension MemberOrder.Action: Described {}
extension MemberOrder: Described {
    public static var notes: [String: Note] {
        [
            "clusterID": "Must match the cluster that the node is a member of.",
            "force": "Stop the VMs that are running on the node.",
        ]
    }
}
extension CorosyncFilesReply: Described { public static var notes: [String: Note] { ["configuration": "Contents of corosync.conf."] } }
extension JoinState.Phase: Described { public static var schemaName: String? { "JoinPhase" } }
extension JoinState: Described {}

extension Schema {
    /// Bytes as base64.
    static let secret = Schema.text(format: "byte")
}

import ClusterModel

extension MigrationKind: Described {}
extension MigrationPhase: Described {}
extension MigrationOutcome: Described {}

extension MigrationOrder: Described {
    public static var notes: [String: Note] {
        [
            "source": "Expected source node. The request is rejected if the VM has already left this node.",
            "maxBlackoutMilliseconds": .init(.integer(minimum: 1), "Maximum acceptable downtime (blackout) of the guest."),
            "bandwidthBitsPerSecond": .init(.integer(minimum: 1), "Bandwidth limit for the memory stream."),
            "compression": "Send only the changed parts of each page. If absent, the guest's dirty rate decides.",
            "autoConverge": "Throttle the vCPUs so that the memory copy converges.",
            "site": "Site of the destination, for a move to another site. Only in replies.",
            "isOffline": "The VM moves to another site without its memory. Only in replies.",
            "postCopy": "Run the VM on the destination before all memory is transferred.",
        ]
    }
}

extension MigrationProgress: Described {
    public static var notes: [String: Note] {
        [
            "pass": "Number of passes over memory so far, including the current pass.",
            "note": "The latest decision and its reason.",
        ]
    }
}

extension MigrationRecord: Described {
    public static var notes: [String: Note] {
        [
            "owner": "Node that is now allowed to run the VM.",
            "totalMilliseconds": "Time from the request to the end of the migration.",
            "blackoutMilliseconds": "Downtime (blackout): the time from pausing the guest to resuming it.",
            "visibleGapMilliseconds": "Longest interruption that a network peer observed.",
        ]
    }
}

extension MigrationPlan: Described {
    public static var notes: [String: Note] { ["refusals": "Problems that prevent the migration. Empty if the migration can start."] }
}

extension MigrationStatus: Described { public static var notes: [String: Note] { ["record": "Set when the migration has finished."] } }

extension SiteMoveRequest: Described {
    public static var notes: [String: Note] {
        [
            "node": "Destination node at the other site. If absent, that site chooses.",
            "restart": "Shut the guest down and start it at the other site, instead of transferring its memory.",
            "maxBlackoutMilliseconds": .init(.integer(minimum: 1), "Time allowed for the last memory pages. Disk changes add to it."),
            "bandwidthBitsPerSecond": .init(.integer(minimum: 1), "Bandwidth limit for the memory stream."),
            "autoConverge": "Throttle the vCPUs so that the memory copy converges. The default is true.",
        ]
    }
}

import ClusterModel

extension SiteAddress: Described { public static var schema: Schema { .text() } }
extension UnreachableSitePolicy: Described {}
extension SiteGrant: Described {
    public static var notes: [String: Note] {
        [
            "quotaBytes": "Volume space that the peer's replicas and their recovery points can use in this cluster.",
            "networks": "Local network or bridge names, by their names at the peer.",
            "volumes": "Local volume labels, by their labels at the peer.",
            "allowsMoves": "Whether the peer can migrate VMs to this cluster, which discards their older recovery points here.",
        ]
    }
}
extension SiteUpdate: Described {
    public static var notes: [String: Note] {
        [
            "networks": "Network mappings to add or replace, by the name at the peer. An empty value removes a mapping.",
            "volumes": "Volume mappings to add or replace, by the label at the peer. An empty value removes a mapping.",
            "addresses": "Addresses of the peer's nodes, as HOST or HOST:PORT.",
            "ifUnreachable": "Whether replicated VMs can start while the peer is unreachable.",
        ]
    }
}
extension SiteStatus: Described {
    public static var notes: [String: Note] {
        [
            "id": "Cluster ID of the peer.",
            "fingerprint": "SHA-256 fingerprint of the peer's site certificate.",
            "addresses": "Addresses that an administrator has specified.",
            "nodes": "Addresses from which the peer's nodes connect, by node name.",
            "usedBytes": "Volume space that counts against the quota.",
            "lastContact": "Time of the last successful link check by the responding node.",
            "problem": "Why the last link check failed. Absent if it succeeded.",
        ]
    }
}
extension SiteTokenRequest: Described {
    public static var notes: [String: Note] {
        SiteGrant.notes.merging([
            "name": "Local name for the peer. Defaults to its cluster name.",
            "replaces": "Site whose name, settings and replicas the peer takes over. Without it, quotaBytes is required.",
            "validMinutes": "Lifetime of the token, 1 to 1440. Defaults to 60.",
        ]) { $1 }
    }
}
extension SiteTokenReply: Described {
    public static var notes: [String: Note] { ["token": "One-time token for POST /v1/sites at the other site. Keep it secret."] }
}
extension AddSiteRequest: Described {
    public static var notes: [String: Note] {
        [
            "name": "Local name for the peer.",
            "settings": "Must contain addresses. By default, the grant mirrors that of the token.",
        ]
    }
}
extension SiteRemoval: Described {
    public static var notes: [String: Note] {
        ["peerProblem": "Why the peer could not be notified. Absent if the peer has also removed the pairing."]
    }
}

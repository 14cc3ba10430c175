import Foundation

/// The local name of a paired cluster.
public struct SiteName: OperatorName, CodingKeyRepresentable {
    public let rawValue: String
    public init(unchecked rawValue: String) { self.rawValue = rawValue }
    public static var noun: String { "site name" }
}

/// A cluster that is paired with this one.
public struct PeerSite: Hashable, Sendable, Codable {
    /// The peer's cluster ID.
    public var id: UUID
    public var name: SiteName
    public var grant: SiteGrant
    public var ifUnreachable = UnreachableSitePolicy.auto
    /// The SHA-256 fingerprint of the newest site certificate that the peer has presented.
    public var fingerprint = ""
    /// The addresses that an administrator has specified.
    public var addresses: [SiteAddress] = []
    /// The addresses from which the peer's nodes connect, by node name.
    public var nodes: [String: SiteAddress] = [:]

    /// The maximum number of ``addresses``, and of ``nodes``.
    public static let maxAddresses = 64

    public init(id: UUID, name: SiteName, grant: SiteGrant) { (self.id, self.name, self.grant) = (id, name, grant) }
}

/// The resources that a peer's replicas may use in this cluster.
public struct SiteGrant: Hashable, Sendable, Codable {
    /// Volume space that the peer's replicas and their recovery points can use in this cluster.
    public var quotaBytes: UInt64
    /// Local network or bridge names, by their names at the peer.
    public var networks: [String: String]
    /// Local volume labels, by their labels at the peer.
    public var volumes: [String: String]
    /// Whether the peer can migrate VMs to this cluster, which discards their older recovery points here.
    public var allowsMoves: Bool

    public init(quotaBytes: UInt64, networks: [String: String] = [:], volumes: [String: String] = [:], allowsMoves: Bool = false) {
        (self.quotaBytes, self.networks, self.volumes, self.allowsMoves) = (quotaBytes, networks, volumes, allowsMoves)
    }
}

/// Whether a replicated VM may start while the peer cannot confirm that it has not taken the VM over.
public enum UnreachableSitePolicy: String, Hashable, Sendable, Codable, CaseIterable {
    /// Start it, unless this cluster has had a complete outage since its last contact with the peer.
    case auto
    /// Always start it.
    case start
    /// Wait for the peer or for an administrator.
    case wait
}

/// The pairings of a cluster.
public struct SiteSettings: Hashable, Sendable, Codable {
    public var peers: [SiteName: PeerSite] = [:]
    /// Removed pairings that VMs may still refer to. Their fingerprints keep other clusters from claiming those VMs.
    public var formerPeers: [PeerSite] = []
    /// nil until the first token or pairing.
    public var key: SiteKey?
    /// The pairing tokens that have not been used.
    public var invitations: [SiteInvitation] = []

    public init() {}
}

extension PeerSite {
    /// Changes with the settings that an administrator can edit, but not with the peer's key or nodes.
    public var revision: Revision { Revision(of: [Revision(of: grant), Revision(of: addresses), Revision(of: ifUnreachable)]) }
}

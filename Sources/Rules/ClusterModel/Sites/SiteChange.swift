import Foundation

/// A change of the ``SiteSettings``. Cases and labels are stored in the log: add, never rename.
public enum SiteChange: Hashable, Sendable, Codable {
    /// Sets the site key. Ignored unless the current key has the fingerprint `replacing`, because two nodes can create a key at once.
    case setKey(key: SiteKey, replacing: String?)
    /// Stores a pairing token.
    case invite(invitation: SiteInvitation)
    /// Pairs with the cluster that has presented a token. `lineage` has the fingerprints of its key and of that key's predecessors.
    case redeem(digest: Data, id: UUID, name: SiteName, lineage: [String])
    /// Pairs with the cluster whose token an administrator has entered.
    case pair(site: PeerSite)
    /// An administrator changes the settings of a peer.
    case update(name: SiteName, update: SiteUpdate)
    /// Records the current key and addresses of a peer.
    case learn(id: UUID, contact: SiteContact)
    /// Ends a pairing. VMs and replicas are kept.
    case remove(id: UUID, byPeer: Bool)
    /// Adds a stopped VM from a configuration backup together with its role, so that a replica is never an ordinary VM.
    case restore(machine: VirtualMachine, owner: NodeID, epoch: UInt64, replication: ReplicationState, demotions: UInt64? = nil)
}

/// The TLS identity that all nodes of a cluster present to other sites (decision 0054).
public struct SiteKey: Hashable, Sendable, Codable {
    /// The certificate and its predecessors, newest first, in DER format. Each is signed with the key of the next.
    public var chain: [Data]
    public var keyPEM: Secret
    /// The SHA-256 fingerprint of the first certificate.
    public var fingerprint: String
    /// The fingerprint of the cluster's CA when the key was created. The key is replaced together with the CA.
    public var authority: String

    public init(chain: [Data], keyPEM: Secret, fingerprint: String, authority: String) {
        (self.chain, self.keyPEM, self.fingerprint, self.authority) = (chain, keyPEM, fingerprint, authority)
    }
}

/// The stored part of a one-time pairing token.
public struct SiteInvitation: Hashable, Sendable, Codable {
    /// The SHA-256 hash of the token's secret.
    public var digest: Data
    public var expires: WallTime
    public var grant: SiteGrant
    /// The local name for the peer; nil for its cluster name.
    public var name: SiteName?
    /// The ID of the site whose replicas the peer takes over; nil for none.
    public var replaces: UUID?

    public init(digest: Data, expires: WallTime, grant: SiteGrant, name: SiteName? = nil, replaces: UUID? = nil) {
        (self.digest, self.expires, self.grant, self.name, self.replaces) = (digest, expires, grant, name, replaces)
    }
}

/// What an authenticated connection shows about a peer.
public struct SiteContact: Hashable, Sendable, Codable {
    /// The fingerprints of the peer's key and of that key's predecessors, newest first.
    public var lineage: [String]
    /// The node that has connected.
    public var node: NodeName
    /// The source address of the connection.
    public var address: SiteAddress
    /// All nodes of the peer.
    public var members: [NodeName]

    public init(lineage: [String], node: NodeName, address: SiteAddress, members: [NodeName]) {
        (self.lineage, self.node, self.address, self.members) = (lineage, node, address, members)
    }
}

/// Changes to the settings of a peer. Settings that are nil are kept.
public struct SiteUpdate: Hashable, Sendable, Codable {
    public var quotaBytes: UInt64?
    /// Network mappings to add or replace, by the name at the peer. An empty value removes a mapping.
    public var networks: [String: String]?
    /// Volume mappings to add or replace, by the label at the peer. An empty value removes a mapping.
    public var volumes: [String: String]?
    public var allowsMoves: Bool?
    /// Addresses of the peer's nodes, as HOST or HOST:PORT.
    public var addresses: [SiteAddress]?
    /// Whether replicated VMs can start while the peer is unreachable.
    public var ifUnreachable: UnreachableSitePolicy?

    public init(
        quotaBytes: UInt64? = nil, networks: [String: String]? = nil, volumes: [String: String]? = nil, allowsMoves: Bool? = nil,
        addresses: [SiteAddress]? = nil,
        ifUnreachable: UnreachableSitePolicy? = nil
    ) {
        (self.quotaBytes, self.networks, self.volumes, self.allowsMoves) = (quotaBytes, networks, volumes, allowsMoves)
        (self.addresses, self.ifUnreachable) = (addresses, ifUnreachable)
    }

    /// Returns the grant with these changes.
    public func applied(to grant: SiteGrant) -> SiteGrant {
        SiteGrant(
            quotaBytes: quotaBytes ?? grant.quotaBytes, networks: grant.networks.merging(networks ?? [:]) { $1 }.filter { !$1.isEmpty },
            volumes: grant.volumes.merging(volumes ?? [:]) { $1 }.filter { !$1.isEmpty }, allowsMoves: allowsMoves ?? grant.allowsMoves)
    }

    /// Returns the peer with these changes.
    public func applied(to site: PeerSite) -> PeerSite {
        var site = site
        site.grant = applied(to: site.grant)
        site.addresses = addresses ?? site.addresses
        site.ifUnreachable = ifUnreachable ?? site.ifUnreachable
        return site
    }
}

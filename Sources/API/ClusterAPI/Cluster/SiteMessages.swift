import ClusterModel
import Foundation

/// A paired cluster, and the state of the link to it from the node that responds.
public struct SiteStatus: Hashable, Sendable, Codable {
    public var id: UUID
    public var name: SiteName
    public var grant: SiteGrant
    /// Send it with a change, to protect against concurrent changes.
    public var revision: Revision?
    public var ifUnreachable: UnreachableSitePolicy
    public var fingerprint: String
    public var addresses: [SiteAddress]
    public var nodes: [String: SiteAddress]
    public var usedBytes: UInt64
    public var lastContact: Date?
    public var problem: String?

    public init(_ site: PeerSite, usedBytes: UInt64, lastContact: Date?, problem: String?) {
        (id, name, grant, ifUnreachable) = (site.id, site.name, site.grant, site.ifUnreachable)
        (fingerprint, addresses, nodes) = (site.fingerprint, site.addresses, site.nodes)
        revision = site.revision
        (self.usedBytes, self.lastContact, self.problem) = (usedBytes, lastContact, problem)
    }
}

/// A request for a one-time pairing token.
public struct SiteTokenRequest: Hashable, Sendable, Codable {
    public var quotaBytes: UInt64?
    public var networks: [String: String]?
    public var volumes: [String: String]?
    public var allowsMoves: Bool?
    public var name: SiteName?
    public var replaces: SiteName?
    public var validMinutes: Int?

    public init(
        quotaBytes: UInt64?, networks: [String: String]? = nil, volumes: [String: String]? = nil, allowsMoves: Bool? = nil,
        name: SiteName? = nil,
        replaces: SiteName? = nil, validMinutes: Int? = nil
    ) {
        (self.quotaBytes, self.networks, self.volumes, self.allowsMoves) = (quotaBytes, networks, volumes, allowsMoves)
        (self.name, self.replaces, self.validMinutes) = (name, replaces, validMinutes)
    }
}

/// A new pairing token.
public struct SiteTokenReply: Hashable, Sendable, Codable {
    public var token: Secret
    public var expires: Date

    public init(token: Secret, expires: Date) { (self.token, self.expires) = (token, expires) }
}

/// A request to pair with the cluster that has created a token.
public struct AddSiteRequest: Hashable, Sendable, Codable {
    public var name: SiteName
    public var token: Secret
    public var settings: SiteUpdate

    public init(name: SiteName, token: Secret, settings: SiteUpdate) { (self.name, self.token, self.settings) = (name, token, settings) }
}

/// The result of removing a pairing.
public struct SiteRemoval: Hashable, Sendable, Codable {
    public var peerProblem: String?

    public init(peerProblem: String?) { self.peerProblem = peerProblem }
}

/// Where a node is reached.
public struct NodeAddress: Hashable, Sendable, Codable {
    public var name: NodeName
    /// IP address on the cluster network, for API calls between nodes.
    public var cluster: String
    /// IP address on the migration network, for memory streams.
    public var migration: String
    public init(name: NodeName, cluster: String, migration: String) {
        self.name = name
        self.cluster = cluster
        self.migration = migration
    }
}

/// How a node reaches the SAN.
public struct SANConfiguration: Hashable, Sendable, Codable {
    /// `ADDRESS:PORT`.
    public var portal: String
    /// The target's iSCSI qualified name.
    public var target: String
    /// This node's iSCSI qualified name.
    public var initiator: String
    /// CHAP user; nil when the target asks for none.
    public var user: String?
    /// A file that holds the CHAP secret, mode 0600; never on a command line.
    public var secretFile: String?
    public init(portal: String, target: String, initiator: String, user: String?, secretFile: String?) {
        self.portal = portal
        self.target = target
        self.initiator = initiator
        self.user = user
        self.secretFile = secretFile
    }
}

/// Where a node keeps things.
public struct NodeDirectories: Hashable, Sendable, Codable {
    /// Survives a reboot: machines known here, migration history.
    public var state = "/var/lib/apus"
    /// Gone after a reboot: sockets, process files.
    public var runtime = "/run/apus"
    /// Certificate authority's certificate, this node's certificate and key.
    public var identity = "/etc/apus/identity"
    /// The kernels and initrds that VMs from another site may boot directly; nil for `kernels` in the state directory.
    public var kernels: String?
    public init() {}
    /// The API socket for root.
    public var apiSocket: String { runtime + "/apusd.sock" }
}

import ClusterModel
import Foundation

public struct JoinPreparation: Hashable, Described {
    /// The 16-byte secret from the node's join token.
    public var secret: Data
    /// Node that sends the request.
    public var founder: NodeName
    public var cluster: ClusterName
    public init(secret: Data, founder: NodeName, cluster: ClusterName) {
        self.secret = secret
        self.founder = founder
        self.cluster = cluster
    }
}

/// A node as it offers itself to a cluster.
public struct JoinOffer: Hashable, Sendable, Codable {
    /// 32 bytes that authorize the subsequent requests.
    public var session: Data
    public var node: NodeName
    public var addresses: NodeAddresses
    public var apiPort: Int
    /// Absent if Corosync is not installed.
    public var corosyncVersion: String?
    /// Current time on the node.
    public var now: Date
    public var facts: NodeFacts
    public var disks: [SharedDiskStatus]
    /// Why the node could not list its disks.
    public var diskProblem: String?
    public init(
        session: Data, node: NodeName, addresses: NodeAddresses, apiPort: Int, corosyncVersion: String?, now: Date, facts: NodeFacts,
        disks: [SharedDiskStatus], diskProblem: String?
    ) {
        self.session = session
        self.node = node
        self.addresses = addresses
        self.apiPort = apiPort
        self.corosyncVersion = corosyncVersion
        self.now = now
        self.facts = facts
        self.disks = disks
        self.diskProblem = diskProblem
    }
}

public struct JoinOrder: Hashable, Described {
    public var session: Data
    public init(session: Data) { self.session = session }
}

public struct MembershipDelivery: Hashable, Described {
    public var session: Data
    public var bundle: MembershipBundle
    /// The Ceph images that the node must be able to use before it joins; nil for none. They are not stored.
    public var images: [DiskID: RBDImage]?
    public init(session: Data, bundle: MembershipBundle, images: [DiskID: RBDImage]? = nil) {
        self.images = images
        self.session = session
        self.bundle = bundle
    }
}

/// Everything that makes a node a member: who it is, its keys, and the replicated configuration to begin with.
public struct MembershipBundle: Hashable, Sendable, Codable {
    public var clusterID: UUID
    public var cluster: ClusterName
    public var node: NodeName
    public var nodeID: NodeID
    /// All members in ``image``, including the new node.
    public var nodes: [NodeAddress]
    public var api: CertificateFiles
    public var stream: CertificateFiles
    /// The key of Corosync's links.
    public var corosyncKey: Data
    /// Initial contents of corosync.conf. Later versions are derived from the cluster configuration.
    public var corosyncConfiguration: String
    /// Initial copy of the cluster configuration, as JSON.
    ///
    /// The type is ``ReplicaImage``.
    public var image: Data

    public init(
        clusterID: UUID, cluster: ClusterName, node: NodeName, nodeID: NodeID, nodes: [NodeAddress], api: CertificateFiles,
        stream: CertificateFiles, corosyncKey: Data, corosyncConfiguration: String, image: Data
    ) {
        self.clusterID = clusterID
        self.cluster = cluster
        self.node = node
        self.nodeID = nodeID
        self.nodes = nodes
        self.api = api
        self.stream = stream
        self.corosyncKey = corosyncKey
        self.corosyncConfiguration = corosyncConfiguration
        self.image = image
    }

    /// A certificate with its key and its authority, PEM.
    public struct CertificateFiles: Hashable, Sendable, Codable {
        public var authority: String
        public var certificate: String
        public var key: String
        public init(authority: String, certificate: String, key: String) {
            self.authority = authority
            self.certificate = certificate
            self.key = key
        }
    }
}

public struct JoinState: Hashable, Described {
    public enum Phase: String, Hashable, Sendable, Codable, CaseIterable {
        /// Told about, nothing delivered.
        case prepared
        /// Delivered and durable, without effect.
        case pending
        /// A member whose engine has not yet found a majority.
        case starting
        /// A member in an open epoch that holds everything committed.
        case open
        case failed
    }
    public var phase: Phase
    public var note: String?
    public init(phase: Phase, note: String? = nil) {
        self.phase = phase
        self.note = note
    }
}

/// What members order each other to do about their membership.
public protocol MemberOperations: Sendable {
    /// Stops, starts, or leaves the cluster. Replies once it is done.
    func changeMembership(_ order: MemberOrder) async throws(APIError)
}

/// What a member needs so that its Corosync is heard by the others'.
public struct CorosyncFilesReply: Hashable, Described {
    /// Contents of corosync.conf. Its version identifies the newest copy.
    public var configuration: String
    /// Key of Corosync's links.
    public var key: Data
    public init(configuration: String, key: Data) {
        self.configuration = configuration
        self.key = key
    }
}

public struct MemberOrder: Hashable, Described {
    public enum Action: String, Hashable, CaseIterable, Described {
        /// Stop Corosync and the engine, also after a reboot, until started.
        case stop
        case start
        /// Stop, and become a free node.
        case leave
    }
    public var action: Action
    /// Must match the cluster that the node is a member of.
    public var clusterID: UUID
    /// Stop the VMs that are running on the node.
    public var force: Bool
    public init(action: Action, clusterID: UUID, force: Bool) {
        self.action = action
        self.clusterID = clusterID
        self.force = force
    }
}

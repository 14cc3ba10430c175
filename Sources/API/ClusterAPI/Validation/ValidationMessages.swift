import ClusterModel
import Foundation
import Validation

/// What the wizard must know before it asks.
public struct ValidationOffer: Hashable, Described {
    /// Node that runs the validation.
    public var node: NodeName
    /// Members of the cluster, or only this node.
    public var nodes: [NodeName]
    public var cluster: ClusterName?
    /// All available tests.
    public var tests: [ValidationTestID]
    /// Disks that the node sees. You can select them for the tests that write.
    public var disks: [SharedDiskStatus]
    /// Why the node could not list its disks.
    public var diskProblem: String?
    public init(
        node: NodeName, nodes: [NodeName], cluster: ClusterName?, tests: [ValidationTestID], disks: [SharedDiskStatus], diskProblem: String?
    ) {
        self.node = node
        self.nodes = nodes
        self.cluster = cluster
        self.tests = tests
        self.disks = disks
        self.diskProblem = diskProblem
    }
}

public struct StartValidationRequest: Hashable, Described {
    /// Nodes to validate. Empty for all members or, without a cluster, for this node and the nodes of the tokens.
    public var nodes: [NodeName]
    /// One join token for each standalone node, except the node that handles the request. On a member, these nodes are tested together with
    /// the members.
    public var tokens: [String]
    /// Test IDs, categories, or all. Empty for all tests.
    public var tests: [String]
    public var skip: [String]
    /// Disks whose scratch areas the tests can write to. The previous contents are restored afterward. Disks that are in use or contain
    /// foreign data are skipped.
    public var disks: [DiskID]
    /// Also allow the tests to write to every empty shared disk.
    public var allEmptyDisks: Bool?
    /// Test every pair of nodes. By default, each node is tested with its two neighbors in a ring.
    public var allPairs: Bool?
    /// Mount points of file shares, the same on all nodes.
    public var shares: [String]
    /// Reuse a report of all tests for these nodes if it is not older than this.
    public var unlessWithinSeconds: Int?
    public init(
        nodes: [NodeName] = [], tokens: [String] = [], tests: [String] = [], skip: [String] = [], disks: [DiskID] = [],
        allEmptyDisks: Bool? = nil, shares: [String] = [], unlessWithinSeconds: Int? = nil, allPairs: Bool? = nil
    ) {
        self.unlessWithinSeconds = unlessWithinSeconds
        self.nodes = nodes
        self.tokens = tokens
        self.tests = tests
        self.skip = skip
        self.disks = disks
        self.allEmptyDisks = allEmptyDisks
        self.allPairs = allPairs
        self.shares = shares
    }
}

/// A question to one node. See ``ProbeQuestion``.
public struct ProbeRequest: Hashable, Sendable, Codable {
    /// ID of the validation run. The resources of a run are released when it finishes.
    public var run: UUID
    public var probe: String
    /// Input, in the format that the probe defines.
    public var question: JSONValue
    public init(run: UUID, probe: String, question: JSONValue) {
        self.run = run
        self.probe = probe
        self.question = question
    }
}

public struct ProbeReply: Hashable, Sendable, Codable {
    /// Result, in the format that the probe defines.
    public var evidence: JSONValue
    public init(evidence: JSONValue) { self.evidence = evidence }
}

public struct FreeProbeRequest: Hashable, Sendable, Codable {
    /// The 16-byte secret from the node's join token.
    public var secret: Data
    public var request: ProbeRequest
    public init(secret: Data, request: ProbeRequest) {
        self.secret = secret
        self.request = request
    }
}

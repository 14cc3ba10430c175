import ClusterModel
import Foundation
import Validation

/// What the wizard must know before it asks.
public struct ValidationOffer: Hashable, Sendable, Codable {
    /// The node that was asked. It carries the validation out.
    public var node: NodeName
    /// Members of the cluster, or this node alone.
    public var nodes: [NodeName]
    public var cluster: ClusterName?
    /// Tests that this version of the node service can carry out.
    public var tests: [ValidationTestID]
    /// Disks that this node sees, to be named for tests that write.
    public var disks: [SharedDiskStatus]
    /// Why it sees no disks, if asking for them failed.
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

public struct StartValidationRequest: Hashable, Sendable, Codable {
    /// In a cluster: some of its members. Empty: all of them. Without a cluster: the asked node and those of the tokens.
    public var nodes: [NodeName]
    /// One of each node that belongs to no cluster, but the one that is asked. Asked at a member, they are tested together with the members.
    public var tokens: [String]
    /// `all`, categories, tests; empty means all.
    public var tests: [String]
    public var skip: [String]
    /// Disks that tests may write to, in a scratch area that is put back at the end. Those that are in use or carry something of others
    /// are left alone all the same.
    public var disks: [DiskID]
    /// Every shared disk that carries nothing may be written to, besides those in ``disks``. Absent: no.
    public var allEmptyDisks: Bool?
    /// Whether tests between two nodes cover every pair. Absent: each node and its two neighbors in a ring.
    public var allPairs: Bool?
    /// Mount points of file shares, the same on all nodes.
    public var shares: [String]
    /// Only unless a report of all tests for exactly these nodes is younger than so many seconds; then the answer is its end.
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
    /// What is held open for a run is given back when the run finishes.
    public var run: UUID
    public var probe: String
    public var question: JSONValue
    public init(run: UUID, probe: String, question: JSONValue) {
        self.run = run
        self.probe = probe
        self.question = question
    }
}

public struct ProbeReply: Hashable, Sendable, Codable {
    public var evidence: JSONValue
    public init(evidence: JSONValue) { self.evidence = evidence }
}

public struct FreeProbeRequest: Hashable, Sendable, Codable {
    /// The 16 bytes that only the token tells.
    public var secret: Data
    public var request: ProbeRequest
    public init(secret: Data, request: ProbeRequest) {
        self.secret = secret
        self.request = request
    }
}

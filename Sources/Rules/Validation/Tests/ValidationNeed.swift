import ClusterModel

/// What a test cannot do without.
public enum ValidationNeed: String, Hashable, Sendable, Codable, CaseIterable {
    case twoNodes = "two-nodes"
    case threeNodes = "three-nodes"
    /// A disk that every node sees and that may be written to: the operator named it, and it is empty or ours and not in use.
    case testableDisk = "testable-disk"
    case twoTestableDisks = "two-testable-disks"
    case fileShare = "file-share"
    case runningCluster = "running-cluster"
    case witness

    /// Why the test is not applicable: a sentence.
    public var missing: String {
        switch self {
        case .twoNodes: "This test requires at least two nodes."
        case .threeNodes: "This test requires at least three nodes."
        case .testableDisk:
            "No shared disk is available for write tests. Select an empty disk with --disk ID, or all empty disks with --all-empty-disks."
        case .twoTestableDisks: "This test requires two shared disks that are available for write tests."
        case .fileShare: "No file share was specified. Specify one with --share /PATH."
        case .runningCluster: "This test requires all nodes to be members of the same cluster."
        case .witness: "The cluster has no witness."
        }
    }
}

/// What a run is about, as far as it is known before it begins.
public struct ValidationSubject: Hashable, Sendable, Codable {
    /// In the order of the operator's list.
    public var nodes: [NodeName]
    /// Shared disks that storage tests may write to, in the order of their LUNs.
    public var testableDisks: [DiskID]
    /// Mount points of file shares, the same on all nodes.
    public var shares: [String]
    /// nil before a cluster was formed.
    public var cluster: ClusterName?
    public var hasWitness: Bool
    /// Disks that the operator named to be written to, whether that can be or not.
    public var namedDisks: [DiskID]?
    /// Which pairs of nodes are tested. nil in the reports of older versions, which tested all pairs.
    public var pairing: NodePairing?

    public init(
        nodes: [NodeName], testableDisks: [DiskID] = [], shares: [String] = [], cluster: ClusterName? = nil, hasWitness: Bool = false,
        namedDisks: [DiskID]? = nil
    ) {
        self.nodes = nodes
        self.testableDisks = testableDisks
        self.shares = shares
        self.cluster = cluster
        self.hasWitness = hasWitness
        self.namedDisks = namedDisks
    }

    public func meets(_ need: ValidationNeed) -> Bool {
        switch need {
        case .twoNodes: nodes.count >= 2
        case .threeNodes: nodes.count >= 3
        case .testableDisk: !testableDisks.isEmpty
        case .twoTestableDisks: testableDisks.count >= 2
        case .fileShare: !shares.isEmpty
        case .runningCluster: cluster != nil
        case .witness: hasWitness
        }
    }

    /// - Returns: The first need that keeps the test from running; nil when it applies.
    public func unmetNeed(of test: ValidationTest) -> ValidationNeed? { test.needs.first { !meets($0) } }
}

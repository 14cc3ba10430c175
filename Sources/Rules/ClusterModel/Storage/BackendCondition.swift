/// The health of the Ceph pool or file system below a volume, as one node sees it.
public struct BackendCondition: Hashable, Sendable, Codable {
    public var problems: [BackendProblem]
    /// Whether the node can fence a Ceph client. Absent if unknown.
    public var canFence: Bool?

    /// Creates a condition.
    public init(problems: [BackendProblem], canFence: Bool? = nil) { (self.problems, self.canFence) = (problems, canFence) }
}

/// A problem of a Ceph pool or file system.
public struct BackendProblem: Hashable, Sendable, Codable, CustomStringConvertible {
    /// The type of problem. The raw values are metric labels.
    public enum Kind: String, Hashable, Sendable, Codable, CaseIterable {
        case unreachable, inactive, degraded, full
        case nearlyFull = "nearly-full"
        case unsafeReplicas = "unsafe-replicas"
        case cannotFence = "cannot-fence"
        case noStatistics = "no-statistics"
    }

    public var kind: Kind
    /// Identifies the problem across nodes and volumes, so it contains no measurements.
    public var message: String
    public var remedy: String

    /// Creates a problem.
    public init(_ kind: Kind, _ message: String, remedy: String) { (self.kind, self.message, self.remedy) = (kind, message, remedy) }

    /// A problem is critical if it can stop guest I/O or a failover.
    public var severity: ProtectionVerdict {
        switch kind {
        case .unreachable, .inactive, .full, .cannotFence: .critical
        case .degraded, .nearlyFull, .unsafeReplicas: .warning
        case .noStatistics: .unknown
        }
    }

    public var description: String { "\(message) \(remedy)" }
}

import ClusterModel

/// How a test, or a part of it, ended. In the order of how much the operator must know of it.
public enum Verdict: String, Hashable, Sendable, Codable, OrderedCases {
    case notApplicable = "not-applicable"
    case pass
    case warning
    /// The operator ended the run before this was decided.
    case cancelled
    case failure

    public var title: String {
        switch self {
        case .notApplicable: "Not applicable"
        case .pass: "Pass"
        case .warning: "Warning"
        case .cancelled: "Canceled"
        case .failure: "Failure"
        }
    }
}

import ClusterModel

extension Endpoints {
    /// `apus cluster acknowledge`.
    public static let acknowledgeWarning = Endpoint<AcknowledgeRequest, ProtectionReport>(
        .post, "/v1/cluster/acknowledgments/{name}", "Acknowledge a warning", for: .operators, role: .administrator,
        deadline: .seconds(30), maxRequestBytes: 16 << 10)
    /// `apus cluster acknowledge --withdraw`.
    public static let withdrawAcknowledgment = Endpoint<NoContent, ProtectionReport>(
        .delete, "/v1/cluster/acknowledgments/{name}", "Withdraw the acknowledgment of a warning", for: .operators, role: .administrator,
        deadline: .seconds(30))
}

/// The request of ``Endpoints/acknowledgeWarning``.
public struct AcknowledgeRequest: Hashable, Described {
    /// Why you accept the warning: one line of at most 500 characters.
    public var reason: String

    /// Creates a request.
    public init(reason: String) { self.reason = reason }
}

import ClusterAPI
import Foundation

extension Routes {
    /// Records a request in the audit log, if its endpoint requires that.
    ///
    /// - Parameters:
    ///   - isForwarded: Whether another node sends it for the cluster, or has already recorded it.
    ///   - title: The title of its task.
    ///   - outcome: The HTTP status or the error.
    func audit(
        _ endpoint: EndpointDescription, _ context: APIContext, by caller: Caller, isForwarded: Bool, title: String? = nil,
        outcome: Result<Int, any Error>
    ) {
        if case .node = caller, isForwarded || endpoint.callers != .operators { return }
        guard caller.isKnown, endpoint.isAudited else { return }
        let result: String
        switch outcome {
        case .success(let status): result = status == 202 ? "accepted" : "done"
        case .failure(let error):
            let known = error as? APIError ?? (error as? RefusedRequest)?.error
            result = (known?.code ?? .failed).rawValue
        }
        let (address, path) = (context.address.description, endpoint.path(context.call(endpoint, by: caller).parameters))
        node.audit?(
            AuditRecord(
                time: Date(), user: caller.requester ?? caller.description, address: address.isEmpty ? nil : address,
                request: "\(endpoint.method.rawValue) \(Self.shortened(path))", action: Self.shortened(title ?? endpoint.summary),
                result: result))
    }

    private static func shortened(_ text: String) -> String { String(decoding: text.utf8.prefix(256), as: UTF8.self) }
}

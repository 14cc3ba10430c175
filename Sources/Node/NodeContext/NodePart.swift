import ClusterAPI
import ClusterModel
import Executors

/// A part of the node: what it refuses, or fails at, names the node.
package protocol NodePart: Sendable {
    nonisolated var configuration: NodeSettings { get }
}

/// Carries something out to its end, also when whoever asked for it is gone.
package func toItsEnd<Value: Sendable, Failure: Error>(
    _ work: @escaping @Sendable () async throws(Failure) -> Value
) async throws(Failure) -> Value {
    try await Task { await Result(of: work) }.value.get()
}

extension NodePart {
    package nonisolated var node: NodeName { configuration.node }

    /// Who asked, for the history; ``Requester/nobody`` when it is the cluster's own doing.
    package nonisolated var requester: String { Requester.name ?? "an administrator at \(node)" }

    package nonisolated func error(_ code: APIError.Code, _ message: String) -> APIError { APIError(code, message, node: node) }

    /// Turns whatever a client threw into an error of ours, with what was being done.
    package nonisolated func translate(_ cause: any Error, while doing: String) -> APIError {
        if let already = cause as? APIError { return already }
        if cause is CancellationError { return error(.timeout, "\(doing): the request was canceled.") }
        return error(.failed, "\(doing) failed on \(node): \(cause)")
    }
}

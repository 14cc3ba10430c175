import ClusterAPI
import ClusterModel
import NodeClient

extension NodeClient {
    /// Waits until a change has succeeded, and returns its message.
    ///
    /// - Throws: `APIError` with the code `failed` and the reason.
    @discardableResult
    public func complete(_ change: ClusterChange) async throws -> String {
        let ended = try await wait(for: change)
        guard ended.outcome == .done else { throw APIError(.failed, ended.message ?? "no reason") }
        return ended.message ?? ""
    }
}

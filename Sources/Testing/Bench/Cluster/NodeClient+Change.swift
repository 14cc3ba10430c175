import ClusterAPI
import ClusterModel
import NodeClient

extension NodeClient {
    /// Returns when the cluster has done it.
    ///
    /// - Throws: ``BenchError`` when it ends in another way.
    func awaitEnd(of change: ClusterChange) async throws {
        var last = change
        for try await now in try await follow(Endpoints.followChange, change.id) { last = now }
        guard last.outcome == .done else { throw BenchError("\(last.kind.rawValue) \(last.subject): \(last.message ?? "did not finish")") }
    }
}

import ClusterAPI
import ClusterModel
import NodeClient

extension NodeClient {
    /// Returns when the cluster has done it.
    ///
    /// - Throws: ``BenchError`` when it ends in another way.
    func awaitEnd(of change: ClusterChange) async throws {
        let last = try await wait(for: change)
        guard last.outcome == .done else { throw BenchError("\(last.kind.rawValue) \(last.subject): \(last.message ?? "did not finish")") }
    }
}

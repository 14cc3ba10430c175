import ClusterAPI
import ClusterModel

/// Caches the finished tasks of the other nodes, so that they stay in the list while a node is unreachable.
actor PeerTasks {
    private var finished: [NodeName: [ClusterTask]] = [:]

    /// Returns the responses, plus the cached tasks of each node that did not respond.
    func completing(_ responses: [NodeName: [ClusterTask]]) -> [[ClusterTask]] {
        for (node, tasks) in responses { finished[node] = tasks.filter { $0.outcome != nil } }
        return finished.map { responses[$0.key] ?? $0.value }
    }
}

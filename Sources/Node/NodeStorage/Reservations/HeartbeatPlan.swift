import ClusterModel
import ClusterRules
import Foundation

/// Caches ``ClusterState/heartbeatVolumes``, which visits every VM.
package struct HeartbeatPlan {
    private var cached: (cluster: UUID?, index: UInt64, volumes: [NodeID: Set<DiskID>])?

    package init() {}

    package mutating func volumes(in state: ClusterState) -> [NodeID: Set<DiskID>] {
        if let cached, cached.cluster == state.identity?.id, cached.index == state.appliedIndex { return cached.volumes }
        let volumes = state.heartbeatVolumes
        cached = (state.identity?.id, state.appliedIndex, volumes)
        return volumes
    }
}

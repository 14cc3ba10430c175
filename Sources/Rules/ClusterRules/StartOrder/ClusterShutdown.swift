import ClusterModel

/// The log commands that shut down all VMs of a cluster.
public enum ClusterShutdown {
    /// Whether every node that is up is about to power off, so that no VM can migrate.
    public static func isInProgress(in state: ClusterState) -> Bool {
        state.nodes.values.allSatisfy { $0.presence != .up || $0.isRestarting == true }
    }

    /// Returns the commands that begin the shutdown. They end a rolling update and take over drains that are in progress.
    public static func commands(in state: ClusterState, savesVMs: Bool) -> [ClusterCommand] {
        let reason = "The cluster is shutting down."
        let nodes = state.nodes.values.filter { $0.presence == .up }.sorted { $0.id < $1.id }
        var commands: [ClusterCommand] = state.update?.isUnderWay == true ? [.endUpdate(problem: reason)] : []
        // All nodes are paused before the first one drains. Otherwise VMs would migrate from node to node.
        for node in nodes where node.service == .active {
            commands.append(.pauseNode(node: node.id, drain: false, reason: reason, untilUp: true))
        }
        for node in nodes where node.service != .draining || node.isRestarting != true {
            commands.append(.pauseNode(node: node.id, drain: true, reason: reason, untilUp: true, savesVMs: savesVMs ? true : nil))
        }
        return commands
    }
}

import ClusterAPI
import ClusterModel

extension ClusterChange.Kind {
    /// The endpoint of an operation that a user can cancel, or that continues after a restart of the node service.
    var operation: EndpointDescription? {
        switch self {
        case .drainNode: Endpoints.pauseNode.description
        case .restoreCluster: Endpoints.recoverCluster.description
        case .shutDownCluster: Endpoints.shutDownCluster.description
        default: nil
        }
    }

    /// Returns the title in the task list.
    ///
    /// - Parameter subject: ``ClusterChange/subject``.
    func title(of subject: String) -> String {
        switch self {
        case .createCluster: "Creating cluster \(subject)"
        case .addNode: "Adding \(subject)"
        case .evictNode: "Evicting \(subject)"
        case .stopNode: "Stopping \(subject)"
        case .startNode: "Starting \(subject)"
        case .pauseNode: "Pausing \(subject)"
        case .drainNode: "Draining \(subject)"
        case .resumeNode: "Resuming \(subject)"
        case .confirmNodeOff: "Confirming that \(subject) is off"
        case .fenceNode: "Fencing \(subject)"
        case .destroyCluster: "Destroying cluster \(subject)"
        case .setWitness: "Changing the witness"
        case .shutDownCluster: "Shutting down all VMs of \(subject)"
        case .restoreCluster: "Restoring cluster \(subject)"
        }
    }
}

import ClusterModel

/// Why a node may not let a guest execute.
public enum RunObstacle: Hashable, Sendable {
    /// The node has no quorum, or its copy of the configuration is not confirmed to be current.
    case noQuorum
    case deleted
    case otherSite
    /// A guest that ran now would change the disks under its saved state.
    case saved
    case reassigned(to: String)
    /// The node owns the VM again, but another node has owned it in the meantime.
    case outdated
    /// The node has released the VM after a failed start.
    case released

    /// Evaluates the configuration; nil if the guest may execute.
    ///
    /// - Parameters:
    ///   - epoch: The epoch of the guest's memory; nil if it is unknown.
    ///   - state: nil unless the node may rely on its copy.
    public init?(toRunning vm: VirtualMachine, on node: NodeID, since epoch: UInt64?, in state: ClusterState?) {
        guard let state else {
            self = .noQuorum
            return
        }
        guard let entry = state.machines[vm.name], entry.machine.definition.id == vm.definition.id else {
            self = .deleted
            return
        }
        if entry.owner != node {
            self = .reassigned(to: state.name(of: entry.owner))
        } else if let epoch, !entry.belongs(to: node, since: epoch) {
            self = .outdated
        } else if entry.isStandby {
            self = .otherSite
        } else if entry.savedState != nil {
            self = .saved
        } else if entry.pendingStart?.release != nil {
            self = .released
        } else {
            return nil
        }
    }

    /// The error message for a start that met this obstacle just before the guest was to run.
    public func message(forStarting vm: VMName, on node: NodeName) -> String {
        let details = "while it was starting on \(node). See: apus vm show \(vm)"
        return switch self {
        case .noQuorum:
            "\(vm) did not start, because \(node) lost quorum or the cluster membership changed during the start. See: apus cluster status"
        case .deleted: "\(vm) was deleted while it was starting on \(node)."
        case .otherSite: "The other site took over \(vm) \(details)"
        case .saved: "\(vm) was saved \(details)"
        case .reassigned(let owner): "\(vm) was reassigned to \(owner) \(details)"
        case .outdated: "\(vm) was reassigned to another node and back \(details)"
        case .released: "\(vm) was released to another node \(details)"
        }
    }
}

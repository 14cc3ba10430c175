import ClusterModel

/// What is next for the host in hand when all are updated. It follows from the configuration and from what the host says, so a leader that goes down
/// with its own host is replaced by one that goes on.
public enum UpdateStep: Hashable, Sendable {
    case order(HostWork.Action)
    /// Its machines are to leave it.
    case drain
    /// The host is done. Its node may need a moment until it is as good as before.
    case finish
    /// Nothing is to be done until this is so, a sentence without its end; or until it has not become so in this time.
    case wait(for: String, minutes: Int = 30)
    case stop(because: String)

    /// - Parameters:
    ///   - host: What it says; nil when it does not answer.
    ///   - hasMachines: Some run on it. One that is only paused may still have them.
    ///   - isReturning: Machines are on their way back to a node that was done before.
    public init(for node: ClusterNode, _ host: HostUpdate?, hasMachines: Bool, in update: ClusterUpdate, isReturning: Bool) {
        guard node.presence == .up, let host else {
            self = .wait(for: "\(node.name) responds")
            return
        }
        guard host.update == update.id else {
            // One that was given up leaves a host to itself: it goes on until it is done.
            self = host.phase == .installing ? .wait(for: "\(node.name) has installed the packages of an earlier update") : .order(.look)
            return
        }
        if host.phase == .due, let obstacle = host.outlook?.obstacle(on: node.name) {
            self = .stop(because: obstacle)
            return
        }
        switch host.phase {
        case .looking: self = .wait(for: "\(node.name) has checked for updates")
        case .installing: self = .wait(for: "\(node.name) has installed its packages", minutes: update.release == nil ? 30 : 120)
        case .restarting: self = .wait(for: "\(node.name) has restarted")
        case .failed: self = .stop(because: host.problem ?? "\(node.name) reported no reason.")
        case .due, .current, .installed:
            let next: HostWork.Action? = host.phase == .due ? .install : host.needsRestart ? .restart : nil
            switch (next, node.service) {
            case (nil, _):
                let service = host.failedServices?.first.map { "\($0) is running again on \(node.name)" }
                let path = host.missingPath.map { "\(node.name) has all its paths to disk \($0) again" }
                self = (service ?? path).map { .wait(for: $0) } ?? .finish
            case (let next?, .paused): self = hasMachines ? .drain : .order(next)
            case (_, .draining): self = .wait(for: "all VMs have migrated off \(node.name)")
            case (_, .active): self = isReturning ? .wait(for: "the VMs have failed back to the previous host") : .drain
            }
        }
    }
}

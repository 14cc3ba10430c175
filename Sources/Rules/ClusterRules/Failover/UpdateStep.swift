import ClusterModel

/// What is next for the host in hand when all are updated. It follows from the configuration and from what the host says, so a leader that goes down
/// with its own host is replaced by one that goes on.
public enum UpdateStep: Hashable, Sendable {
    case order(HostWork.Action)
    /// Its machines are to leave it.
    case drain
    /// Replace the outdated QEMU processes of its VMs in place.
    case replaceQEMU
    /// The host is done. Its node may need a moment until it is as good as before.
    case finish
    /// Nothing is to be done until this is so, a sentence without its end; or until it has not become so in this time.
    case wait(for: String, minutes: Int = 30)
    case stop(because: String)

    /// Whether VMs on the node run a QEMU that is no longer installed.
    public enum OutdatedQEMU: Hashable, Sendable {
        case absent, present
        /// A replacement has failed, so the VMs must leave the node to get a new process.
        case irreplaceable
    }

    /// - Parameters:
    ///   - host: What it says; nil when it does not answer.
    ///   - hasMachines: Some run on it. One that is only paused may still have them.
    ///   - isReturning: Machines are on their way back to a node that was done before.
    ///   - outdated: The state of the QEMU processes on the node.
    public init(
        for node: ClusterNode, _ host: HostUpdate?, hasMachines: Bool, in update: ClusterUpdate, isReturning: Bool,
        outdated: OutdatedQEMU = .absent
    ) {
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
            let isInPlace = host.isQEMUOnly && !host.needsRestart && update.release == nil
            switch (next, node.service) {
            case (.install?, .active) where isInPlace, (.install?, .paused) where isInPlace: self = .order(.install)
            case (nil, .active) where outdated == .present, (nil, .paused) where outdated == .present: self = .replaceQEMU
            case (nil, _) where outdated == .absent:
                let service = host.failedServices?.first.map { "\($0) is running again on \(node.name)" }
                let path = host.missingPath.map { "\(node.name) has all its paths to disk \($0) again" }
                self = (service ?? path).map { .wait(for: $0) } ?? .finish
            case (let next?, .paused): self = hasMachines ? .drain : .order(next)
            case (nil, .paused): self = .drain
            case (_, .draining): self = .wait(for: "all VMs have migrated off \(node.name)")
            case (_, .active): self = isReturning ? .wait(for: "the VMs have failed back to the previous host") : .drain
            }
        }
    }
}

extension ClusterNode {
    /// Why a cluster with only this node cannot install an update that needs a drain.
    public var singleNodeUpdateRefusal: String {
        "\(name) is the only node, so its VMs cannot be migrated, and the update changes more than QEMU or needs a reboot. "
            + "Update the host with apt. Then reboot it, or replace QEMU with: apus vm replace-qemu --outdated"
    }
}

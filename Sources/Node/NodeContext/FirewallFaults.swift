import ClusterModel
import Foundation
import Synchronization

/// The local VMs whose current firewall rules this node could not load, for its condition.
package final class FirewallFaults: Sendable {
    private let faults = Mutex<[String: NodeFault]>([:])

    package init() {}

    /// The faults by VM UUID; nil if there are none.
    package var current: [String: NodeFault]? { faults.withLock { $0.isEmpty ? nil : $0 } }

    package func set(_ fault: NodeFault?, of vm: UUID) { faults.withLock { $0[vm.uuidString] = fault } }
}

import ClusterAPI
import ClusterModel
import Foundation
import NodeContext

/// A machine that is being made. It goes on when whoever asked for it does not wait any longer.
package struct Creation: Sendable {
    /// The machine's.
    package let id: UUID
    let beganAt = Date()
    /// ``Requester/name`` of whoever ordered it.
    let requestedBy = Requester.name
    package var task: Task<Result<VMStatus, APIError>, Never>
    package var progress: DiskProgress
}

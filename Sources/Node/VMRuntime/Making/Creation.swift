import ClusterAPI
import ClusterModel
import Foundation
import NodeContext

/// A machine that is being made. It goes on when whoever asked for it does not wait any longer.
struct Creation: Sendable {
    /// The machine's.
    let id: UUID
    let beganAt = Date()
    /// ``Requester/name`` of whoever ordered it.
    let requestedBy = Requester.name
    var task: Task<Result<VMStatus, APIError>, Never>
    var progress: DiskProgress
}

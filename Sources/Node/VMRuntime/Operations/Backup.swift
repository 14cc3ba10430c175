import ClusterAPI
import ClusterModel
import Foundation

/// A machine that is copied into files or a repository, or was. It goes on when whoever asked for it does not wait any longer.
struct Backup: Sendable, Identifiable {
    let id = Job.current?.id ?? UUID()
    let machine: VMName
    /// Full path.
    let folder: String
    /// By which it is made; nil when somebody has asked for files.
    let plan: BackupPlanName?
    let beganAt = Date()
    /// ``Requester/name`` of whoever ordered it.
    let requestedBy = Requester.name
    let progress: DiskProgress
    /// Ends soon after it is cancelled, and never throws: see ``problem``.
    let task: Task<Result<MachineBackup, APIError>, Never>
    /// Who ended it early.
    var cancelledBy: String?
    var endedAt: Date?
    /// Why there is none.
    var problem: String?

    var outcome: ClusterTask.Outcome? {
        guard endedAt != nil else { return nil }
        return problem == nil ? .done : cancelledBy == nil ? .failed : .cancelled
    }
}

import ClusterAPI
import ClusterModel
import Foundation
import NodeContext
import VMProcess

/// What a move to another site borrows from the controller of a VM. ``VMController`` documents the methods.
protocol SiteMoveHandle: MigrationHandle, PowerHandle {
    var siteMove: SiteMoveActivity { get set }

    func shutDownForSiteMove() async throws(APIError)
    func restartAfterShutdown()
    func launchIncoming(_ offer: SiteMoveOffer) async throws -> LocalMachine
    func reconcile() async
}

/// A node's durable record of a move. While it exists, only ``SiteMoveCompletion`` resumes or ends a QEMU that the move has touched.
struct StoredSiteMove: Codable, Hashable, Sendable {
    var id: UUID
    var site: UUID
    /// The VM's generation between the sites when the move began.
    var generation: UInt64
    /// The VM's ownership epoch in this cluster when the move began.
    var epoch: UInt64
    /// Set only at the source.
    var order: MigrationOrder?
    var startedAt = Date()
    /// Whether the guest was asked to shut down for the move.
    var isShuttingDown = false
    /// The recovery point with the guest's last write. The source stores it before it proposes the release.
    var point: RecoveryPoint?

    var isIncoming: Bool { order == nil }
}

/// What this node service is doing about a move of one VM.
struct SiteMoveActivity {
    enum Stage {
        /// The source copies disks, which can take hours. The VM is reconciled as usual.
        case copyingDisks
        /// The source sends memory. Thin disks may still grow.
        case copyingMemory
        /// Nothing else may touch the VM.
        case exclusive
    }

    /// nil unless a task is executing a move.
    var stage: Stage?
    var isRecovering = false
    /// When recovery may contact the other site again.
    var nextAttempt = Duration.zero
}

extension SiteMoveHandle {
    func enter(_ stage: SiteMoveActivity.Stage?) { siteMove.stage = stage }

    /// Forgets an incoming move whose QEMU a failover has ended, so that the VM can start at once.
    func abandonIncomingMove() throws {
        guard stored.siteMove?.isIncoming == true else { return }
        try update { $0.siteMove = nil }
        enter(nil)
    }

    /// Writes a change of the VM's replication state to the log.
    func commit(_ change: ReplicationChange, isDone: @escaping @Sendable (ReplicationState?) -> Bool) async throws {
        let id = stored.machine.definition.id
        try await registry.settle(.changeReplication(vm: id, change: change), requestedBy: Requester.name) {
            isDone($0.machine(withID: id)?.replication)
        }
    }
}

import ClusterAPI
import ClusterModel
import Executors
import Foundation
import Logging
import Membership
import NodeContext
import NodeHost
import NodeStorage
import VMBackup
import VMRuntime

/// This node's part in its cluster: how it joins and leaves, what it follows in the configuration, and what operators change there.
package actor MembershipService: ClusterComponent {
    package nonisolated let environment: NodeEnvironment
    package nonisolated let context: ClusterContext
    nonisolated let machines: MachineService
    nonisolated let storage: StorageAccess
    nonisolated let backups: BackupService
    nonisolated let volumeMonitor: VolumeMonitor
    /// The group that may read the certificates for migration streams.
    nonisolated let machineGroup: UInt32
    nonisolated let protection: ProtectionMonitor
    nonisolated let watchdog: WatchdogProcess

    /// Nothing starts the engine while something else stops it for good: Corosync takes a second to end, and answers meanwhile.
    let engineGate = SerialGate()
    var archive: EventArchive
    var archiveProblem: String?
    var capacityForecast: (@Sendable () async throws -> [CapacityWarning])?
    nonisolated let capacity = RefreshingCache<[CapacityWarning]>()
    /// When this node learned that its cluster was destroyed.
    var destroyedSince: ContinuousClock.Instant?
    /// Why it is not armed, as it was told last.
    var watchdogProblem: String?
    var nextEvictionQuestion = ContinuousClock.now
    var keyWatch = KeyWatch()
    var endings = ToldEndings()
    /// Operations of the configuration that this process is at work on. Others of this node it began in an earlier life.
    private var operationsHere: Set<UUID> = []

    package init(
        environment: NodeEnvironment, context: ClusterContext, machines: MachineService, storage: StorageAccess, backups: BackupService,
        volumeMonitor: VolumeMonitor, protection: ProtectionMonitor, watchdog: WatchdogProcess, machineGroup: UInt32
    ) {
        self.environment = environment
        self.context = context
        self.machines = machines
        self.storage = storage
        self.backups = backups
        self.volumeMonitor = volumeMonitor
        self.watchdog = watchdog
        self.machineGroup = machineGroup
        self.protection = protection
        archive = EventArchive(folder: context.folder.path)
    }
}

// MARK: Operations of several steps

extension MembershipService {
    func drive(_ operation: UUID, _ work: @Sendable () async throws -> String) async throws -> String {
        // Before it is begun, or it would be taken for one that was forgotten.
        operationsHere.insert(operation)
        // What is left open of it, if anything, is ended from then on.
        defer { operationsHere.remove(operation) }
        return try await work()
    }

    /// Ends what this node began in an earlier life.
    func endForgottenOperations(_ state: ClusterState) async {
        guard let member else { return }
        for operation in state.operations.values where operation.driver == member.nodeID && !operationsHere.contains(operation.id) {
            let (what, end): (String, ClusterCommand)
            switch operation.kind {
            // As long as it is open, no witness has a vote.
            case .replaceWitness:
                what = "witness replacement"
                end = .endOperation(id: operation.id, problem: "The node service on \(node) restarted during the operation.")
            // The others finish it, or take the node out again.
            case .addNode where operation.step != PendingOperation.abandoned:
                what = "node addition"
                end = .advanceOperation(id: operation.id, step: PendingOperation.abandoned)
            default: continue
            }
            do throws(APIError) { try await context.engine.propose(end, requestedBy: nil) } catch {
                logger.warning("failed to close an interrupted \(what)", metadata: ["reason": "\(error)"])
            }
        }
    }
}

import ClusterAPI
import ClusterModel
import Executors
import Foundation
import Logging
import Membership
import PAM

/// This node's part in its cluster: how it joins and leaves, what it follows in the configuration, and what operators change there.
actor MembershipService: MachinePart {
    nonisolated let context: ClusterContext
    nonisolated let machines: MachineService
    nonisolated let outlook: LossOutlook
    nonisolated let watchdog: WatchdogProcess
    nonisolated let localUsers: LocalUsers
    nonisolated let hostPasswords: HostPasswords
    nonisolated let hostAccounts: HostAccounts
    nonisolated let signOnDesk = SignOnDesk()

    /// Whether Corosync and the engine have been started since the service was.
    var engineRuns = false
    /// Nothing starts the engine while something else stops it for good: Corosync takes a second to end, and answers meanwhile.
    let engineGate = SerialGate()
    /// Why this member takes no part yet, as it was tried last.
    var startProblem: String?
    var archive: EventArchive
    var archiveProblem: String?
    /// When this node learned that its cluster was destroyed.
    var destroyedSince: ContinuousClock.Instant?
    /// Why it is not armed, as it was told last.
    var watchdogProblem: String?
    var nextEvictionQuestion = ContinuousClock.now
    var keyWatch = KeyWatch()
    var endings = ToldEndings()
    /// Sessions that were ended here, and that the cluster does not know of yet.
    var untoldSessions: [UUID: WallTime] = [:]
    /// Operations of the configuration that this process is at work on. Others of this node it began in an earlier life.
    private var operationsHere: Set<UUID> = []

    init(context: ClusterContext, machines: MachineService, watchdog: WatchdogProcess) {
        self.context = context
        self.machines = machines
        self.watchdog = watchdog
        hostPasswords = HostPasswords()
        hostAccounts = HostAccounts(hostPasswords)
        outlook = LossOutlook(machines: machines)
        archive = EventArchive(folder: context.folder.path)
        localUsers = LocalUsers(state: machines.configuration.directories.state)
    }

    nonisolated var tools: MachineTools { machines.tools }

    /// The cluster this node belongs to; nil while it is free.
    nonisolated var member: MemberRecord? { context.member }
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

import ClusterAPI
import ClusterModel
import Executors
import Foundation
import Heartbeat
import Logging
import Membership
import NodeContext
import NodeHost
import NodeStorage
import SCSI
import SharedDisks

/// What the ``HeartbeatSupervisor`` asks about the VMs of this node.
package protocol LocalGuests: Sendable {
    /// Whether any VM has a QEMU process.
    var hasProcesses: Bool { get async }
    /// Whether any guest may be executing instructions.
    var mayBeExecuting: Bool { get async }
    /// The definitions of the guests that run.
    var runningGuests: [VMDefinition] { get async }
    func facts() async throws(APIError) -> NodeFacts
}

/// Keeps the assignment of this node's `apus-heartbeat` in step with the configuration, and keeps the process running.
package actor HeartbeatSupervisor: NodeComponent {
    package nonisolated let environment: NodeEnvironment
    private let heartbeat: HeartbeatProcess
    private let machines: any LocalGuests
    private let storage: StorageAccess
    private let context: ClusterContext
    private let volumes: VolumeAccess
    private var plan = HeartbeatPlan()
    private var runningVMs = RunningVMIndex()
    private var condition = StorageHeartbeat.Condition.running
    private var problem: String?
    /// Whether a guest that must be paused was still running in the previous round.
    private var wasPausePending = false

    package init(
        environment: NodeEnvironment, context: ClusterContext, heartbeat: HeartbeatProcess, machines: any LocalGuests,
        storage: StorageAccess, volumes: VolumeAccess
    ) {
        (self.environment, self.context, self.heartbeat) = (environment, context, heartbeat)
        (self.machines, self.storage, self.volumes) = (machines, storage, volumes)
    }

    /// Runs until it is cancelled.
    package func run() async {
        await withTaskGroup(of: Void.self) { group in
            group.addTask { for await _ in ticks(every: .milliseconds(250), startsNow: true) { await self.supervise() } }
            group.addTask { for await _ in ticks(every: .seconds(1), startsNow: true) { await self.assessVMs() } }
        }
    }

    private func supervise() async {
        do {
            let view = await context.engine.view
            let isCurrent = view?.standing.isCurrent == true
            // Without quorum the log may still have news, such as a VM that has just arrived. But a service that has never had quorum
            // may know less than the one before it.
            let state = isCurrent || gate.comparedEpoch != nil ? view?.state : nil
            var assignment = await assignment(by: state)
            assignment?.hasQuorum = isCurrent && context.member.flatMap { state?.nodes[$0.nodeID]?.presence } == .up
            assignment?.condition = isCurrent ? .running : condition
            try heartbeat.assign(assignment)
            if await isPauseOverdue() {
                try heartbeat.revokeServiceLease()
            } else if gate.isFollowingQuorum {
                try heartbeat.renewServiceLease()
            }
            try await heartbeat.keepRunning(mayRestart: isCurrent)
            problem = nil
        } catch {
            if problem != "\(error)" { logger.error("the storage heartbeat cannot be maintained", metadata: ["error": "\(error)"]) }
            problem = "\(error)"
        }
    }

    /// Whether a guest that must be paused has been running for two rounds. A QEMU whose main loop is blocked executes no `stop`.
    private func isPauseOverdue() async -> Bool {
        let isPending = gate.hasLostQuorum ? await machines.mayBeExecuting : false
        defer { wasPausePending = isPending }
        return isPending && wasPausePending
    }

    /// - Parameter state: nil if it is unknown. The last assignment then stays in force.
    private func assignment(by state: ClusterState?) async -> HeartbeatAssignment? {
        guard let member = context.member else { return nil }
        let previous = heartbeat.assignment
        guard let state, let own = state.nodes[member.nodeID], own.presence == .up else {
            // A node that was stopped or evicted has no VMs to protect, unless it was forced.
            let hasLeft = state == nil && (context.folder.isStopped || context.folder.eviction() != nil)
            if hasLeft, await !machines.hasProcesses { return nil }
            return previous
        }
        guard let disks = plan.volumes(in: state)[own.id] else { return nil }
        let isInUse = !runningVMs.machines(on: own.id, in: state).isEmpty
        var entries: [HeartbeatAssignment.Volume] = []
        for disk in disks.sorted() {
            guard case .clusterSharedVolume(let id, _)? = state.disks[disk]?.use else { continue }
            // A service that has just started has admitted nothing yet. Keys are never reused, so an old one does no harm.
            let last = previous?.volumes.first { $0.disk == disk }
            entries.append(
                .init(
                    disk: disk, id: id, lun: await storage.connectedDisk(disk)?.lun.rawValue ?? last?.lun,
                    access: await volumes.access(to: disk) ?? last?.access, isInUse: isInUse, isBackend: state.backends?[disk] != nil))
        }
        return HeartbeatAssignment(
            cluster: member.clusterID, node: own.id, volumes: entries, lastLoss: own.lossIndex ?? 0,
            allowsIsolation: state.isolationLimitSeconds != 0, hasWatchdog: context.settings.watchdog != nil,
            timeoutMilliseconds: state.quorum.resilience?.heartbeatTimeoutMilliseconds)
    }

    /// Finds out whether the VMs of a node without quorum would be better off on another node.
    private func assessVMs() async {
        guard gate.openEpoch == nil, heartbeat.assignment != nil else {
            condition = .running
            return
        }
        let guests = await machines.runningGuests
        guard !guests.isEmpty else {
            condition = .idle
            return
        }
        let adapters = guests.flatMap(\.interfaces)
        do {
            let facts = try await machines.facts()
            condition = !adapters.isEmpty && adapters.allSatisfy(facts.isUnlinked) ? .networkLost : .running
        } catch {
            logger.warning("the links of the VM networks cannot be checked", metadata: ["error": "\(error)"])
            condition = .running
        }
    }
}

import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import Logging
import MachineRules
import Membership
import NodeContext
import SharedDisks

/// The replicated configuration says who may run a machine; the record on the shared disk follows it.
///
/// The order is always the same: an entry of the log, then the record. So the disk is never ahead of a log that is whole, and whoever may
/// run a machine finds its own name in both.
package struct ReplicatedOwnership: MachineRegistry {
    /// How long the log may take to show here what another node was told of already.
    private static let skew = Duration.seconds(2)
    /// How long an operator waits for the outcome of an order whose answer was lost.
    private static let patience = Duration.seconds(60)
    /// How long one order to hand over waits for its answer. Short, because it is sent again by itself when an epoch opens until then, and
    /// whether it is still wanted depends on who is there. One that is not answered costs no more than ``reflection``.
    private static let answer = Duration.milliseconds(500)
    /// After an order without an answer: until then Corosync has noticed a node that is gone.
    private static let reflection = Duration.seconds(3)

    package let node: NodeName
    package let context: ClusterContext
    package let storage: StorageAccess
    package let logger: Logger

    package init(node: NodeName, context: ClusterContext, storage: StorageAccess, logger: Logger) {
        self.node = node
        self.context = context
        self.storage = storage
        self.logger = logger
    }

    private var engine: MemberRunner { context.engine }
    package var view: ClusterMember.View? { get async { await engine.view } }
    package var viewChanges: Broadcast? { engine.viewChanges }
    package var nodeID: NodeID? { context.member?.nodeID }
    package func requireCluster() throws(APIError) { try context.requireCluster() }
    package func order(_ command: ClusterCommand) async -> OrderOutcome { await engine.submit(command, requestedBy: nil).outcome }

    // MARK: Reading

    package func read(_ machine: VirtualMachine) async throws -> OwnershipRecord {
        var machine = machine
        // A drain may have moved the record while this node was away.
        if let current = await engine.view?.state.machines[machine.name]?.machine, current.definition.id == machine.definition.id {
            machine.ownershipSlot = current.ownershipSlot
        }
        // The disk first: the log is written before it, so what is read of the log afterwards is not older.
        let disk = try await storage.findOwnership(machine.ownershipSlot, of: machine.definition.id)
        if let disk {
            // The log on this node can lag behind the record that another node has written.
            try await wait(within: Self.skew) {
                let log = try await record(of: machine)
                guard case .contradiction = ownership(log: log, disk: disk, on: node) else { return true }
                try await requireRunnable(machine)
                return false
            }
        }
        let log = try await record(of: machine)
        try await requireRunnable(machine)
        guard let disk else { return log.owner == node ? try await restore(log, of: machine) : log }
        switch ownership(log: log, disk: disk, on: node) {
        case .agreed(let record): return record
        case .writeForward(let record):
            try await bringForward(record, of: machine)
            return record
        case .contradiction(let what):
            try Task.checkCancellation()
            throw APIError(.refused, "\(what) \(machine.name) cannot run until this conflict is resolved.", node: node)
        }
    }

    /// Whoever reads the record does so to run the machine, or to let it run on.
    private func requireRunnable(_ machine: VirtualMachine) async throws(APIError) {
        guard let state = await engine.view?.state else { return }
        if state.machines[machine.name]?.machine.isIncomplete == true {
            throw APIError(.refused, "\(CommandRejection.machineIncomplete(machine.name))", node: node)
        }
        if let rival = state.rival(of: machine.name) {
            throw APIError(.refused, "\(CommandRejection.sharesRoom(machine.name, with: rival))", node: node)
        }
    }

    package func findRecord(of machine: VirtualMachine) async throws -> OwnershipRecord? {
        try await storage.findOwnership(machine.ownershipSlot, of: machine.definition.id)
    }

    package func readToLeave(_ machine: VirtualMachine) async throws -> OwnershipRecord { try await record(of: machine) }

    package func read(_ machine: VirtualMachine, orderedUnder epoch: UInt64) async throws -> OwnershipRecord {
        try await awaitEpoch(epoch, of: machine)
        return try await read(machine)
    }

    private func awaitEpoch(_ epoch: UInt64, of machine: VirtualMachine) async throws {
        if try await wait(within: Self.skew, until: { try await record(of: machine).epoch >= epoch }) { return }
        try Task.checkCancellation()
        // Not a refusal: the source repeats its request.
        throw APIError(
            .unreachable, "The cluster configuration on \(node) does not list that node as the owner of \(machine.name) yet.", node: node)
    }

    /// What the log says, if it is open and all of it is here.
    private func record(of machine: VirtualMachine) async throws(APIError) -> OwnershipRecord {
        guard let state = await engine.currentConfiguration() else {
            throw APIError(.unreachable, "\(node) has no quorum and cannot determine the owner of \(machine.name).", node: node)
        }
        guard let inLog = state.machines[machine.name], inLog.machine.definition.id == machine.definition.id else {
            throw APIError(.refused, "VM \(machine.name) was deleted from the cluster.", node: node)
        }
        guard let owner = state.nodes[inLog.owner]?.name else {
            throw APIError(.refused, "The owner of \(machine.name) is no longer a cluster member.", node: node)
        }
        return OwnershipRecord(vmID: machine.definition.id, owner: owner, epoch: inLog.epoch)
    }

    private func bringForward(_ record: OwnershipRecord, of machine: VirtualMachine) async throws {
        for tries in 1... {
            switch await storage.writeOwnership(record, in: machine.ownershipSlot) {
            case .written:
                logger.notice(
                    "updated the ownership record from the configuration log",
                    metadata: ["vm": "\(machine.name)", "epoch": "\(record.epoch)"])
                return
            case .notWritten(let reason):
                // A concurrent reader may have written it.
                if (try? await findRecord(of: machine)) == record { return }
                throw APIError(
                    .unreachable, "\(node) cannot write the ownership record of \(machine.name) on the shared disk: \(reason)", node: node)
            case .unknown(let reason):
                if try await findRecord(of: machine) == record { return }
                guard tries < 3 else {
                    throw APIError(
                        .unreachable, "Failed to write the ownership record of \(machine.name) on the shared disk: \(reason)", node: node)
                }
            }
        }
    }

    /// The log gives a machine to this node, and its slot has no record of it: a late write of an earlier one undid it, or another machine
    /// had the same slot and is gone. The epoch of a slot only rises, so the log's may have to follow.
    private func restore(_ found: OwnershipRecord, of machine: VirtualMachine) async throws -> OwnershipRecord {
        let others = await engine.view?.state.machines.values.filter {
            $0.name != machine.name && $0.machine.ownershipSlot == machine.ownershipSlot
        }
        if let other = others?.map(\.name).min() {
            throw APIError(
                .refused,
                "\(machine.name) and \(other) have the same ownership slot, so only one can be kept. "
                    + "Check which VM has the correct data, and delete the other: apus vm delete \(other)", node: node)
        }
        var record = found
        while let last = try await storage.restoreOwnership(record, in: machine.ownershipSlot) {
            logger.notice(
                "advancing the epoch to match the ownership slot",
                metadata: ["vm": "\(machine.name)", "epoch": "\(record.epoch)", "slot": "\(last)"])
            record.epoch += 1
            guard case .written = await change(machine, to: node, epoch: record.epoch, .reconciliation) else {
                throw APIError(.unreachable, "Failed to rewrite the ownership record of \(machine.name). Try again.", node: node)
            }
        }
        logger.notice("rewrote the ownership record", metadata: ["vm": "\(machine.name)", "epoch": "\(record.epoch)"])
        return record
    }

    // MARK: Changing owners

    package func handOver(_ machine: VirtualMachine, to successor: OwnershipRecord) async -> OwnershipWrite {
        let began = ContinuousClock.now
        switch await change(machine, to: successor.owner, epoch: successor.epoch, .migration) {
        case .notWritten(let reason): return .notWritten(reason)
        case .unknown(let reason): return .unknown(reason)
        case .written: break
        }
        let committed = ContinuousClock.now
        switch await storage.writeOwnership(successor, in: machine.ownershipSlot) {
        case .written:
            logger.info(
                "VM ownership changed",
                metadata: [
                    "vm": "\(machine.name)", "to": "\(successor.owner)", "epoch": "\(successor.epoch)", "log": "\(committed - began)",
                    "disk": "\(ContinuousClock.now - committed)",
                ])
            return .written
        // The log has the last word: its new owner writes the same record itself before it runs anything.
        case .notWritten(let reason), .unknown(let reason): return .unknown(reason)
        }
    }

    package func commitSwitchover(of machine: VirtualMachine, to successor: OwnershipRecord) async -> OwnershipWrite {
        if let obstacle = await storage.nfsObstacle(toMigrating: machine) { return .notWritten(obstacle) }
        return await change(machine, to: successor.owner, epoch: successor.epoch, .migration)
    }

    package func acceptSwitchover(of machine: VirtualMachine, at epoch: UInt64) async throws -> OwnershipRecord? {
        let began = ContinuousClock.now
        try await awaitEpoch(epoch, of: machine)
        let committed = ContinuousClock.now
        let log = try await record(of: machine)
        guard log.owner == node, log.epoch == epoch, let slot = await engine.view?.state.machines[machine.name]?.machine.ownershipSlot
        else { return nil }
        try await requireRunnable(machine)
        // The write reads the slot first, and fails unless it holds this VM at a lower epoch.
        guard await storage.writeOwnership(log, in: slot) == .written else { return nil }
        logger.info(
            "VM ownership changed",
            metadata: [
                "vm": "\(machine.name)", "to": "\(node)", "epoch": "\(epoch)", "log": "\(committed - began)",
                "disk": "\(ContinuousClock.now - committed)",
            ])
        return log
    }

    package func outrank(
        _ current: OwnershipRecord, with record: OwnershipRecord, of machine: VirtualMachine
    ) async throws -> OwnershipRecord {
        // One entry outranks everything that was ordered before it: that was for an epoch which is used up then.
        var next = record
        next.epoch = try await self.record(of: machine).epoch + 1
        switch await change(machine, to: next.owner, epoch: next.epoch, next.owner == node ? .reconciliation : .migration) {
        case .written: break
        case .notWritten(let reason), .unknown(let reason):
            throw APIError(.unreachable, "Failed to change the owner of \(machine.name): \(reason)", node: node)
        }
        if next.owner == node {
            try await bringForward(next, of: machine)
        } else if case .notWritten(let reason) = await storage.writeOwnership(next, in: machine.ownershipSlot) {
            logger.warning(
                "failed to write the ownership record, the new owner will write it",
                metadata: ["vm": "\(machine.name)", "reason": "\(reason)"])
        }
        return next
    }

    /// Orders a change of the owner until it is certain what became of it.
    ///
    /// While that is not certain the machine runs nowhere, however long: the majority may have the change. Sending it again does no harm,
    /// because it names the epoch that it makes. If the new owner is gone meanwhile, this node claims that epoch for itself: either that is
    /// an entry, and the change can never be one, or the log refuses it because the change was first.
    private func change(
        _ machine: VirtualMachine, to owner: NodeName, epoch: UInt64, _ cause: OwnerChangeCause
    ) async -> OwnershipWrite {
        var uncertain: String?
        let outcome = await poll(within: nil, every: .milliseconds(100)) { () -> OwnershipWrite? in
            guard !Task.isCancelled else { return nil }
            if let view = await engine.view, let from = view.state.node(named: node)?.id, let to = view.state.node(named: owner)?.id {
                let isPresent = view.standing.ring.contains(to)
                guard isPresent || uncertain != nil else { return .notWritten("\(owner) is no longer online.") }
                var change = OwnerChange(
                    machine: machine.name, from: from, to: isPresent ? to : from, epoch: epoch, cause: isPresent ? cause : .reconciliation)
                change.reason = Requester.reason
                let user = change.cause == .migration ? Requester.name ?? "an administrator at \(node)" : Requester.name
                switch await engine.submit(.changeOwner(change: change), requestedBy: user, within: Self.answer).outcome {
                case .applied: return isPresent ? .written : .notWritten("\(owner) is no longer online.")
                case .rejected(let reason):
                    if let now = await engine.view?.state.machines[machine.name], now.owner == to, now.epoch == epoch { return .written }
                    return .notWritten(reason)
                case .notTaken(let reason): guard uncertain != nil else { return .notWritten(reason) }
                case .unknown(let reason):
                    if uncertain == nil {
                        logger.warning(
                            "the result of an ownership change is unknown, the VM cannot run until it is known",
                            metadata: ["vm": "\(machine.name)", "to": "\(owner)", "epoch": "\(epoch)", "reason": "\(reason)"])
                    }
                    uncertain = reason
                    await pause(for: Self.reflection)
                }
            } else if uncertain == nil {
                return .notWritten("The cluster configuration is not available on \(node).")
            }
            return nil
        }
        return outcome ?? .unknown(uncertain ?? "the service was stopped.")
    }

    // MARK: Existence

    package func use(of disk: DiskID, besides machine: UUID) async throws -> VolumeUse {
        let state = try await currentState()
        let room = state.room(on: disk, besides: machine)
        var use = VolumeUse(extents: room.extents, slots: room.slots)
        use.leased = state.leases(on: disk).flatMap(\.extents).filter { $0.disk == disk }
        use.transient = state.transientExtents
        return use
    }

    package func add(_ machine: VirtualMachine, _ record: OwnershipRecord, requiresUniqueIPAddresses: Bool) async throws {
        let state = try await currentState()
        guard let owner = state.node(named: record.owner)?.id else {
            throw APIError(.refused, "\(record.owner) is not a member of the cluster.", node: node)
        }
        let addition = ClusterCommand.addMachine(machine: machine, owner: owner, epoch: record.epoch)
        let checks = state.addressChecks(of: machine.name, includingIPAddresses: requiresUniqueIPAddresses)
        let isTaken = { @Sendable (state: ClusterState) in state.machines[machine.name] == nil && state.isRoomTaken(of: machine) }
        try await settle(checks.isEmpty ? addition : .transaction(commands: [addition] + checks, preconditions: []), isTaken: isTaken) {
            $0.machines[machine.name]?.machine.definition.id == machine.definition.id
        }
    }

    package func complete(_ machine: VirtualMachine, requestedBy: String) async throws {
        var machine = machine
        machine.isIncomplete = false
        try await Job.completing(Endpoints.createMachine.description, subject: machine.name) {
            try await settle(.changeMachine(machine: machine), requestedBy: requestedBy) { [machine] in
                $0.machines[machine.name]?.machine == machine
            }
        }
    }

    package func retire(_ machine: VirtualMachine, requestedBy: String) async throws {
        // The log alone decides: a machine whose slot has no record of it, or another's, must not be there for ever.
        let state = try await currentState()
        guard let inLog = state.machines[machine.name], inLog.machine.definition.id == machine.definition.id else { return }
        guard state.nodes[inLog.owner]?.name == node else {
            throw APIError(.refused, "Another node now owns \(machine.name). Try again.", node: node)
        }
        if inLog.desired == .running { try await want(.stopped, of: machine.name, requestedBy: requestedBy) }
        var machine = inLog.machine
        machine.isIncomplete = true
        try await settle(.changeMachine(machine: machine), requestedBy: requestedBy) { [machine] in
            $0.machines[machine.name].map { $0.machine == machine } ?? true
        }
    }

    package func remove(_ machine: VirtualMachine, requestedBy: String) async throws {
        guard let inLog = try await currentState().machines[machine.name], inLog.machine.definition.id == machine.definition.id else {
            return
        }
        try await settle(.removeMachine(machine: machine.name, epoch: inLog.epoch), requestedBy: requestedBy) {
            $0.machines[machine.name]?.machine.definition.id != machine.definition.id
        }
    }

    /// The configuration, if it is open and all of it is here.
    private func currentState() async throws(APIError) -> ClusterState {
        guard let state = await engine.currentConfiguration() else {
            throw APIError(.unreachable, "\(node) has no quorum and cannot list the VMs of the cluster.", node: node)
        }
        return state
    }

    package func want(_ desired: DesiredState, of machine: VMName, requestedBy: String?) async throws {
        let command: ClusterCommand = desired == .running ? .startMachine(machine: machine) : .stopMachine(machine: machine)
        try await settle(command, requestedBy: requestedBy) { $0.machines[machine]?.desired == desired }
    }

    package func takeIntoUse(_ disk: SharedDiskStatus, requestedBy: String) async throws {
        guard case .clusterSharedVolume(let id, let label) = disk.content else { return }
        if await engine.view?.state.disks[disk.id] != nil {
            // It carried another volume before.
            try await engine.propose(.removeDisk(disk: disk.id), requestedBy: requestedBy)
        }
        let taken = ClusterDisk(id: disk.id, use: .clusterSharedVolume(id: id, label: label), addedAt: WallTime(Date()))
        try await engine.propose(.addDisk(disk: taken), requestedBy: requestedBy)
    }

    package func settle(_ command: ClusterCommand, requestedBy: String?, isDone: @Sendable (ClusterState) -> Bool) async throws {
        if let obstacle = await engine.view?.state.obstacle(to: command) { throw APIError(.refused, obstacle, node: node) }
        let command = await engine.view?.state.attaching(Job.receipt, to: command) ?? command
        var uncertain: String?
        try await poll(within: Self.patience, every: .milliseconds(100), else: APIError(.timeout, uncertain ?? "", node: node)) {
            () -> Bool in
            let (outcome, rejection) = await engine.submit(command, requestedBy: requestedBy)
            switch outcome {
            case .applied: return true
            case .rejected(let reason):
                if uncertain != nil, let state = await engine.view?.state, isDone(state) { return true }
                throw rejection.map { APIError(rejection: $0, node: node) } ?? APIError(.refused, reason, node: node)
            case .notTaken(let reason): guard uncertain != nil else { throw APIError(.refused, reason, node: node) }
            case .unknown(let reason): uncertain = reason
            }
            return false
        }
    }
}

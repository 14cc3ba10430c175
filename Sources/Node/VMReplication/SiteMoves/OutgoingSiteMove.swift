import ClusterAPI
import ClusterModel
import Executors
import Foundation
import Logging
import MachineRules
import MigrationRules
import NodeContext
import SiteLink
import VMMigration
import VMProcess
import VMRuntime

/// The source of a move to another site (decision 0058).
struct OutgoingSiteMove: SitePart {
    let vm: any SiteHandle
    let control: SiteMoveControl
    let move: StoredSiteMove
    let offer: SiteMoveOffer
    let terms: SiteMoveTerms?
    /// nil for a stopped VM.
    let local: LocalMachine?

    let runtime: SiteRuntime
    private var name: VMName { control.order.vm }

    /// Checks the request, and starts the move in the background.
    static func start(_ vm: isolated some SiteHandle, _ request: SiteMoveRequest, in runtime: SiteRuntime) async throws -> MigrationStatus {
        // A VM that has just arrived is busy until its source has become the replica.
        await vm.changes.wait(within: .seconds(5)) { vm.siteMove.stage == nil || vm.stored.siteMove != nil }
        try Task.checkCancellation()
        let checked = try await SiteMovePreflight.check(vm, request)
        guard checked.refusals.isEmpty else { throw vm.error(.refused, checked.refusals.joined(separator: "\n")) }
        try Requester.consent.require(checked.losses, on: vm.node)
        return try await vm.withOperationLock(for: .moveToSite, while: "Moving \(vm.name)") {
            let entry = try await vm.entryForPowerChange()
            let definition = entry.machine.definition
            guard definition == checked.entry.machine.definition, entry.desired == checked.entry.desired, vm.stored.outgoing == nil,
                checked.guest == nil || vm.local != nil
            else { throw vm.error(.refused, "\(vm.name) changed while the move was being checked. Try again.") }
            let control = SiteMoveControl(order: checked.order, source: vm.node)
            let move = StoredSiteMove(
                id: control.id, site: checked.site.id, generation: entry.replication?.generation ?? 1, epoch: entry.epoch,
                order: control.order)
            let offer = SiteMoveOffer(
                id: control.id, vm: definition.id, generation: move.generation, guest: checked.guest, hardware: definition.hardware,
                startedAt: await vm.local?.guestInfo.startedAt, generationID: entry.generationID)
            try vm.update { $0.siteMove = move }
            vm.enter(.copyingDisks)
            let outgoing = OutgoingSiteMove(
                vm: vm, control: control, move: move, offer: offer, terms: checked.terms, local: vm.local, runtime: runtime)
            control.start(in: vm.tools.environment.jobs) { await outgoing.run() }
            if !checked.warnings.isEmpty { vm.recordEvent(vm.name, checked.warnings.joined(separator: " "), .warning) }
            var status = control.status
            status.warnings = checked.warnings
            return status
        }
    }

    private func run() async -> MigrationStatus {
        var failure: String?
        do {
            try await begin()
            try await SiteConnector(environment: environment).withChannel(
                to: move.site, service: .move, target: .node(control.order.destination)
            ) {
                channel in
                try await withThrowingTaskGroup(of: Void.self) { group in
                    group.addTask { try await transfer(over: channel) }
                    group.addTask { try await supervise() }
                    group.addTask {
                        for await _ in ticks(every: .seconds(2), isExact: true) { try await channel.send(SiteMoveMessage.keepAlive) }
                    }
                    defer { group.cancelAll() }
                    try await group.next()
                }
            }
        } catch { failure = translate(error, while: "Moving \(name)").message }
        await vm.enter(.exclusive)
        // Without a proposed release, the guest need not wait for the log.
        if !control.state.isCommitted, let memory {
            do { try await memory.abort() } catch { await vm.log("failed to cancel a memory transfer, will retry later", error) }
        }
        do { try await SiteMoveCompletion(runtime: runtime).finishOutgoing(vm) } catch {
            await vm.log("failed to end a site move, will retry later", error)
        }
        let state = await vm.logEntry?.replication
        let isDecided = await vm.stored.siteMove == nil || !control.state.isCommitted
        await vm.enter(nil)
        await vm.reconcile()
        if failure == nil { await confirmHandover() }
        await SiteMoveCompletion(runtime: runtime).recover(vm, isUrgent: failure == nil)
        let record = await record(hasLeft: isDecided ? state?.role == .replica : nil, state: state, failure: failure)
        tools.departures.note(record)
        return record.asStatus
    }

    /// Applies the destination's claim before the move is reported as complete.
    ///
    /// Only that claim ends the handover, and the destination withdraws it when it stops the replication. A script can do so before the
    /// next periodic exchange, and the replica could then never be deleted.
    private func confirmHandover() async {
        guard await vm.logEntry?.replication?.handover != nil, await ClaimExchange(runtime: runtime).ask(move.site, within: .seconds(3))
        else { return }
        do { try await OwnershipEnforcer(runtime: runtime).followClaim(to: name) } catch {
            await vm.log("failed to confirm the handover of a site move, will retry later", error)
        }
    }

    private var memory: SiteMemoryTransfer? {
        offer.guest == nil ? nil : local.map { SiteMemoryTransfer(local: $0, control: control, streams: streams(of: $0)) }
    }

    private func begin() async throws {
        if await vm.logEntry?.replication == nil {
            try await vm.commit(.configure(site: move.site, settings: ReplicationSettings(keepHours: 0, isTemporary: true))) { $0 != nil }
        }
        try await vm.commit(.beginMove(id: move.id)) { $0?.move == move.id }
    }

    /// Reports the progress of the disks, and throws when the move must be abandoned.
    private func supervise() async throws {
        for await _ in ticks(every: .milliseconds(200)) {
            let isCurrent = await vm.logEntry?.replication?.move == move.id
            let state = control.state
            if state.isCommitted { continue }
            if state.isCanceled { throw CancellationError() }
            guard isCurrent else { throw error(.failed, "The replication state of \(name) changed during the move.") }
            if let deadline = state.deadline, deadline < .now {
                throw error(.timeout, "The last disk changes did not reach the other site in time. Check the link between the sites.")
            }
            if state.progress.phase == .preparing, let disks = await sender.progress(of: offer.vm),
                let activity = disks.activity, let fraction = disks.fraction
            {
                control.update { $0.progress.note = "Replication: \(activity), \(Int(fraction * 20) * 5)%." }
            }
        }
    }

    private func transfer(over channel: SiteChannel) async throws {
        control.update { $0.progress.note = "Preparing the replica." }
        let last = try await sender.withExclusiveCycles(offer.vm, node: control.order.destination) { cycles in
            try await catchUp(cycles)
            try await enter(memory == nil ? .exclusive : .copyingMemory)
            let reply = try await SiteMoveMessage.offer(offer: offer).perform(on: channel, within: .seconds(120))
            await tools.departures.pausePoint.wait(at: "site-prepared")
            if let memory { return try await sendLive(memory, cycles, over: channel, asBlocks: reply.acceptsBlocks == true) }
            if local != nil {
                control.update { ($0.stoppedAt, $0.progress.note) = (.now, "Shutting down \(name).") }
                try await vm.shutDownForSiteMove()
            }
            return try await sendLastChanges(cycles, over: channel)
        }
        await tools.departures.pausePoint.wait(at: "site-sent")
        try control.commit()
        let starts = await vm.stored.shouldRun
        try await Self.store(RecoveryPoint(id: last.point, capturedAt: last.capturedAt, receivedAt: Date()), in: vm)
        let handover = SiteHandover(move: move.id, point: last.point, starts: starts, generationID: offer.generationID)
        try await vm.commit(.release(handover: handover, terms: terms)) { $0?.role == .replica }
        control.update { $0.progress.phase = .resuming }
        await tools.departures.pausePoint.wait(at: "site-released")
        try await SiteMoveMessage.released(starts: starts).perform(on: channel, within: .seconds(60))
        control.update { $0.downtime = $0.stoppedAt?.duration(to: .now) ?? .zero }
        try await SiteMoveCompletion(runtime: runtime).finishOutgoing(vm)
        try await SiteMoveMessage.done.perform(on: channel)
    }

    private static func store(_ point: RecoveryPoint, in vm: isolated some VMHandle) throws { try vm.update { $0.siteMove?.point = point } }

    /// Changes the stage, and waits for a reconciliation that began before.
    private func enter(_ stage: SiteMoveActivity.Stage) async throws {
        await vm.enter(stage)
        try await vm.withOperationLock(for: .step) {}
        guard await vm.local === local else { throw error(.failed, "\(name) stopped or restarted during the move.") }
    }

    @discardableResult
    private func run(_ cycles: ReplicationCycles, isGuestStopped: Bool = false) async throws -> CompletedCycle {
        let cycle = try await cycles.run(isGuestStopped: isGuestStopped)
        control.update { $0.diskBytes += cycle.sentBytes }
        return cycle
    }

    private func catchUp(_ cycles: ReplicationCycles) async throws {
        var durations: [Duration] = []
        repeat { durations.append(try await run(cycles).duration) } while local != nil && SiteMoveRules.catchUp(after: durations) == .again
        guard memory != nil, SiteMoveRules.catchUp(after: durations) == .diverges, let last = durations.last else { return }
        throw error(
            .failed,
            "The last replication cycle of \(name) took \(last.components.seconds) s, which is too long to pause the guest. "
                + "Raise the bandwidth limit, reduce the guest's writes or the load on the nodes and storage, or use --restart.")
    }

    private func sendLive(
        _ memory: SiteMemoryTransfer, _ cycles: ReplicationCycles, over channel: SiteChannel, asBlocks: Bool
    ) async throws -> CompletedCycle {
        let connector = SiteConnector(environment: environment)
        return try await connector.withChannel(to: move.site, service: .moveStream, target: .node(control.order.destination)) { stream in
            var offer = offer
            offer.sendsBlocks = asBlocks
            try await stream.send(offer)
            return try await memory.sending(over: stream, asBlocks: asBlocks) {
                try await withThrowingTaskGroup(of: Void.self) { group in
                    group.addTask { try await memory.waitForSwitchover() }
                    group.addTask { try await keepUp(cycles) }
                    for try await _ in group {}
                }
                try await enter(.exclusive)
                await tools.departures.pausePoint.wait(at: "site-stopped")
                let last = try await sendLastChanges(cycles, over: channel)
                // After the device state, only the log can resume the guest.
                try await requireQuorum(to: "complete a move")
                try await memory.sendDeviceState()
                try await SiteMoveMessage.memorySent.perform(on: channel)
                return last
            }
        }
    }

    /// Runs cycles while the memory is copied, so that little is left when the guest stops.
    private func keepUp(_ cycles: ReplicationCycles) async throws {
        while await !control.changes.wait(within: .seconds(1), until: { control.state.stoppedAt != nil }) {
            try Task.checkCancellation()
            try await run(cycles)
        }
    }

    private func sendLastChanges(_ cycles: ReplicationCycles, over channel: SiteChannel) async throws -> CompletedCycle {
        let last = try await run(cycles, isGuestStopped: true)
        control.update { $0.deadline = nil }
        try await SiteMoveMessage.disksSent(point: last.point).perform(on: channel)
        return last
    }

    /// - Parameter hasLeft: nil if the log has not decided yet.
    private func record(hasLeft: Bool?, state replication: ReplicationState?, failure: String?) async -> MigrationRecord {
        let (state, target) = (control.state, control.order.target)
        var record = MigrationRecord(
            id: control.id, order: control.order, source: node, outcome: .failed, owner: nil, isRunning: false, startedAt: move.startedAt,
            totalMilliseconds: control.status.progress.elapsedMilliseconds,
            transferredBytes: state.progress.transferredBytes + state.diskBytes,
            passes: max(state.progress.pass, 1), message: failure ?? "")
        record.requestedBy = control.requestedBy
        record.uncompressedBytes = state.progress.uncompressedBytes.map { $0 + state.diskBytes }
        if let downtime = state.downtime {
            (record.outcome, record.owner, record.isRunning) = (.completed, control.order.destination, local != nil)
            if local != nil { record.blackoutMilliseconds = downtime.milliseconds }
            record.message =
                replication?.settings.isTemporary == true
                ? "The copy of \(name) at this site is deleted. See: apus vm list --deleted"
                : "\(name) is now replicated from \(target) to this site."
        } else if hasLeft == false {
            if state.isCanceled { (record.outcome, record.message) = (.cancelled, "The move was canceled.") }
            record.owner = node
            record.isRunning = await vm.status.state == .running
            record.message += " \(name) remains on \(node)."
        } else if hasLeft == true {
            record.message +=
                " \(name) was handed over to \(target), which has not confirmed it. The other site takes the VM as soon as the sites "
                + "are connected. If this site stays unreachable, run there: apus replica failover \(name)"
        } else {
            record.message += " The move completes or is canceled when \(node) has quorum again. See: apus cluster status"
        }
        return record
    }
}

import ClusterAPI
import ClusterModel
import Executors
import Foundation
import Logging
import MigrationRules
import NodeContext
import NodeHost
import NodeStorage
import QEMU
import Synchronization
import VMFaultTolerance
import VMMigration
import VMProcess

/// Migrations that were given up before anything of them was here; the last ones.
final class EarlyDiscards: Sendable {
    private let migrations = Mutex<[UUID]>([])
    func add(_ migration: UUID) { migrations.withLock { $0 = $0.suffix(63) + [migration] } }
    func contains(_ migration: UUID) -> Bool { migrations.withLock { $0.contains(migration) } }
}

/// What other nodes ask.
extension MachineService: PeerOperations {
    public func facts() async throws(APIError) -> NodeFacts { try await ownFacts() }
    public func ownMachines() async throws(APIError) -> [VMStatus] { await ownStatuses() }
    public func ownMachine(_ name: VMName) async throws(APIError) -> VMStatus? { await ownStatus(of: name) }

    public func ownMigrations() async throws(APIError) -> [MigrationStatus] {
        var all = tools.siteMoves.map(\.status)
        for runner in tools.departures.runners {
            let status = await runner.status
            if status.record == nil { all.append(status) }
        }
        return all + tools.departures.history.records().map(\.asStatus)
    }

    public func openLinkTest() async throws(APIError) -> LinkTestReady {
        do { return try await LinkTest.receive(on: configuration.ownAddress.migration) } catch {
            throw translate(error, while: "Opening a link test")
        }
    }

    public func fence(_ order: FenceOrder) async throws(APIError) -> FenceReply {
        do { return FenceReply(proof: try await volumes.fence(order)) } catch {
            throw translate(error, while: "Fencing a node")
        }
    }

    // MARK: Machines that come

    public func checkIncoming(_ offer: IncomingOffer) async throws(APIError) -> IncomingCheck {
        do throws(APIError) { try await requireQuorum(to: "receive a VM") } catch {
            guard error.code == .refused else { throw error }
            return IncomingCheck(refusals: [error.message])
        }
        try await awaitDeparture(of: offer.machine.name)
        return IncomingCheck(refusals: try await objections(to: offer).reasons)
    }

    public func prepareIncoming(_ offer: IncomingOffer) async throws(APIError) -> IncomingReady {
        try await requireQuorum(to: "receive a VM")
        let name = offer.machine.name
        guard !earlyDiscards.contains(offer.migration) else {
            throw error(.refused, "\(offer.source) has already aborted this migration of \(name).")
        }
        if let ready = try await roster.arrival(offer.migration)?.listen() { return ready }
        // Those that have arrived stay in the list for a moment, for late frames. One more may be prepared: its source begins with it while the last
        // one switches over.
        let receiving = await roster.askAll { await $0.stored.incoming != nil }.values.count { $0 }
        guard receiving <= MigrationQueue.incomingLimit(configured: configuration.incomingMigrations, offered: offer.concurrency) else {
            throw error(
                .busy,
                "\(node) has reached its limit of concurrent incoming migrations (\(receiving)). "
                    + "Try again when a migration has finished.")
        }
        try await awaitDeparture(of: name)
        try await standbys.discard(name)
        // The owner begins anew, so what it sent before is worth nothing; that it did not say so was the network's fault.
        if let stale = await roster[name]?.stored.incoming, stale.source == offer.source, stale.migration != offer.migration {
            logger.notice("discarding a stale incoming VM for a new migration", metadata: ["vm": "\(name)"])
            try await discardIncoming(stale.migration, reason: "\(offer.source) started a new migration.")
        }
        let (reasons, record) = try await objections(to: offer)
        guard reasons.isEmpty, let layout = offer.hardware else { throw error(.refused, reasons.joined(separator: "\n")) }
        let stored = StoredMachine(
            machine: offer.machine, shouldRun: true, incoming: .init(migration: offer.migration, source: offer.source, epoch: offer.epoch),
            guestRequests: offer.guestRequests)
        return try await VMController(stored, record: record, tools: tools).receive(offer, layout)
    }

    /// A machine that left a moment ago may still be forwarding frames; that normally takes less than a second, and 5 s if its
    /// announcement does not reach this node.
    private func awaitDeparture(of name: VMName) async throws(APIError) {
        let hasLeft = await roster[name]?.changes.wait(within: .seconds(8)) { await roster[name]?.isMigrating != true }
        if hasLeft == false, Task.isCancelled { throw translate(CancellationError(), while: "Preparing \(name)") }
    }

    /// What keeps this node from receiving a machine; asked beforehand, and again before it is built.
    private func objections(to offer: IncomingOffer) async throws(APIError) -> (reasons: [String], record: OwnershipRecord) {
        let record: OwnershipRecord
        do { record = try await registry.read(offer.machine) } catch {
            throw self.error(.unreachable, "\(node) cannot read shared disk \(offer.machine.ownershipSlot.disk): \(error)")
        }
        let memory = try await memory()
        // What the owner sent before gives way to what it sends now.
        let known = roster[offer.machine.name]
        let holdsAnother = known == nil ? false : await known?.stored.incoming?.source != offer.source
        var facts = ArrivalFacts(
            node: node, record: record, holdsAnother: holdsAnother, memoryAvailableMiB: memory.capacity,
            missingFiles: filesToBoot(offer.machine).filter { access($0, R_OK) != 0 }, knowsLayout: offer.hardware != nil)
        facts.assignedMiB = offer.dynamicMemory?.assignedMiB
        let reasons = MigrationRules.objections(to: offer.machine, from: offer.source, under: offer.epoch, given: facts)
        return (reasons, record)
    }

    /// Files of the host that a machine's QEMU reads when it is built.
    private func filesToBoot(_ machine: VirtualMachine) -> [String] {
        machine.definition.bootFiles + (machine.definition.hasTPM ? [MachineTPM.program] : [])
    }

    /// Returns the VM that a migration brings to this node.
    private func arrival(_ migration: UUID, else code: APIError.Code = .notFound) throws(APIError) -> any ManagedVM {
        guard let controller = roster.arrival(migration) else { throw error(code, "\(node) has no record of migration \(migration).") }
        return controller
    }

    public func resumeIncoming(_ request: ResumeRequest) async throws(APIError) -> ResumeReply {
        try await arrival(request.migration, else: .refused).resume(request)
    }

    public func deliverFrames(_ request: FrameDelivery) async throws(APIError) -> FrameReply {
        try await arrival(request.migration).deliver(request)
    }

    public func incomingState(_ migration: UUID) async throws(APIError) -> IncomingState {
        try await roster.arrival(migration)?.state(of: migration)
            ?? IncomingState(phase: .unknown, note: "\(node) has no record of the migration.")
    }

    public func deliverBitmaps(_ request: BitmapDelivery) async throws(APIError) {
        guard let local = await roster.arrival(request.migration)?.local else {
            throw error(.notFound, "\(node) has no record of migration \(request.migration).")
        }
        do {
            try await BitmapImage(of: request.disk, in: local, migration: request.migration)
                .receive(request.bytes, at: request.offset, isLast: request.isLast)
        } catch { throw translate(error, while: "Receiving the dirty bitmaps of \(local.machine.name)") }
    }

    public func recoverIncoming(_ migration: UUID) async throws(APIError) -> IncomingReady {
        try await arrival(migration).recover(migration)
    }

    public func discardIncoming(_ migration: UUID, reason: String) async throws(APIError) {
        guard let controller = roster.arrival(migration) else {
            // It may have overtaken the offer, which would leave a machine here that nobody comes back for.
            return earlyDiscards.add(migration)
        }
        // Also a request that is cancelled must wait until no QEMU is being started for it: one that appears after its machine was forgotten would
        // be nobody's.
        try await toItsEnd { () async throws(APIError) in
            do throws(APIError) { try await controller.discard(migration, because: reason) } catch {
                // Somebody else was quicker.
                if roster.arrival(migration) != nil { throw error }
            }
        }
    }
}

extension IncomingOffer {
    /// nil when this version does not know it.
    var hardware: HardwareLayout? { HardwareLayout(rawValue: layout ?? HardwareLayout.basic.rawValue) }
}

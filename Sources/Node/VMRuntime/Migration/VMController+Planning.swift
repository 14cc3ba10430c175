import ClusterAPI
import ClusterModel
import Foundation
import MigrationRules
import NodeContext
import NodeHost
import QEMU

/// What stands in the way of a migration, and what it would cost. A plan and an order ask the same, so that the plan promises what the order does.
extension VMController {
    func planMigration(_ order: MigrationOrder) async throws(APIError) -> MigrationPlan {
        try checkNumbers(of: order)
        return try await plan(order)
    }

    /// For every node, sorted by name.
    func planMigrations(_ kind: MigrationKind) async throws(APIError) -> [DestinationPlan] {
        var plans: [DestinationPlan] = []
        var dirty: UInt64?
        // One after the other: side by side the tests of the links would measure each other.
        for destination in peers.nodes.map(\.name).sorted() where destination != node {
            let order = MigrationOrder(vm: name, destination: destination, kind: kind)
            do throws(APIError) {
                let plan = try await plan(order, dirtying: dirty)
                if plan.refusals.isEmpty { dirty = plan.dirtyBytesPerSecond }
                plans.append(
                    DestinationPlan(
                        node: destination, plan: plan.refusals.isEmpty ? plan : nil,
                        refusal: plan.refusals.isEmpty ? nil : plan.refusals.joined(separator: " ")))
            } catch { plans.append(DestinationPlan(node: destination, plan: nil, refusal: error.message)) }
        }
        return plans
    }

    /// - Parameter known: How fast the guest changes its memory, in bytes a second, if that was just measured.
    private func plan(_ order: MigrationOrder, dirtying known: UInt64? = nil) async throws(APIError) -> MigrationPlan {
        let reasons = try await refusals(of: order)
        guard reasons.isEmpty, let local, let peer = peers.client(of: order.destination) else {
            return MigrationPlan(
                order: order, source: node, refusals: reasons, memoryBytes: 0, dirtyBytesPerSecond: 0, linkBytesPerSecond: 0,
                predictedTotalMilliseconds: nil, predictedBlackoutMilliseconds: nil, predictedPasses: nil, willConverge: false,
                summary: reasons.joined(separator: "\n"))
        }
        do {
            // Both need about a second of looking; the link test takes cycles from the guest, so one after the other.
            let dirty = if let known { known } else { try await local.dirtyBytesPerSecond() }
            var link = try await LinkTest.send(to: peer.openLinkTest())
            if let cap = order.bandwidthBitsPerSecond { link = min(link, cap / 8) }
            let memory = local.touchedBytes
            let prediction = predictMigration(memoryBytes: memory, dirtyBytesPerSecond: dirty, linkBytesPerSecond: link, order: order)
            let notes = planNotes(for: local.machine.definition, movingTo: try await peer.facts())
            return MigrationPlan(
                order: order, source: node, refusals: [], memoryBytes: memory, dirtyBytesPerSecond: dirty, linkBytesPerSecond: link,
                predictedTotalMilliseconds: prediction.total.milliseconds,
                predictedBlackoutMilliseconds: prediction.blackout.milliseconds, predictedPasses: prediction.passes,
                willConverge: prediction.willConverge, summary: ([prediction.explanation] + notes).joined(separator: "\n"))
        } catch { throw translate(error, while: "Planning the migration of \(order.vm)") }
    }

    func checkNumbers(of order: MigrationOrder) throws(APIError) {
        guard (1...600_000).contains(order.maxBlackoutMilliseconds) else {
            throw error(.invalid, "A maximum downtime (blackout) of \(order.maxBlackoutMilliseconds) ms is out of range. Use 1ms to 10min.")
        }
        if let cap = order.bandwidthBitsPerSecond, cap < 1_000_000 {
            throw error(.invalid, "A bandwidth of \(cap) bit/s is too low to migrate a VM. Use 1Mbit or more.")
        }
    }

    /// Asks this node, the destination, the shared disk and the network between them, in the order of what each costs.
    func refusals(of order: MigrationOrder) async throws(APIError) -> [String] {
        if order.destination == node { return ["\(order.vm) is already on \(node). Specify another node with --to."] }
        if let refusal = LiveRestore.restoringRefusal(self) { return [refusal] }
        guard peers.address(of: order.destination) != nil, let peer = peers.client(of: order.destination) else {
            let known = peers.nodes.map(\.name.rawValue).joined(separator: ", ")
            throw error(.notFound, "There is no node \(order.destination). Available nodes: \(known).")
        }
        async let ours = ownFacts()
        let theirs: NodeFacts
        let there: [VMStatus]
        do {
            async let answer = peer.facts()
            async let list = peer.ownMachines()
            (theirs, there) = try await (answer, list)
        } catch let cause as APIError {
            throw error(.unreachable, "Cannot migrate \(order.vm) because \(order.destination) does not respond: \(cause.message)")
        } catch { throw translate(error, while: "Querying \(order.destination)") }
        let state = await status.state
        let source: NodeFacts
        do { source = try await ours } catch { throw translate(error, while: "Reading the status of \(node)") }
        let reasons = MigrationRules.refusals(
            of: order,
            given: PreflightFacts(
                machine: stored.machine, state: state, owner: record?.owner, source: source, destination: theirs,
                // What a migration before this one left there gives way to it.
                machinesOnDestination: there.filter { $0.state != .incoming }.map(\.machine.name), isMigrating: isMigrating,
                layout: local?.process.layout, acceleration: local?.process.acceleration))
        guard reasons.isEmpty else { return reasons }
        let owned = try await ownedRecord(isStuck: state == .ioError)
        let offer = IncomingOffer(
            migration: UUID(), machine: stored.machine, source: node, epoch: owned.epoch,
            acceleration: local?.process.acceleration ?? host.acceleration,
            qemuVersion: host.qemuVersion, postCopy: order.postCopy, layout: local?.process.layout.rawValue)
        do throws(APIError) {
            let objections = try await peer.checkIncoming(offer).refusals
            guard objections.isEmpty else { return objections }
        } catch {
            // An older version objects when it is to build the machine.
            guard error.code == .notFound else { throw error }
        }
        do { try await LinkTest.reach(peer) } catch { return ["\(error)"] }
        return []
    }
}

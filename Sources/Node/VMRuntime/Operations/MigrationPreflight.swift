import ClusterAPI
import ClusterModel
import Foundation
import MachineRules
import MigrationRules
import NodeClient
import NodeContext
import NodeHost
import NodeStorage
import QEMU
import VMProcess

/// Checks whether a VM can migrate, and predicts the duration and the downtime. A plan and a migration run the same checks.
package enum MigrationPreflight {
    static func plan(_ vm: isolated some VMHandle, _ order: MigrationOrder) async throws(APIError) -> MigrationPlan {
        try checkLimits(vm, of: order)
        var sample: GuestSample?
        return try await predict(vm, order, &sample)
    }

    /// Returns a plan for every other node, sorted by name.
    static func planAll(_ vm: isolated some VMHandle, _ kind: MigrationKind) async throws(APIError) -> [DestinationPlan] {
        var plans: [DestinationPlan] = []
        var sample: GuestSample?
        // Concurrent link tests would distort each other.
        for destination in vm.peers.nodes.map(\.name).sorted() where destination != vm.node {
            let order = MigrationOrder(vm: vm.name, destination: destination, kind: kind)
            do throws(APIError) {
                let plan = try await predict(vm, order, &sample)
                plans.append(
                    DestinationPlan(
                        node: destination, plan: plan.refusals.isEmpty ? plan : nil,
                        refusal: plan.refusals.isEmpty ? nil : plan.refusals.joined(separator: " ")))
            } catch { plans.append(DestinationPlan(node: destination, plan: nil, refusal: error.message)) }
        }
        return plans
    }

    /// - Parameter known: The measurements of the guest. They are taken if they are nil and the migration is possible.
    private static func predict(
        _ vm: isolated some VMHandle, _ request: MigrationOrder, _ known: inout GuestSample?
    ) async throws(APIError) -> MigrationPlan {
        let order = withSafeKind(vm, request)
        let reasons = try await refusals(vm, of: order)
        guard reasons.isEmpty, let local = vm.local, let peer = vm.peers.client(of: order.destination) else {
            return MigrationPlan(
                order: order, source: vm.node, refusals: reasons, memoryBytes: 0, dirtyBytesPerSecond: 0, linkBytesPerSecond: 0,
                predictedTotalMilliseconds: nil, predictedBlackoutMilliseconds: nil, predictedPasses: nil, willConverge: false,
                summary: reasons.joined(separator: "\n"))
        }
        do {
            // Each measurement takes about a second. They run in sequence, because the link test slows the guest.
            let sample = if let known { known } else { try await local.sample() }
            known = sample
            var link = try await LinkTest.send(to: peer.openLinkTest())
            if let cap = order.bandwidthBitsPerSecond { link = min(link, cap / 8) }
            let (memory, dirty) = (sample.memoryBytes, sample.dirtyBytesPerSecond)
            let compressed = sample.compressedBytes(for: order, linkBytesPerSecond: link)
            let prediction = predictMigration(
                memoryBytes: memory, compressedBytes: compressed, dirtyBytesPerSecond: dirty, linkBytesPerSecond: link, order: order)
            var notes = planNotes(for: local.machine.definition, movingTo: try await peer.facts())
            if order.kind != request.kind, let obstacle = local.liveMigrationObstacle {
                notes.append("\(order.vm) \(obstacle), so it uses quick migration.")
            }
            var plan = MigrationPlan(
                order: order, source: vm.node, refusals: [], memoryBytes: memory, dirtyBytesPerSecond: dirty, linkBytesPerSecond: link,
                predictedTotalMilliseconds: prediction.total.milliseconds,
                predictedBlackoutMilliseconds: prediction.blackout.milliseconds, predictedPasses: prediction.passes,
                willConverge: prediction.willConverge, summary: ([prediction.explanation] + notes).joined(separator: "\n"))
            plan.compressedBytes = compressed
            return plan
        } catch { throw vm.translate(error, while: "Planning the migration of \(order.vm)") }
    }

    /// Converts the request to a quick migration if a live migration could corrupt the guest's memory.
    static func withSafeKind(_ vm: isolated some VMHandle, _ request: MigrationOrder) -> MigrationOrder {
        guard vm.local?.liveMigrationObstacle != nil else { return request }
        var quick = request
        (quick.kind, quick.postCopy) = (.quick, false)
        return quick
    }

    package static func checkLimits(_ vm: isolated some VMHandle, of order: MigrationOrder) throws(APIError) {
        guard (1...600_000).contains(order.maxBlackoutMilliseconds) else {
            throw vm.error(
                .invalid, "A maximum downtime (blackout) of \(order.maxBlackoutMilliseconds) ms is out of range. Use 1ms to 10min.")
        }
        if let cap = order.bandwidthBitsPerSecond, cap < 1_000_000 {
            throw vm.error(.invalid, "A bandwidth of \(cap) bit/s is too low to migrate a VM. Use 1Mbit or more.")
        }
    }

    /// Checks this node, the destination, the shared disk and the migration network, cheapest first.
    static func refusals(_ vm: isolated some VMHandle, of order: MigrationOrder) async throws(APIError) -> [String] {
        if order.site != nil { return ["To move \(order.vm) to another site, use POST /v1/machines/\(order.vm)/site-move."] }
        if order.destination == vm.node { return ["\(order.vm) is already on \(vm.node). Specify another node with --to."] }
        if let refusal = await vm.obstacle(to: .migrate) { return [refusal] }
        guard vm.peers.address(of: order.destination) != nil, let peer = vm.peers.client(of: order.destination) else {
            let known = vm.peers.nodes.map(\.name.rawValue).joined(separator: ", ")
            throw vm.error(.notFound, "There is no node \(order.destination). Available nodes: \(known).")
        }
        if let refusal = await vm.storage.nfsObstacle(toMigrating: vm.stored.machine) { return [refusal] }
        async let ours = vm.ownFacts()
        let theirs: NodeFacts
        let there: VMStatus?
        do {
            async let answer = peer.facts()
            async let copy = peer.ownMachine(order.vm)
            (theirs, there) = try await (answer, copy)
        } catch let cause as APIError {
            throw vm.error(.unreachable, "Cannot migrate \(order.vm) because \(order.destination) does not respond: \(cause.message)")
        } catch { throw vm.translate(error, while: "Querying \(order.destination)") }
        let state = await vm.status.state
        let source: NodeFacts
        do { source = try await ours } catch { throw vm.translate(error, while: "Reading the status of \(vm.node)") }
        let hasEnlargedQueues = VirtioQueues.areRejected(byQEMU: theirs.qemuVersion) ? await vm.local?.poller.readQueues() : nil
        let ruleSets = await vm.registry.state?.ruleSets ?? [:]
        var facts = PreflightFacts(
            machine: vm.stored.machine, state: state, owner: vm.record?.owner, source: source, destination: theirs,
            // The destination discards the remains of an earlier migration.
            isOnDestination: there != nil && there?.state != .incoming, isMigrating: vm.isMigrating,
            layout: vm.local?.process.layout, acceleration: vm.local?.process.acceleration,
            hasEnlargedQueues: hasEnlargedQueues == true, ruleSets: ruleSets)
        facts.dynamicMemory = vm.dynamicMemory
        let reasons = MigrationRules.refusals(of: order, given: facts)
        guard reasons.isEmpty else { return reasons }
        let owned = try await vm.ownedRecord(isStuck: state == .ioError)
        var offer = IncomingOffer(
            migration: UUID(), machine: vm.stored.machine, source: vm.node, epoch: owned.epoch,
            acceleration: vm.local?.process.acceleration ?? vm.host.acceleration,
            qemuVersion: vm.host.qemuVersion, postCopy: order.postCopy, layout: vm.local?.process.layout.rawValue)
        if var memory = facts.dynamicMemory {
            // The migration would shrink the guest to this size if necessary.
            memory.assignedMiB = memory.migrationMiB
            offer.dynamicMemory = memory
        }
        let objections = try await peer.call(Endpoints.checkIncoming, body: offer).refusals
        guard objections.isEmpty else { return objections }
        do { try await LinkTest.reach(peer) } catch { return ["\(error)"] }
        return []
    }
}

import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import MachineRules
import MigrationRules
import NodeContext
import NodeHost
import QEMU
import SiteLink
import VMProcess
import VMRuntime

/// The checks of both sites for a move. A plan and a move run the same checks.
struct SiteMovePreflight: Sendable {
    var site: PeerSite
    var entry: ClusterMachine
    var order: MigrationOrder
    /// nil if no memory is sent.
    var guest: RunningGuest?
    var refusals: [String]
    /// The protections that the VM loses.
    var losses: [ProtectionLoss]
    /// nil if the log cannot compare the protections again.
    var terms: SiteMoveTerms?
    /// The losses, and the other settings that end with the move.
    var warnings: [String]

    /// - Throws: If the source rejects the move, or the other site does not respond.
    static func check(_ vm: isolated some VMHandle, _ request: SiteMoveRequest) async throws -> SiteMovePreflight {
        guard let state = await vm.registry.state, let site = state.sites?.peers[request.site] else {
            throw vm.error(.notFound, "There is no site \(request.site). See: apus site list")
        }
        let entry = try await vm.entryForPowerChange()
        let hasSnapshots =
            entry.machine.definition.hasThinDisks
            ? try await Snapshots.all(vm).contains { $0.name.rawValue != UncommittedFailover.snapshotName } : false
        let process = vm.local?.process
        let hasEnlargedQueues = request.restart == true ? nil : await vm.local?.poller.readQueues()
        let guest = (request.restart == true ? nil : process).map {
            RunningGuest(
                host: vm.node, layout: $0.layout.rawValue, acceleration: $0.acceleration, cpuVendor: vm.host.cpu.vendor,
                hasEnlargedQueues: hasEnlargedQueues)
        }
        var order = request.order(for: vm.name, to: vm.node, isLive: guest != nil)
        try MigrationPreflight.checkLimits(vm, of: order)
        let reasons = await SiteMoveRules.refusals(
            of: entry, state: vm.status.state, hasSnapshots: hasSnapshots, to: site, isLive: guest != nil)
        guard reasons.isEmpty else { throw vm.error(.refused, reasons.joined(separator: "\n")) }
        if guest != nil, let obstacle = vm.local?.liveMigrationObstacle {
            throw vm.error(.refused, "\(vm.name) \(obstacle), so it cannot move live. Use --restart.")
        }
        if let obstacle = await vm.obstacle(to: .moveToSite) { throw vm.error(.refused, obstacle) }
        let ruleSets = entry.machine.definition.ruleSetNames(in: state.ruleSets ?? [:])
        let query = SiteMoveMessage.check(
            definition: entry.machine.definition, volume: ReplicaOffer.volume(of: entry.machine, in: state), site: site.name,
            node: request.node, guest: guest, starts: process != nil, ruleSets: ruleSets)
        var verdict = try await SiteConnector(environment: vm.environment).withChannel(to: site.id, service: .move, target: .anyNode) {
            try $0.requireSupport(for: entry.machine.definition)
            try await $0.send(query)
            return try await $0.receive(SiteMoveVerdict.self, within: .seconds(30))
        }
        order.destination = verdict.node
        if !verdict.refusals.isEmpty, verdict.allowsRestart { verdict.refusals.append("You can " + restartAdvice(for: order)) }
        let terms = SiteMoveTerms(
            isBackedUp: verdict.isBackedUp, hasFailover: verdict.hasFailover, ruleSets: ruleSets, consent: Requester.consent)
        let losses =
            state.losses(moving: entry, to: site, on: terms) + PointRetention.losses(moving: entry, to: site, history: verdict.history)
        return SiteMovePreflight(
            site: site, entry: entry, order: order, guest: guest, refusals: verdict.refusals, losses: losses,
            terms: state.hasLevel(ClusterState.safeDefaultsLevel) ? terms : nil,
            warnings: losses.summary + state.siteMoveWarnings(about: entry, to: site))
    }

    private static func restartAdvice(for order: MigrationOrder) -> String {
        "shut the VM down and start it at the other site instead: apus vm migrate \(order.vm) --to \(order.target) --restart"
    }

    /// Measures the guest and the link, and predicts the move.
    func plan(_ vm: isolated some VMHandle, _ sender: ReplicationSender) async throws -> MigrationPlan {
        var plan = MigrationPlan(
            order: order, source: vm.node, refusals: refusals, memoryBytes: 0, dirtyBytesPerSecond: 0, linkBytesPerSecond: 0,
            predictedTotalMilliseconds: nil, predictedBlackoutMilliseconds: nil, predictedPasses: nil, willConverge: false,
            summary: refusals.joined(separator: "\n"))
        guard refusals.isEmpty else { return plan }
        let unaccepted = Requester.consent.unaccepted(among: losses)
        plan.warnings = warnings + (unaccepted.isEmpty ? [] : ["The move requires \(unaccepted.acceptanceOption)."])
        plan.linkBytesPerSecond = try await measureLink(SiteConnector(environment: vm.environment))
        if guest != nil, let local = vm.local {
            let sample = try await local.sample()
            (plan.memoryBytes, plan.dirtyBytesPerSecond) = (sample.memoryBytes, sample.dirtyBytesPerSecond)
            let link = min(plan.linkBytesPerSecond, (order.bandwidthBitsPerSecond ?? .max) / 8)
            plan.compressedBytes = sample.compressedBytes(for: order, linkBytesPerSecond: link)
        }
        let prediction = SiteMoveRules.predict(
            order, diskBytes: try await unsentBytes(vm, sender), diskLimit: entry.replication?.settings.bytesPerSecond,
            memoryBytes: plan.memoryBytes, compressedBytes: plan.compressedBytes, dirtyBytesPerSecond: plan.dirtyBytesPerSecond,
            linkBytesPerSecond: plan.linkBytesPerSecond)
        (plan.willConverge, plan.predictedTotalMilliseconds) = (prediction.willConverge, prediction.total.milliseconds)
        if guest != nil {
            (plan.predictedPasses, plan.predictedBlackoutMilliseconds) = (prediction.passes, prediction.blackout.milliseconds)
        }
        var lines = [prediction.explanation]
        lines.append(
            entry.replication == nil
                ? "\(order.vm) has no replica. After the move, it is deleted at this site."
                : "The move discards the recovery points at site \(site.name), except pinned ones.")
        if guest != nil, !entry.machine.definition.interfaces.isEmpty {
            lines.append("The guest keeps its IP addresses. If the sites share no layer 2 network, " + Self.restartAdvice(for: order))
        }
        plan.summary = lines.joined(separator: "\n")
        return plan
    }

    /// The changes since the newest recovery point, or the allocated size of a disk whose changes are unknown.
    private func unsentBytes(_ vm: isolated some VMHandle, _ sender: ReplicationSender) async throws -> UInt64 {
        let machine = entry.machine
        let bitmaps = try await vm.local.map(ChangeTracker.init)?.bitmaps() ?? []
        let isReplicated = await sender.progress(of: machine.definition.id)?.newestPointAt != nil
        return machine.definition.disks.reduce(0) { sum, disk in
            let changed = vm.local == nil ? 0 : bitmaps.filter { $0.disk == disk.name }.map(\.dirtyBytes).max()
            return sum + ((isReplicated ? changed : nil) ?? min(machine.room(of: disk.name), disk.byteCount))
        }
    }

    /// Sends data for a second, and returns the bytes per second.
    private func measureLink(_ connector: SiteConnector) async throws -> UInt64 {
        try await connector.withChannel(to: site.id, service: .move, target: .node(order.destination)) { channel in
            try await SiteMoveMessage.echo.perform(on: channel)
            let (chunk, began) = ([UInt8](repeating: 0, count: 256 << 10), ContinuousClock.now)
            var sent = 0
            while began.duration(to: .now) < .seconds(1) {
                try await channel.send(SiteMoveMessage.padding)
                try await channel.send(bytes: chunk)
                sent += chunk.count
            }
            try await SiteMoveMessage.echo.perform(on: channel, within: .seconds(60))
            return UInt64(Double(sent) / began.duration(to: .now).seconds)
        }
    }
}

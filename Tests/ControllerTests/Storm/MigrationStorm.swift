import ClusterAPI
import ClusterModel
import Executors
import Foundation
import NodeContext
import SeededRandom
import Testing
import VMMigration
import VMProcess

@testable import QEMU
@testable import VMRuntime

/// Injects one fault into a migration between the real services of a ``ServiceStorm`` (decision 0051).
///
/// The seed selects the destination, the kind of migration, and for how many steps the cluster reacts before the migration continues
/// and before the fault is repaired.
final class MigrationStorm {
    struct Result: Sendable {
        let test: Case
        /// The phase that the source reported when the fault was injected.
        var faultPhase: MigrationPhase?
        var end: End?
        var site: StormSite
    }

    private static let vm = VMName(unchecked: "vm1")
    /// Only a defect makes the storm wait this long.
    private static let timeout = Duration.seconds(120)

    private let storm: ServiceStorm
    private let network: ClusterNetwork
    private let test: Case
    private let source: StormNode
    private let destination: StormNode
    private var result: Result
    private var site: SharedSite { storm.site }

    /// Runs each case on a cluster of its own. Cases run concurrently, because they mostly wait.
    static func runAll(seed: UInt64) async throws -> [Result] {
        try await withThrowingTaskGroup(of: Result.self) { group in
            var (results, started) = ([Result](), 0)
            for (index, test) in Case.all.enumerated() where Case.tested.contains(test) {
                if started >= 16, let result = try await group.next() { results.append(result) }
                started += 1
                group.addTask { try await run(test, seed: seed &* UInt64(Case.all.count) &+ UInt64(index)) }
            }
            for try await result in group { results.append(result) }
            return results
        }
    }

    private static func run(_ test: Case, seed: UInt64) async throws -> Result {
        let network = ClusterNetwork()
        var migration: MigrationStorm?
        let site = try await ServiceStorm.run(seed: seed, network: network) { storm in
            migration = MigrationStorm(test, in: storm, network: network)
            try await MemoryStreams.$simulatedSender.withValue(SimulatedRelays(site: storm.site)) { try await migration?.run() }
        }
        var result = migration?.result ?? Result(test: test, site: site)
        result.site = site
        return result
    }

    private init(_ test: Case, in storm: ServiceStorm, network: ClusterNetwork) {
        (self.storm, self.network, self.test) = (storm, network, test)
        (source, destination) = (storm.nodes[0], storm.nodes[1 + storm.random.below(2)])
        result = Result(test: test, site: storm.site.current)
    }

    private func run() async throws {
        try hold()
        let id = try await start(storm.random.chance(250) ? .quick : .live, from: source, to: destination)
        let phase = try await reachMoment(of: id)
        try await inject()
        result.faultPhase = phase
        // A round of reconciliation would wait for a stopped QEMU.
        if ![.stopSourceQEMU, .stopDestinationQEMU].contains(test.fault) { try await storm.wait(steps: 6 * storm.random.below(3)) }
        try release()
        if let duration = test.duration {
            await source.service?.machines.jobs[id]?.wait(timeout: duration)
        } else {
            for _ in 0..<storm.random.below(12) { try await step() }
        }
        try await repair()
        let owner = try await settle()
        try checkResult(of: id, on: owner)
        let next = owner === source ? destination : source
        let retry = try await start(.live, from: owner, to: next)
        let record = try await settle() === next ? owner.service?.tools.departures.history.record(retry) : nil
        if record?.outcome != .completed { throw fail(.noRemains, "the next migration has failed") }
    }

    private func start(_ kind: MigrationKind, from source: StormNode, to destination: StormNode) async throws -> UUID {
        site.update { $0.record("MIGRATION (\(kind)) from \(source.node.name) to \(destination.node.name)") }
        let order = MigrationOrder(vm: Self.vm, destination: destination.node.name, kind: kind)
        return try await #require(source.service).machines.startMigration(order).id
    }

    private func fail(_ invariant: ServiceStorm.Invariant, _ text: String) -> ServiceStorm.Invariant {
        site.update { $0.fail(invariant, text) }
        return invariant
    }

    // MARK: Moments

    /// The files of the ``MigrationPausePoint`` values that the moment uses, in the order in which the migration reaches them.
    private var pausePoints: [String] {
        let (atSource, atDestination) = (source.directory + "/run/hold/", destination.directory + "/run/hold/")
        return switch test.moment {
        case .preparing: test.fault.needsDestinationQEMU ? [] : [atSource + "preparing"]
        case .preSwitchover: [atSource + "pre-switchover"]
        case .committing: [atSource + "committing"]
        // An early request to resume would make the destination skip its pause point.
        case .accepting: [atSource + "committing", atDestination + "accepting"]
        case .resuming: [atSource + "resuming"]
        case .firstPass, .after: []
        }
    }

    private var delayedEndpoint: EndpointDescription? {
        if test.moment == .preparing, test.fault.needsDestinationQEMU { return Endpoints.prepareIncoming.description }
        return test.moment == .after ? Endpoints.deliverFrames.description : nil
    }

    private func hold() throws {
        for file in pausePoints.map({ URL(filePath: $0) }) {
            try FileManager.default.createDirectory(at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
            try Data().write(to: file)
        }
        network.delayReplies(of: delayedEndpoint)
        site.update { $0.link.isSlow = test.moment == .firstPass }
    }

    /// Waits until the migration is held, and returns its phase.
    private func reachMoment(of id: UUID) async throws -> MigrationPhase {
        let departures = try #require(source.service).tools.departures
        let runner = try #require(departures[id])
        try await waitUntil {
            pausePoints.allSatisfy { FileManager.default.contents(atPath: $0)?.isEmpty == false }
                && (delayedEndpoint == nil || network.hasDelayedReply)
                && (test.moment != .firstPass || site.current.guests.first?.transferStatus == "active")
                && (test.moment != .after || departures.history.record(id) != nil)
        }
        if test.moment == .accepting {
            try FileManager.default.removeItem(atPath: pausePoints[0])
            try await waitUntil { await runner.status.progress.phase == .resuming }
        }
        return await runner.status.progress.phase
    }

    private func waitUntil(_ condition: nonisolated(nonsending) () async -> Bool) async throws {
        let hasEnded = await poll(within: Self.timeout, every: .milliseconds(10)) { () async -> Bool in
            site.current.violation != nil ? true : await condition()
        }
        if let violation = site.current.violation { throw violation }
        if !hasEnded { throw fail(.migrationResult, "the migration has not reached \(test.moment)") }
    }

    private func release() throws {
        if let file = pausePoints.last { try FileManager.default.removeItem(atPath: file) }
        network.delayReplies(of: test.fault == .killDestinationQEMUAndDelayReply ? Endpoints.resumeIncoming.description : nil)
        site.update { site in
            site.record("RELEASE")
            site.link.isSlow = false
            site.advanceTransfer()
        }
    }

    // MARK: Faults

    /// A directory in place of the temporary file makes every write of the state file fail.
    private var diskBlocker: String { "\(destination.directory)/state/machines/\(Self.vm).json.new" }

    private func qemu(on node: StormNode) throws -> MemoryQEMU {
        try #require(site.current.guests.last { $0.node == node.node.id && !$0.qemu.process.hasEnded }).qemu
    }

    private func inject() async throws {
        site.update { $0.record("FAULT: \(test)") }
        switch test.fault {
        case .killSourceQEMU: try await qemu(on: source).process.kill()
        case .killDestinationQEMU: try await qemu(on: destination).process.kill()
        case .killDestinationQEMUAndDelayReply:
            if delayedEndpoint == nil { network.delayReplies(of: Endpoints.resumeIncoming.description) }
            try await qemu(on: destination).process.kill()
        case .stopSourceQEMU: try qemu(on: source).isStopped = true
        case .stopDestinationQEMU: try qemu(on: destination).isStopped = true
        case .killSourceService: try await storm.inject(.serviceCrash, on: source.node)
        case .killDestinationService: try await storm.inject(.serviceCrash, on: destination.node)
        case .isolateSource: try await storm.inject(.partition, on: source.node)
        case .isolateDestination: try await storm.inject(.partition, on: destination.node)
        case .cutMigrationLink: site.update { $0.link.isCut = true }
        case .breakMigrationConnections: site.update { $0.link.isBroken = true }
        case .fullDestinationDisk: try FileManager.default.createDirectory(atPath: diskBlocker, withIntermediateDirectories: false)
        }
        site.update { $0.advanceTransfer() }
    }

    private func repair() async throws {
        if test.fault == .fullDestinationDisk { try FileManager.default.removeItem(atPath: diskBlocker) }
        for node in [source, destination] { try await storm.repair(node.node) }
        network.delayReplies(of: nil)
        site.update { site in
            for guest in site.guests { guest.qemu.isStopped = false }
            (site.link.isCut, site.link.isBroken) = (false, false)
            site.advanceTransfer()
        }
    }

    // MARK: Invariants

    private var migrations: [Job] { storm.nodes.flatMap { $0.service?.machines.jobs.running(.migration) ?? [] } }

    /// Advances the cluster by one step. A running migration first gets as much real time as the step simulates.
    private func step() async throws {
        await migrations.first?.wait(timeout: HeartbeatTiming.interval)
        try await storm.wait(steps: 1)
    }

    /// Waits until the migration has ended and left nothing behind, and returns the node that runs the guest.
    private func settle() async throws -> StormNode {
        let timeout = ContinuousClock.now + Self.timeout
        while !migrations.isEmpty {
            guard .now < timeout else { throw fail(.recovery, "the migration does not end") }
            try await step()
        }
        try await storm.awaitRecovery()
        let owner = try #require(storm.nodes.first { $0.node.id == site.current.state.machines[Self.vm]?.owner })
        let deadline = site.current.clock.now + .seconds(20)
        while let remains = try await remains(besides: owner) {
            guard site.current.clock.now < deadline else { throw fail(.noRemains, remains) }
            try await storm.wait(steps: 1)
        }
        let hosts = site.current.executing(Self.vm)
        guard hosts == [owner.node.id] else { throw fail(.recovery, "the cleanup has left the guest on nodes \(hosts)") }
        return owner
    }

    private func remains(besides owner: StormNode) async throws -> String? {
        let processes = site.current.guests.filter { !$0.qemu.process.hasEnded }.map(\.node)
        guard processes == [owner.node.id] else { return "nodes \(processes) have a QEMU process" }
        for node in storm.nodes {
            let tools = try #require(node.service).tools
            let (controller, file) = (tools.roster[Self.vm], try tools.store.load().machines.first)
            guard node === owner else {
                if controller != nil || file != nil { return "\(node.node.name) has a controller or a state file" }
                continue
            }
            guard let file, file.incoming == nil, file.outgoing == nil else {
                return "the owner's state file is missing or names a migration"
            }
            let state = await controller?.status.state
            if state != .running { return "the owner reports the state \(String(describing: state))" }
        }
        return nil
    }

    private func checkResult(of id: UUID, on owner: StormNode) throws {
        let hasBooted = site.current.link.bootCount > 1
        let end: End = owner === source ? (hasBooted ? .bootedOnSource : .onSource) : (hasBooted ? .bootedOnDestination : .onDestination)
        result.end = end
        let record = source.service?.tools.departures.history.record(id)
        site.update { $0.record("END: \(end). \(record?.message ?? "The migration has no record.")") }
        guard test.allowedEnds.contains(end) else { throw fail(.migrationResult, "the guest must end as one of \(test.allowedEnds)") }
        guard record?.owner == owner.node.name, (record?.outcome == .completed) == (owner === destination) else {
            throw fail(.migrationResult, "the record names another result")
        }
    }
}

import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Goal: a fault of the cluster network does not interrupt a healthy guest, and two guests of one VM never run at the same time.
@Suite(
    .serialized, MachinesTrait(bootsFromDisk: false, usesMigrationNetwork: true), .enabled(if: geteuid() == 0, "The lab needs root."),
    .tags(.failureDetection))
struct IsolationTests {
    /// All networks over which nodes reach each other.
    private static let links = [LabNetwork.cluster, .migration]

    /// A cluster whose VM runs on the node that does not hold the witness.
    private struct Scene {
        var machine: GuestMachine
        var survivor: NodeName
        var victim: LabNode
        var stage: ClusterStage { machine.stage }

        /// - Parameter vm: The default is the suite's VM.
        init(_ vm: GuestMachine? = nil) async throws {
            machine = try vm ?? MachinesTrait.get()
            try await machine.makeWhole()
            survivor = try await machine.stage.holder()
            victim = try machine.stage.node(other(survivor))
            try await machine.bring(to: victim.name)
        }

        func isolate(alsoFrom more: [LabNetwork] = []) async throws {
            for network in IsolationTests.links + more { try await victim.cut(network, isSilent: network != .machine) }
            try await stage.wait(untilIsolated: victim.name, seenFrom: survivor)
        }

        func awaitFailover() async throws {
            try await machine.waitUntil(within: 60, every: 10) { try !machine.processes(on: survivor).isEmpty }
        }

        /// Repairs everything, and checks where the VM runs and that its journal is intact.
        func finish(on node: NodeName) async throws {
            try await machine.makeWhole()
            #expect(try await machine.settle().node == node)
            try await machine.awaitRecords(beyond: machine.lastRecord())
            try await machine.checkJournal()
        }
    }

    @Test("without the cluster network, quorum and the API use the migration network", .timeLimit(.minutes(4)))
    func fallback() async throws {
        let scene = try await Scene()
        try await scene.victim.cut(.cluster, isSilent: true)
        try await scene.stage.wait(until: "both nodes warn and have quorum") { seen in
            seen.count == 2 && seen.values.allSatisfy { $0.isOpen && $0.warnings.contains { $0.contains("first cluster network") } }
        }
        let client = try scene.machine.client(scene.survivor)
        try await expectEventually(within: 60, every: 200) {
            for node in ClusterStage.nodes where try await scene.machine.client(node).nodes().contains(where: { $0.facts == nil }) {
                return false
            }
            return true
        }
        let record = try await scene.machine.record(of: scene.machine.start(to: scene.survivor))
        #expect(record.outcome == .completed, "\(record.message)")
        #expect(try await client.events(after: 0).allSatisfy { $0.kind != .nodeFenced })
        try await scene.finish(on: scene.survivor)
    }

    @Test("an isolated node keeps its VM running, through a migration and a restart of its service", .timeLimit(.minutes(4)))
    func keepsRunning() async throws {
        // The migration of the minimal guest would end before the isolation.
        try await MachinesTrait.get().withLinuxVM(number: 2) { try await isolateDuringMigration(Scene($0)) }
    }

    private func isolateDuringMigration(_ scene: Scene) async throws {
        let (machine, victim) = (scene.machine, scene.victim)
        try await RunWatcher.during(machine) { watch in
            let migration = try await machine.start(to: scene.survivor, bandwidth: 8_000_000)
            try await scene.isolate()
            try await scene.stage.wait(untilIsolated: victim.name, seenFrom: victim.name)
            let record = try await machine.record(of: migration)
            // The transfer can time out before the node notices its isolation.
            #expect(record.outcome == .failed || record.message.hasPrefix("\(victim.name) lost quorum."), "\(record)")
            try scene.stage.signal(victim.name, SIGKILL, "apusd")
            try await machine.awaitRecords(beyond: machine.lastRecord())
            try await scene.stage.wait(untilIsolated: victim.name, seenFrom: victim.name)
            #expect(
                try await machine.client(victim.name).call(Endpoints.metrics).text.contains("apus_node_isolated{node=\"\(victim.name)\"} 1")
            )
            let client = try machine.client(scene.survivor)
            let change = try await client.wait(for: client.call(Endpoints.confirmNodeOff, victim.name))
            #expect(change.outcome == .failed && change.message?.contains("storage heartbeat") == true, "\(change)")
            try await scene.finish(on: victim.name)
            #expect(watch.runs.count == 1 && watch.isRunning(on: victim.name), "The guest was interrupted: \(watch.runs)")
        }
    }

    /// The program on the fenced node that does not respond.
    enum Hung: CaseIterable { case nothing, service, qemu }

    @Test(
        "a fenced node's guest stops before its successor starts, also while apusd or QEMU hangs", .timeLimit(.minutes(4)),
        arguments: TestPart.of(Hung.allCases, standard: { $0 != .nothing }))
    func fenced(hung: Hung) async throws {
        let scene = try await Scene()
        let old = try #require(try scene.machine.processes(on: scene.victim.name).first)
        // Decision 0043 allows one second to find out that QEMU does not pause the guest.
        try await RunWatcher.during(scene.machine, overlapping: hung == .qemu ? .seconds(1) : .zero) { watch in
            try await scene.isolate()
            if hung == .service { try scene.stage.signal(scene.victim.name, SIGSTOP, "apusd") }
            if hung == .qemu { _ = try await watch.blockMainLoop(of: old, on: scene.victim) }
            let client = try scene.machine.client(scene.survivor)
            var change = try await client.call(Endpoints.fenceNode, scene.victim.name)
            try await scene.awaitFailover()
            #expect(try await eventually(within: 10, every: 20) { !watch.isRunning(on: scene.victim.name) }, "\(watch.runs)")
            change = try await client.wait(for: change)
            #expect(change.outcome == .done, "\(change)")
            try await scene.finish(on: scene.survivor)
        }
    }

    @Test("a guest that was suspended because its QEMU hung continues when its node is back", .timeLimit(.minutes(4)))
    func suspendedAndResumed() async throws {
        let scene = try await Scene()
        let (machine, victim) = (scene.machine, scene.victim)
        let process = try #require(try machine.processes(on: victim.name).first)
        try await RunWatcher.during(machine) { watch in
            try await scene.isolate()
            let fifo = try await watch.blockMainLoop(of: process, on: victim)
            // Neither node can fence the other without the SAN.
            for node in [scene.survivor, victim.name] { try await scene.stage.node(node).cut(.storage) }
            #expect(try await eventually(within: 30, every: 20) { !watch.isRunning }, "\(watch.runs)")
            let reader = open(fifo, O_RDONLY | O_NONBLOCK)
            try #require(reader >= 0)
            defer { close(reader) }
            try await victim.restore(.storage)
            #expect(try await eventually(within: 60, every: 20) { watch.isRunning(on: victim.name) }, "\(watch.runs)")
            try await scene.finish(on: victim.name)
            #expect(try machine.processes(on: victim.name) == [process])
        }
    }

    @Test("an isolated node whose VM has lost its network is fenced", .timeLimit(.minutes(4)))
    func networkLost() async throws {
        let scene = try await Scene()
        try await RunWatcher.during(scene.machine) { _ in
            try await scene.isolate(alsoFrom: [.machine])
            try await scene.awaitFailover()
            let fence = try await scene.machine.client(scene.survivor).events(after: 0).last { $0.kind == .nodeFenced }
            #expect(fence?.cause?.contains("lost their network") == true, "\(String(describing: fence))")
            try await scene.finish(on: scene.survivor)
        }
    }

    @Test("the token timeout and the isolation limit take effect at run time", .timeLimit(.minutes(4)))
    func settings() async throws {
        let scene = try await Scene()
        try await scene.stage.setQuorum { ($0.tokenMilliseconds, $0.isolationLimitSeconds) = (2_000, 0) }
        for node in scene.stage.lab.nodes {
            try await expectEventually(within: 30, every: 200) {
                try await node.exec(["corosync-cmapctl", "-g", "runtime.config.totem.token"]).output.contains("= 2000")
            }
        }
        try await RunWatcher.during(scene.machine) { _ in
            for network in Self.links { try await scene.victim.cut(network) }
            try await scene.awaitFailover()
            try await scene.finish(on: scene.survivor)
        }
        try await scene.stage.setQuorum { ($0.tokenMilliseconds, $0.hasIsolationLimit) = (1_000, false) }
    }
}

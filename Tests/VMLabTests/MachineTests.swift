import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Machines in a cluster of two nodes with a witness: who may run one is an entry of the log, and quorum decides whether it runs.
///
/// Goal: never do two QEMUs run one machine, whatever is cut or killed, and when all is whole again exactly one does. The guest's
/// journal is read at the end of every story: two writers, or a lost write, would show in it.
@Suite(.serialized, .machinesWithDirectBoot, .enabled(if: geteuid() == 0, "The lab needs root."), .tags(.failureDetection))
struct MachineTests {
    /// A node's ring has to break, votequorum and the witness to decide, and a slow machine takes its time.
    private static let untilPaused = 120.0

    @Test("a machine moves live and quick; log, disk and both nodes agree", .timeLimit(.minutes(3)))
    func moves() async throws {
        let machine = try await MachinesTrait.machine(on: n1)
        let before = try await machine.settle()
        try await RunWatcher.during(machine) { _ in
            try await machine.migrate(to: ClusterStage.n2)
            let there = try await machine.settle()
            #expect(there == (ClusterStage.n2, before.epoch + 1))
            try await machine.migrate(to: ClusterStage.n1, .quick)
            let back = try await machine.settle()
            #expect(back == (ClusterStage.n1, before.epoch + 2))
        }
        let report = try #require(await machine.stage.status(ClusterStage.n2))
        #expect(report.nodes.map(\.machines) == [1, 0])
        let events = try await machine.client(ClusterStage.n2).events(after: 0)
        #expect(events.filter { $0.kind == .machineMoved }.count >= 2)
        try await machine.checkJournal()
    }

    // VMControllerTests/pauseLimit covers the late case in the standard set.
    @Test(
        "no side has quorum: guests are paused, and run on when it is back in time, or are started again", .timeLimit(.minutes(5)),
        arguments: TestPart.of(["in time", "late"]))
    func nobodyHasQuorum(back: String) async throws {
        let machine = try MachinesTrait.get()
        try await machine.makeWhole()
        let place = try await machine.settle().node
        let isLate = back == "late"
        try await machine.client(place).call(Endpoints.setQuorum, body: SetQuorumRequest(secondsUntilStop: isLate ? 5 : 60))
        try await machine.stage.settle()
        let process = try machine.processes(on: place)
        try await RunWatcher.during(machine) { watch in
            // Without the SAN there is no witness either.
            for node in ClusterStage.nodes { try await machine.stage.node(node).cut(.storage) }
            try await machine.stage.node(ClusterStage.n2).cut(.cluster)
            let isPaused = try await eventually(within: Self.untilPaused) { !watch.isRunning }
            if !isPaused { throw Unexpected("\(await machine.story()); seen running: \(watch.runs)") }
            if isLate {
                let isStopped = try await eventually(within: 60) { try machine.processes(on: place).isEmpty }
                if !isStopped { throw MissedDeadline("\(await machine.story()); seen running: \(watch.runs)") }
            }
            for node in ClusterStage.nodes { try await machine.stage.node(node).restore(.storage) }
            try await machine.stage.node(ClusterStage.n2).restore(.cluster)
            try await machine.stage.settle()
            // Whichever node has quorum first may fence the other one before that is back.
            _ = try await machine.settle()
        }
        if !isLate, try await machine.settle().node == place { #expect(try machine.processes(on: place) == process, "it was started anew") }
        try await machine.client(place).call(Endpoints.setQuorum, body: SetQuorumRequest(secondsUntilStop: 60))
        try await machine.checkJournal()
    }

    @Test("the service of the source is killed around the commit", .timeLimit(.minutes(4)), arguments: HeldMoment.tested)
    func sourceServiceKilled(moment: HeldMoment) async throws { try await serviceKilled(moment) { other($0) } }

    @Test("the service of the destination is killed around the commit", .timeLimit(.minutes(4)), arguments: HeldMoment.tested)
    func destinationServiceKilled(moment: HeldMoment) async throws { try await serviceKilled(moment) { $0 } }

    private func serviceKilled(_ moment: HeldMoment, at node: (_ destination: NodeName) -> NodeName) async throws {
        let machine = try MachinesTrait.get()
        try await machine.makeWhole()
        let source = try await machine.settle().node
        try await RunWatcher.during(machine) { _ in
            let (_, held) = try await machine.hold(moment, movingTo: other(source))
            #expect(try machine.stage.node(node(other(source))).signal(SIGKILL, processesNamed: "apusd") == 1)
            try held.release()
            try await machine.stage.settle()
            _ = try await machine.settle()
        }
        try await machine.checkJournal()
    }

    @Test(
        "the cluster is cut exactly at the switchover", .timeLimit(.minutes(5)),
        arguments: HeldMoment.tested, ["the source holds the witness", "the destination holds it"])
    func cutAtSwitchover(moment: HeldMoment, who: String) async throws {
        let machine = try MachinesTrait.get()
        let holder = try await holder(machine)
        let source = who.hasPrefix("the source") ? holder : other(holder)
        try await machine.bring(to: source)
        try await RunWatcher.during(machine) { watch in
            let (_, held) = try await machine.hold(moment, movingTo: other(source))
            try await machine.stage.node(ClusterStage.n2).cut(.cluster)
            // Within the second in which nobody has noticed yet.
            try held.release()
            try await machine.stage.wait(open: [holder], closed: [other(holder)])
            // It has moved, stayed on its isolated source, or was paused there and has failed over.
            let runs = try await eventually(within: Self.untilPaused) { watch.isRunning }
            if !runs { throw MissedDeadline("\(await machine.story()); seen running: \(watch.runs)") }
            try await machine.stage.node(ClusterStage.n2).restore(.cluster)
            try await machine.stage.settle()
            _ = try await machine.settle()
        }
        try await machine.checkJournal()
    }

    @Test("a node that has lost its notes takes its machine up again from the configuration", .timeLimit(.minutes(3)))
    func lostNotes() async throws {
        let machine = try await MachinesTrait.machine(on: n2)
        let before = try await machine.settle()
        let process = try machine.processes(on: ClusterStage.n2)
        try await RunWatcher.during(machine) { _ in
            let node = try machine.stage.node(ClusterStage.n2)
            try FileManager.default.removeItem(atPath: node.stateFolder + "/machines/\(machine.name).json")
            #expect(node.signal(SIGKILL, processesNamed: "apusd") == 1)
            try await machine.stage.settle()
            let after = try await machine.settle()
            #expect(after == before)
        }
        #expect(try machine.processes(on: ClusterStage.n2) == process)
    }

    @Test("a node comes back with a QEMU whose machine belongs elsewhere: it is ended", .timeLimit(.minutes(4)))
    func foreignMachine() async throws {
        let machine = try await MachinesTrait.machine(on: n2)
        try await RunWatcher.during(machine) { _ in
            let node = try machine.stage.node(ClusterStage.n2)
            let (_, held) = try await machine.hold(.resuming, movingTo: ClusterStage.n1)
            let notes = node.stateFolder + "/machines/\(machine.name).json"
            #expect(node.signal(SIGKILL, processesNamed: "apusd") == 1)
            // It forgets that the machine was on its way: what is left is a QEMU, and a log that names the other node.
            let text = try String(contentsOfFile: notes, encoding: .utf8)
            var object = try #require(try JSONSerialization.jsonObject(with: Data(text.utf8)) as? [String: Any])
            for key in ["outgoing", "destination", "order", "orderedAt"] { object[key] = nil }
            try JSONSerialization.data(withJSONObject: object).write(to: URL(filePath: notes))
            try held.release()
            try await machine.stage.settle()
            let place = try await machine.settle()
            #expect(place.node == ClusterStage.n1)
        }
        try await expectEventually(within: 60) {
            try await machine.client(ClusterStage.n1).events(after: 0).contains { $0.sentence.contains("web1 was powered off on n2") }
        }
        try await machine.checkJournal()
    }

    @Test("the coordinator is off: the other node makes volume metadata, and a machine", .timeLimit(.minutes(4)))
    func coordinatorMoves() async throws {
        let machine = try await MachinesTrait.machine(on: n2)
        let new = GuestMachine(machine.stage, number: 3)
        try await machine.stage.node(ClusterStage.n1).powerOff()
        _ = try await machine.stage.wait(ClusterStage.n2, until: "open alone and the coordinator") { report in
            report.isOpen && report.nodes.contains { $0.name == ClusterStage.n2 && $0.isCoordinator }
        }
        // The guest there was paused for a while at most.
        try await machine.waitUntil(within: Self.untilPaused) { await machine.seen(from: ClusterStage.n2)?.state == .running }
        try await expectEventually(within: 60, every: 500) {
            do { try await new.create(on: ClusterStage.n2) } catch let error as APIError where error.code == .unreachable { return false }
            return true
        }
        try await machine.stage.node(ClusterStage.n1).powerOn()
        try await machine.stage.settle()
        let seen = await new.seen(from: ClusterStage.n1)
        #expect(seen?.owner == ClusterStage.n2 && seen?.state == .stopped, "\(String(describing: seen))")
        try await new.delete()
    }

    /// A switch that is restarted takes all networks at once: the source hears of nothing, and what its guest had under way waits in its data path.
    @Test(
        "a node loses all networks while memory is sent, and returns: its old guest neither runs nor writes again", .timeLimit(.minutes(4)))
    func cutDuringTransfer() async throws {
        let shared = try MachinesTrait.get()
        try await shared.bring(to: holder(shared))
        // The transfer of the minimal guest would end before the cut.
        try await shared.withLinuxVM(number: 2) { try await cutNetworks(duringTransferOf: $0) }
    }

    private func cutNetworks(duringTransferOf machine: GuestMachine) async throws {
        let holder = try await holder(machine)
        let source = other(holder)
        try await machine.bring(to: source)
        let node = try machine.stage.node(source)
        try await RunWatcher.during(machine) { watch in
            let migration = try await machine.start(to: holder, bandwidth: 8_000_000)
            try await Task.sleep(for: .seconds(1))
            for network in LabNetwork.ofNode { try await node.cut(network) }
            let runs = try await eventually(within: Self.untilPaused) { watch.isRunning(on: holder) && !watch.isRunning(on: source) }
            if !runs { throw MissedDeadline("\(await machine.story()); seen running: \(watch.runs)") }
            try await machine.awaitRecords(beyond: machine.lastRecord())
            for network in LabNetwork.ofNode { try await node.restore(network) }
            try await machine.stage.settle()
            let record = try await machine.record(of: migration)
            #expect(record.outcome != .completed, "\(record.message)")
            #expect(try await machine.settle().node == holder)
            #expect(!watch.isRunning(on: source))
        }
        try await machine.checkJournal()
    }

    private func holder(_ machine: GuestMachine) async throws -> NodeName {
        try await machine.makeWhole()
        return try await machine.stage.holder()
    }
}

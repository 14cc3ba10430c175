import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import QMP
import Testing
import Validation

/// A cluster whose hosts go from one release of Debian to the next: first n2 gets QEMU, Corosync and libraries of Debian 13, at last n1.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."), .tags(.failureDetection))
struct MixedReleaseTests {
    @Test(
        "Nodes get the next release unnoticed; half way machines move, outlive either node, and the hosts pass a validation",
        .timeLimit(.minutes(15)))
    func mixed() async throws {
        let system = try await LabTools.find().system(of: "trixie")
        try await Stage.run(guest: .linux, image: Stage.image) { stage in
            try await upgrade(stage, Stage.n2, to: system)
            for destination in [Stage.n1, Stage.n2] { try await move(stage, to: destination) }
            try await validate(stage)
            try await freeze(stage, Stage.n2)
            try await cutPower(stage, of: Stage.n1)
            try await upgrade(stage, Stage.n1, to: system)
        }
    }

    /// As an administrator does it by hand: the machine leaves, the host restarts with the release, the machine comes back.
    private func upgrade(_ stage: Stage, _ name: NodeName, to system: String) async throws {
        let (machine, node) = (stage.machine, try stage.node(name))
        let apus = URL(filePath: stage.lab.tools.apusd).deletingLastPathComponent().appending(path: "apus").path
        func order(_ words: String...) async throws { try await stage.node(other(name)).check([apus, "node"] + words, seconds: 120) }
        try await machine.bring(to: name)
        try await unnoticed("\(name) gets Debian 13", stage, endingOn: name) {
            try await order("pause", name.rawValue, "--drain")
            try await node.powerOff()
            try node.install(system: system)
            try await node.powerOn()
            try await node.waitForService(seconds: 90)
            try await machine.quiet()
            try await order("resume", name.rawValue, "--failback")
        }
        let version = try await stage.client(of: name).nodes().first { $0.name == name }?.facts?.qemuVersion
        #expect(version?.hasPrefix("10.") == true)
    }

    private func move(_ stage: Stage, to destination: NodeName) async throws {
        try await unnoticed("to \(destination)", stage, endingOn: destination) {
            let record = try await stage.machine.migrate(to: destination)
            #expect(record.outcome == .completed, "\(record)")
        }
        // Only n2 has QEMU 10. The running guest gains and loses the I/O thread.
        let objects = try await stage.machine.execute(.qomList("/objects"), on: destination)
        #expect(objects.contains { $0.type == "child<iothread>" } == (destination == Stage.n2))
    }

    /// Of 500 datagrams a second none is lost meanwhile, and no connection breaks.
    private func unnoticed(_ what: String, _ stage: Stage, endingOn node: NodeName, _ body: () async throws -> Void) async throws {
        let machine = stage.machine
        try await RunWatcher.during(machine) {
            let traffic = try await Traffic(stage.lab, to: machine)
            try await body()
            #expect(try await traffic.goesOn(), "\(what)")
            let seen = try await traffic.end()
            for udp in seen.udp { #expect(udp.answered > 50 && udp.lost == 0, "\(what): \(udp)") }
            for echo in seen.echo { #expect(echo.errors == 0, "\(what): \(echo)") }
            print("\(what): \(seen)")
        }
        #expect(try await machine.settle(within: 20).node == node)
        try await checkJournal(machine)
    }

    /// What a disk refuses, and what it answers to reservations, is read by each release's own libiscsi.
    private func validate(_ stage: Stage) async throws {
        let client = try stage.client(of: Stage.n1)
        let tests = ["storage/register", "storage/conflict", "storage/preempt", "hypervisor", "cluster"]
        let first = try await client.call(
            Endpoints.startValidation, body: StartValidationRequest(tests: tests, disks: [try await stage.lab.diskID(lun: 3)]))
        for try await _ in try await client.follow(Endpoints.followValidation, first.id) {}
        let run = try await client.call(Endpoints.validationReport, first.id)
        #expect(run.results.count > tests.count)
        for result in run.results { #expect(result.verdict < .failure, "\(result.id): \(result.findings)") }
    }

    /// The node goes on later with a machine that has another owner by then, and must notice that its writes are refused.
    private func freeze(_ stage: Stage, _ name: NodeName) async throws {
        let machine = stage.machine
        try await machine.bring(to: name)
        let frozen = try stage.node(name).member.processes
        for process in frozen { kill(process, SIGSTOP) }
        let isElsewhere = try await eventually(within: 90) { try await machine.runs(on: other(name)) }
        for process in frozen { kill(process, SIGCONT) }
        if !isElsewhere { throw MissedDeadline(await machine.story()) }
        #expect(try await machine.ready().node == other(name))
        try await checkJournal(machine)
    }

    private func cutPower(_ stage: Stage, of name: NodeName) async throws {
        let machine = stage.machine
        try await machine.bring(to: name)
        try await stage.node(name).powerOff()
        try await machine.waitUntil(within: 90) { try await machine.runs(on: other(name)) }
        try await stage.node(name).powerOn()
        #expect(try await machine.ready().node == other(name))
        try await checkJournal(machine)
    }

    private func checkJournal(_ machine: MovingMachine) async throws {
        let journal = try await machine.journal()
        #expect(journal.good && journal.records > 0, "\(journal)")
    }
}

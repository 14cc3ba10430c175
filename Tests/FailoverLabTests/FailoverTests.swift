import ClusterAPI
import ClusterModel
import DataPath
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Machines whose node is gone, hangs, or is to be free for work.
///
/// Goal: they run elsewhere soon, and never two nodes write to one disk: the guest's journal, which every story ends with, would show it.
@Suite(.serialized, .machinesWithDirectBoot, .enabled(if: geteuid() == 0, "The lab needs root."), .tags(.failureDetection))
struct FailoverTests {
    /// Seconds are usual. Where three clusters share two processors, nodes may lose each other and join again meanwhile.
    private static let untilStarted = 60.0

    /// It has just come from the other one, which still tidies up after the move when it gets it back.
    @Test("a node loses power: its machine is started on the other one, and stays there", .timeLimit(.minutes(4)))
    func powerCut() async throws {
        let shared = try MachinesTrait.get()
        try await shared.bring(to: ClusterStage.n1)
        try await shared.withLinuxVM(number: 2) { try await cutPower(under: $0) }
    }

    private func cutPower(under machine: GuestMachine) async throws {
        try await machine.bring(to: ClusterStage.n1)
        // Its datagrams reach the source again once the destination is off, which must not keep the source forwarding them.
        let probe = try machine.stage.lab.client.start(
            [machine.stage.lab.tools.client, "udp", "10.77.0.2", "--interval-ms", "20"], seconds: 200)
        defer { probe.terminate() }
        #expect(try await machine.record(of: machine.start(to: ClusterStage.n2)).outcome == .completed)
        // The QEMU that it has left may still be there for a moment.
        let left = Set(try machine.processes(on: ClusterStage.n1))
        try await machine.stage.node(ClusterStage.n2).powerOff()
        try await machine.waitUntil(within: Self.untilStarted) {
            try !Set(machine.processes(on: ClusterStage.n1)).subtracting(left).isEmpty
        }
        try await machine.stage.node(ClusterStage.n2).powerOn()
        try await machine.stage.settle()
        #expect(try await machine.settle().node == ClusterStage.n1)
        let sentences = try await machine.client(ClusterStage.n1).events(after: 0).map(\.sentence)
        #expect(sentences.contains("web2 failed over from n2 to n1."))
        let log = try String(contentsOfFile: machine.stage.node(ClusterStage.n1).serviceLog, encoding: .utf8)
        #expect(!log.contains("frame forwarding timed out"))
        try await machine.awaitRecords(beyond: machine.lastRecord())
        try await machine.checkJournal()
    }

    @Test("a node is frozen and thaws after its machine has a new owner: not a byte of it lands", .timeLimit(.minutes(4)))
    func frozen() async throws {
        let machine = try MachinesTrait.get()
        // The one that does not hold the witness: the other would have to wait for that, too.
        let holder = try await machine.stage.holder()
        let victim = other(holder)
        try await machine.bring(to: victim)
        let node = try machine.stage.node(victim)
        let (lab, survivor) = (machine.stage.lab, try machine.stage.node(holder))
        let keys = try await lab.registeredKeys(seenFrom: survivor)
        let frozen = node.member.processes
        for process in frozen { kill(process, SIGSTOP) }
        defer { for process in frozen { kill(process, SIGCONT) } }
        try await machine.waitUntil(within: Self.untilStarted) { try !machine.processes(on: holder).isEmpty }
        // The journal does not always show a missing fence, because a node that thaws can stop its guest before the next write.
        let remaining = try await lab.registeredKeys(seenFrom: survivor)
        #expect(keys.count == 2 && remaining.count == 1 && remaining.isSubset(of: keys), "The frozen node can still write.")
        try await machine.waitForGuest()
        // All that its guest and its service had under way goes on from where it was.
        for process in frozen { kill(process, SIGCONT) }
        try await machine.stage.settle()
        #expect(try await machine.settle().node == holder)
        try await machine.checkJournal()
    }

    @Test("the data path is killed under a running machine, which only waits", .timeLimit(.minutes(5)))
    func dataPathKilled() async throws {
        let machine = try MachinesTrait.get()
        try await machine.stage.settle()
        let place = try await machine.settle().node
        let process = try machine.processes(on: place)
        for _ in 0..<3 {
            #expect(try machine.stage.node(place).signal(SIGKILL, processesNamed: "apus-diskd") == 1)
            let before = try await machine.journal().last
            try await machine.awaitJournal(beyond: before)
        }
        #expect(try machine.processes(on: place) == process)
        #expect(await machine.seen(from: place)?.state == .running)
        try await machine.checkJournal()
    }

    @Test("an image import and a VM creation succeed right after a restart of the data path", .timeLimit(.minutes(3)))
    func writeAfterDataPathRestart() async throws {
        let stage = try MachinesTrait.get().stage
        try await stage.settle()
        let shell = stage.shell
        for (index, node) in stage.lab.nodes.enumerated() {
            try await shell.run(
                "head -c 1M /dev/urandom >early.img; echo '{name: early, memory: 64 MiB, disks: [{name: root}]}' >early.yaml", on: index)
            for command in ["apus image add $PWD/early.img", "apus vm create early.yaml --image early"] {
                try #require(node.signal(SIGKILL, processesNamed: "apus-diskd") == 1)
                try await shell.run(command, on: index)
            }
            try await shell.client.deleteMachine(VMName(unchecked: "early"))
            try await shell.run("apus image remove early --yes")
        }
    }

    @Test("the data path serves strangers as it serves QEMU: what they write is there, zeros too", .timeLimit(.minutes(2)))
    func strangers() async throws {
        let other = GuestMachine(try MachinesTrait.get().stage, number: 4)
        try await other.create()
        let node = try other.stage.node(ClusterStage.n1)
        // As the node service lets the machine's QEMU in.
        let file = node.runtimeFolder + "/diskd/exports/\(other.id.uuidString.lowercased()).json"
        let extents = try await other.client(ClusterStage.n1).machine(other.name).machine.extents
        try JSONEncoder().encode(extents.mapValues { DataPathExport([$0]) }).write(to: URL(filePath: file))
        let uri = "nbd+unix:///\(other.id.uuidString.lowercased())/root?socket=/run/apus/diskd/nbd.sock"
        let facts = try await node.exec(["nbdinfo", uri])
        #expect(facts.output.contains("export-size: 67108864") && facts.output.contains("can_fua: true"), "\(facts)")
        let orders = [
            "write -P 7 0 64k", "write -f -P 8 64k 4k", "write -z 16k 16k", "discard 32k 4k", "flush", "read -P 7 0 16k",
            "read -P 0 16k 16k", "read -P 8 64k 4k",
        ]
        let written = try await node.exec(["qemu-io", "-f", "raw", "-t", "none"] + orders.flatMap { ["-c", $0] } + [uri])
        #expect(written.isSuccess && !written.output.contains("failed") && !written.errors.contains("failed"), "\(written)")
        let copied = try await node.exec(["nbdcopy", uri, "/run/apus/copy"])
        #expect(copied.isSuccess, "\(copied)")
        let copy = try #require(FileManager.default.contents(atPath: node.runtimeFolder + "/copy"))
        #expect(copy.count == 64 << 20 && copy[0] == 7 && copy[16 << 10] == 0 && copy[64 << 10] == 8)
        // Nothing else may be opened, and nobody else may ask.
        let foreign = try await node.exec(["nbdinfo", uri.replacing("/root", with: "/other")])
        #expect(!foreign.isSuccess)
        let outsider = try await node.exec(["setpriv", "--reuid", "nobody", "--clear-groups", "nbdinfo", uri])
        #expect(!outsider.isSuccess)
        try FileManager.default.removeItem(atPath: file)
        try FileManager.default.removeItem(atPath: node.runtimeFolder + "/copy")
        try await other.delete()
    }

    @Test("a node is drained: its machine leaves it alive, and nothing is placed there before it is resumed", .timeLimit(.minutes(4)))
    func drained() async throws {
        let machine = try await MachinesTrait.machine(on: n1)
        try await RunWatcher.during(machine) { _ in
            let change = try await machine.client(ClusterStage.n2).call(
                Endpoints.pauseNode, ClusterStage.n1, body: PauseNodeRequest(drain: true))
            let end = try await outcome(of: change, at: ClusterStage.n2)
            #expect(end.outcome == .done, "\(end)")
            #expect(end.steps.contains { $0.text == "web1 migrated from n1 to n2." }, "\(end.steps)")
            #expect(try await machine.settle().node == ClusterStage.n2)
        }
        let report = try #require(await machine.stage.status(ClusterStage.n2))
        #expect(report.nodes.first { $0.name == ClusterStage.n1 }?.state == .paused)
        let client = try machine.client(ClusterStage.n1)
        let held = try machine.stage.node(ClusterStage.n2).hold("resuming")
        let change = try await client.call(Endpoints.resumeNode, ClusterStage.n1, body: ResumeNodeRequest(failback: true))
        try await requireEventually(within: 40, "The ownership did not change.") {
            let task = try await client.call(Endpoints.task, change.id).task
            return task.step == "web1 migrated from n2 to n1." || task.outcome != nil
        }
        #expect(try await client.call(Endpoints.task, change.id).task.outcome == nil, "The guest is still paused.")
        try held.release()
        #expect(try await outcome(of: change, at: ClusterStage.n1).outcome == .done)
        let listed = try await client.call(Endpoints.machines).first { $0.machine.name.rawValue == "web1" }
        #expect(listed?.owner == ClusterStage.n1 && listed?.state == .running)
        #expect(try await machine.settle().node == ClusterStage.n1, "It came back.")
        try await machine.checkJournal()
    }

    @Test("a node alone loses its way to the SAN: its machine leaves it with its memory", .timeLimit(.minutes(4)))
    func lostDisk() async throws {
        let machine = try MachinesTrait.get()
        let holder = try await machine.stage.holder()
        let blind = other(holder)
        try await machine.bring(to: blind)
        let node = try machine.stage.node(blind)
        try await node.cut(.storage)
        try await machine.waitUntil(within: 60, every: 200) {
            try !machine.processes(on: holder).isEmpty && machine.processes(on: blind).isEmpty
        }
        let before = try await machine.journal().last
        try await machine.awaitJournal(beyond: before)
        let bootsThere = try machine.bootCount(on: holder)
        #expect(bootsThere == 0, "its guest was booted anew")
        try await node.restore(.storage)
        // The request fails until the node has a new session.
        try await expectEventually(within: 60) { (try? await machine.client(blind).disks())?.isEmpty == false }
        try await machine.stage.settle()
        #expect(try await machine.settle().node == holder)
        try await machine.checkJournal()
    }

    @Test("the uplink of a node's bridge is dead: its machine goes, alive, to where the network is", .timeLimit(.minutes(4)))
    func lostUplink() async throws {
        let machine = try await MachinesTrait.machine(on: n2)
        let node = try machine.stage.node(ClusterStage.n2)
        try await node.cut(.machine)
        let hasMoved = try await eventually(within: 60, every: 200) {
            try !machine.processes(on: ClusterStage.n1).isEmpty && machine.processes(on: ClusterStage.n2).isEmpty
        }
        try await node.restore(.machine)
        if !hasMoved { throw MissedDeadline(await machine.story()) }
        #expect(try machine.bootCount(on: ClusterStage.n1) == 0, "its guest was booted anew")
        #expect(try await machine.settle().node == ClusterStage.n1)
        try await machine.checkJournal()
    }

    @Test("a machine that is to stop when its node is drained is off meanwhile, and started when that is resumed", .timeLimit(.minutes(4)))
    func stopped() async throws {
        let machine = try await MachinesTrait.machine(on: n1)
        let client = try machine.client(ClusterStage.n1)
        _ = try await client.setPolicy(of: machine.name, MachinePolicy(departure: .stop))
        let change = try await client.call(Endpoints.pauseNode, ClusterStage.n1, body: PauseNodeRequest(drain: true))
        #expect(try await outcome(of: change, at: ClusterStage.n1).outcome == .done)
        for node in [ClusterStage.n1, ClusterStage.n2] { #expect(try machine.processes(on: node).isEmpty) }
        let isTold = try await eventually(within: 60) {
            await machine.seen(from: ClusterStage.n1)?.note?.contains("The VM remains stopped until n1") == true
        }
        if !isTold {
            let events = try await client.events(after: 0).suffix(8).map { "\($0.sentence) \($0.cause ?? "")" }
            throw Unexpected("\(await machine.story()) \(events)")
        }
        try await client.call(Endpoints.resumeNode, ClusterStage.n1, body: ResumeNodeRequest(failback: false))
        #expect(try await machine.settle().node == ClusterStage.n1)
        _ = try await client.setPolicy(of: machine.name, MachinePolicy())
        try await machine.checkJournal()
    }

    @Test(
        "a host goes off and no other takes its machine: the guest shuts down, and is started when the host is back",
        .timeLimit(.minutes(4)))
    func hostOff() async throws {
        let machine = try await MachinesTrait.machine(on: n2)
        let client = try machine.client(ClusterStage.n1)
        let pause = try await client.call(Endpoints.pauseNode, ClusterStage.n1, body: PauseNodeRequest(drain: false))
        #expect(try await outcome(of: pause, at: ClusterStage.n1).outcome == .done)
        let change = try await client.call(Endpoints.pauseNode, ClusterStage.n2, body: PauseNodeRequest(drain: true, untilUp: true))
        #expect(try await outcome(of: change, at: ClusterStage.n1).outcome == .done)
        #expect(try machine.processes(on: ClusterStage.n2).isEmpty)
        let node = try machine.stage.node(ClusterStage.n2)
        try await node.powerOff()
        try await node.powerOn()
        #expect(try await machine.settle(within: 90).node == ClusterStage.n2)
        let nodes = try #require(await machine.stage.status(ClusterStage.n1)).nodes
        #expect(nodes.first { $0.name == ClusterStage.n2 }?.state == .up && nodes.first { $0.name == ClusterStage.n1 }?.state == .paused)
        try await client.call(Endpoints.resumeNode, ClusterStage.n1, body: ResumeNodeRequest(failback: false))
        try await machine.checkJournal()
    }

    @Test(
        "all hosts go off, ordered at both nodes at once: the guest shuts down, and is started when they are back",
        .timeLimit(.minutes(5)))
    func siteOff() async throws {
        let machine = try MachinesTrait.get()
        _ = try await machine.settle()
        async let other = machine.client(ClusterStage.n2).call(Endpoints.shutDownCluster)
        let change = try await machine.client(ClusterStage.n1).call(Endpoints.shutDownCluster)
        _ = try await other
        #expect(try await outcome(of: change, at: ClusterStage.n1).outcome == .done)
        for node in ClusterStage.nodes { #expect(try machine.processes(on: node).isEmpty) }
        for node in ClusterStage.nodes { try await machine.stage.node(node).powerOff() }
        for node in ClusterStage.nodes { try await machine.stage.node(node).powerOn() }
        _ = try await machine.settle(within: 120)
        let nodes = try #require(await machine.stage.status(ClusterStage.n1)).nodes
        #expect(nodes.allSatisfy { $0.state == .up })
        try await machine.checkJournal()
    }

    func outcome(of change: ClusterChange, at node: NodeName) async throws -> ClusterChange {
        try await MachinesTrait.get().client(node).wait(for: change)
    }
}

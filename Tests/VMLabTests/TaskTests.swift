import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Goal: a task can be followed and canceled from a node that does not run it, and its client learns the outcome after a restart.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."))
struct TaskTests {
    @Test("tasks across nodes and service restarts", .timeLimit(.minutes(8)))
    func acrossNodes() async throws {
        try await ShellLab.with { shell in
            try await shell.createMachine("web", mebibytes: 128)
            try await cancellations(shell)
            try await restarts(shell)
            try await shell.compare("web", with: "web")
            try await migrations(shell)
        }
    }

    @Test("clients learn the outcome of work that continues after a restart or a power failure", .timeLimit(.minutes(12)))
    func outcomes() async throws {
        try await ShellLab.with { shell in
            try await shell.createMachine("web", mebibytes: 8)
            try await backupRun(shell)
            try await fileBackup(shell)

            // n2 reports the result while n1 is off.
            let converted = try shell.lab.nodes[0].hold("disk-converted")
            async let conversion = shell.run("apus vm convert-disks web thin", on: 1)
            try await reach(converted)
            try await shell.lab.nodes[0].powerOff()
            #expect(try await conversion.contains("are now thin"))
            try await powerOn(shell)

            try await shell.run("apus vm start web", on: 1)
            if try await shell.client.machines().first?.owner?.rawValue == "n2" { try await shell.run("apus vm migrate web --to n1") }
            let switchover = try shell.lab.nodes[0].hold("pre-switchover")
            async let drain = shell.run("apus node pause n1 --drain")
            try await restart(0, at: switchover, shell)
            _ = try await drain
            #expect(try await shell.client.machines().first?.owner?.rawValue == "n2")
            try await shell.run("apus node resume n1; apus vm migrate web --to n1")

            let handover = try shell.lab.nodes[0].hold("resuming")
            let migration = try await detach("vm migrate web --to n2", shell)
            try await reach(handover)
            try await shell.lab.nodes[0].powerOff()
            try await powerOn(shell)
            try await shell.run("apus task follow \(migration)", on: 1)
        }
    }

    private func backupRun(_ shell: ShellLab) async throws {
        try await shell.run("apus backup add nightly --to nas --no-verify")
        async let run = shell.run("apus backup run nightly", on: 1)
        try await requireEventually(within: 60) { try await shell.client.tasks().contains { $0.title.hasPrefix("Backing up") } }
        try #require(shell.lab.nodes[1].signal(SIGKILL, processesNamed: "apusd") == 1)
        _ = try await run
        try await awaitQuorum(shell.lab.nodes[1])
    }

    private func fileBackup(_ shell: ShellLab) async throws {
        try await shell.lab.throttleStorage(megabitsPerSecond: 8)
        async let output = shell.run("apus vm backup web interrupted", succeeds: false)
        let history = shell.lab.nodes[0].stateFolder + "/tasks.json"
        try await requireEventually(within: 60) { try String(contentsOfFile: history, encoding: .utf8).contains("backupFiles") }
        try #require(shell.lab.nodes[0].signal(SIGKILL, processesNamed: "apusd") == 1)
        try await shell.lab.throttleStorage(megabitsPerSecond: nil)
        #expect(try await output.contains("web.yaml was not created"))
        try await awaitQuorum(shell.lab.nodes[0])
    }

    private func powerOn(_ shell: ShellLab) async throws {
        try await shell.lab.nodes[0].powerOn()
        try await awaitQuorum(shell.lab.nodes[0])
    }

    /// n1 owns the VM, and n2 receives the commands.
    private func cancellations(_ shell: ShellLab) async throws {
        try await shell.lab.throttleStorage(megabitsPerSecond: 80)
        let commands = ["vm convert-disks web thin", "vm clone web copy", "vm backup web canceled", "image add ./web.img --name base"]
        for (index, command) in commands.enumerated() {
            let id = try await detach(command, shell)
            try await expectEventually(within: 60, "\(command)") {
                try await shell.client.call(Endpoints.task, id).task.remainingSeconds != nil
            }
            try await shell.run("apus task cancel \(id.uuidString.prefix(8))", on: index == 1 ? 1 : 0)
            #expect(try await shell.run("apus task follow \(id)", on: 1, succeeds: false).contains("canceled by"), "\(command)")
            #expect(try await shell.client.tasks().filter { $0.id == id }.map(\.outcome) == [.cancelled], "\(command)")
        }
        try await shell.lab.throttleStorage(megabitsPerSecond: nil)
        #expect(try await shell.client.machines().map(\.machine.name.rawValue) == ["web"])
        #expect(try await shell.client.images().isEmpty)
        try await shell.run("test -z \"$(find . -path './canceled/*')\"")
    }

    private func restarts(_ shell: ShellLab) async throws {
        let hold = try shell.lab.nodes[0].hold("disk-copied")
        async let continued = shell.run("apus vm convert-disks web thin", on: 1)
        try await restart(1, at: hold, shell)
        #expect(try await continued.contains("are now thin"))

        _ = try shell.lab.nodes[0].hold("disk-copied")
        async let interrupted = shell.run("apus vm convert-disks web thick", on: 1, succeeds: false)
        try await restart(0, at: hold, shell)
        #expect(try await interrupted.contains("The node service on n1 stopped during this task"))

        let committed = try shell.lab.nodes[0].hold("disk-converted")
        async let completed = shell.run("apus vm convert-disks web thick", on: 1)
        try await restart(0, at: committed, shell)
        #expect(try await completed.contains("are now thick"))
        #expect(try await shell.client.tasks().first?.outcome == .done)
    }

    private func migrations(_ shell: ShellLab) async throws {
        try await shell.run("apus vm start web")
        let id = try await detach("vm migrate web --to n2 --bandwidth 1Mbit", shell)
        try await shell.run("apus task cancel \(id)", on: 1)
        for node in 0...1 {
            let hold = try shell.lab.nodes[0].hold("pre-switchover")
            async let output = shell.run("apus vm migrate web --to n2", on: node, succeeds: false)
            try await restart(0, at: hold, shell)
            let text = try await output
            #expect(text.contains("stopped during the migration. web runs on n1 as before"))
            let latest = try await shell.client.tasks().first { $0.kind == .migration }
            #expect(latest?.problem?.contains("web runs on n1 as before") == true)
        }
    }

    private func detach(_ command: String, _ shell: ShellLab) async throws -> UUID {
        struct Started: Decodable { var id: UUID }
        return try JSONDecoder().decode(Started.self, from: Data(await shell.run("apus \(command) --detach --json", on: 1).utf8)).id
    }

    /// Kills a node service when n1 has paused and the client knows its task, and waits until the node has quorum again.
    private func restart(_ node: Int, at hold: HeldPhase, _ shell: ShellLab) async throws {
        try await reach(hold)
        let node = shell.lab.nodes[node]
        try #require(node.signal(SIGKILL, processesNamed: "apusd") == 1)
        try hold.release()
        try await awaitQuorum(node)
    }

    private func reach(_ hold: HeldPhase) async throws {
        try await requireEventually(within: 120) { try hold.isReached }
        try await Task.sleep(for: .seconds(2))
    }

    private func awaitQuorum(_ node: LabNode) async throws {
        let client = NodeClient(socketPath: node.apiSocket)
        try await requireEventually(within: 90) { (try? await client.clusterStatus().isOpen) == true }
    }
}

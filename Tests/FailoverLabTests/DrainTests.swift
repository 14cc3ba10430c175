import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

@Suite("Drains under adverse conditions", .serialized, .machinesWithDirectBoot, .enabled(if: geteuid() == 0, "The lab needs root."))
struct DrainTests {
    @Test("A node at full CPU load is drained live", .timeLimit(.minutes(6)))
    func fullLoad() async throws {
        let machine = try await MachinesTrait.machine(on: n1)
        var load: [RunningCommand] = []
        defer { for process in load { process.terminate() } }
        for _ in 0..<2 * ProcessInfo.processInfo.activeProcessorCount {
            load.append(try machine.stage.node(n1).start(["sha256sum", "/dev/zero"], seconds: 240))
        }
        let result = try await drain(machine)
        #expect(result.outcome == .done, "\(result)")
        let running = try await machine.stage.node(n1).exec(["pgrep", "-fx", "sha256sum /dev/zero"]).output.split(separator: "\n")
        #expect(running.count >= load.count, "The load ended before the drain.")
        try await verifyAndResume(machine)
    }

    @Test("A drain fails after three live migrations, leaves the guest running, and succeeds when repeated", .timeLimit(.minutes(6)))
    func failedMigrations() async throws {
        let machine = try await MachinesTrait.machine(on: n1)
        let client = try machine.client(n1)
        let hold = try machine.stage.node(n1).hold("preparing")
        async let first = drain(machine)
        for _ in 0..<3 {
            let attempt = try await waitForValue(within: 60, every: 200) {
                try await client.ownMigrations().first { $0.progress.phase == .preparing }
            }
            let migration = try #require(attempt)
            _ = try await client.cancelMigration(of: machine.name)
            #expect(try await machine.record(of: migration).isRunning)
        }
        let failure = try await first
        #expect(failure.outcome == .failed && "\(failure)".contains("3 migrations of web1 failed."), "\(failure)")
        #expect(try await machine.settle().node == n1)
        try hold.release()
        #expect(try await drain(machine).outcome == .done)
        try await verifyAndResume(machine)
    }

    private func drain(_ machine: GuestMachine) async throws -> ClusterChange {
        try await machine.client(n2).wait(for: machine.client(n2).call(Endpoints.pauseNode, n1, body: PauseNodeRequest(drain: true)))
    }

    /// Checks that the guest has reached n2 by live migration and still writes, then resumes n1.
    private func verifyAndResume(_ machine: GuestMachine) async throws {
        #expect(try await machine.settle().node == n2)
        #expect(try await machine.client(n1).ownMigrations().allSatisfy { $0.order.kind == .live })
        try await machine.awaitJournal(beyond: machine.journal().last)
        #expect(try machine.bootCount(on: n2) == 0)
        #expect(try await machine.journal().good)
        let resume = try await machine.client(n2).call(Endpoints.resumeNode, n1, body: ResumeNodeRequest(failback: false))
        #expect(try await machine.client(n2).wait(for: resume).outcome == .done)
    }
}

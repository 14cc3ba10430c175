import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

@Suite("Protection events and exit codes", .serialized)
struct ProtectionLabTests {
    @Test("The exit code, the status, the VM, the metrics and validation show the same result")
    func verdicts() async throws {
        try await withProtectedVM { stage, shell in
            #expect(try await shell.run("apus vm show web").contains("protected, restarts on n2"))
            #expect(try await shell.run("apus cluster protection --socket $PWD/missing.sock || echo exit $?").contains("exit 3"))
            try await shell.run("apus node pause n2")
            try await shell.wait(for: "exit 2", within: 90)
            #expect(try await shell.run("apus cluster status").contains("If n1 fails, web would not fail over."))
            #expect(try await shell.run("apus vm show web").contains("n2 is paused"))
            #expect(try await shell.run("apus validate --tests cluster/policies || true").contains("web would not fail over"))
            let metrics = try await stage.client(of: n1).call(Endpoints.metrics).text
            #expect(metrics.contains(/apus_cluster_protection\{.*\} 2/) && metrics.contains(/apus_machine_protected\{.*\} 0/))
            try await wait(forEvents: ["protection-lost"], about: "failover", in: stage)
        }
    }

    @Test("A failed link and a failed storage connection have one event at each end, and a migration has none")
    func events() async throws {
        try await withProtectedVM { stage, shell in
            try await stage.setQuorum { $0.usesMigrationNetwork = true }
            try await shell.run("apus vm migrate web --to n2; apus vm migrate web --to n1")
            for (network, code, kind) in [(LabNetwork.migration, 1, "cluster-link"), (.storage, 2, "failover")] {
                try await stage.node(n2).cut(network)
                try await wait(forEvents: ["protection-lost"], about: kind, in: stage)
                try await shell.wait(for: "exit \(code)", within: 90)
                if network == .storage {
                    _ = try await stage.wait(n1, until: "n1 is essential") { $0.tolerance == "The cluster loses quorum if n1 fails." }
                }
                try await checkAcknowledgment(isAccepted: network == .migration, in: shell)
                try await stage.node(n2).restore(network)
                try await wait(forEvents: ["protection-lost", "protection-restored"], about: kind, in: stage)
                try await shell.wait(for: "exit 0", within: 90)
            }
            try await expectEventually(within: 90, "the acknowledgment of the repaired link expires") {
                try await shell.run("apus events").contains("An acknowledgment expired")
            }
        }
    }

    /// Acknowledges the first cause. The cause of a lost failover must be rejected.
    private func checkAcknowledgment(isAccepted: Bool, in shell: ShellLab) async throws {
        let id = "$(apus cluster protection --json | jq -r '[.problems[].id | values][0]')"
        let output = try await shell.run(
            "apus cluster acknowledge \(id) --reason 'New cable ordered.' || true; apus cluster protection || true")
        #expect(
            output.contains(isAccepted ? "OK: No new problems found. 1 warning is acknowledged." : "You can acknowledge only"), "\(output)")
        #expect(output.contains("New cable ordered.") == isAccepted, "\(output)")
    }

    private func withProtectedVM(_ body: @Sendable (ClusterStage, ShellLab) async throws -> Void) async throws {
        try await ClusterStage.run(nodes: 2, hasWitness: true) { stage in
            let shell = stage.shell
            try await stage.settle()
            try await stage.lab.makeVolume()
            try await shell.run(
                """
                printf 'name: web\\nmemory: 64 MiB\\ndisks: [{ name: root, size: 8 MiB }]\\n' >web.yaml
                apus vm create web.yaml
                apus vm start web
                """)
            try await shell.wait(for: "exit 0", within: 90)
            try await body(stage, shell)
        }
    }

    private func wait(forEvents codes: [String], about kind: String, in stage: ClusterStage) async throws {
        var events: [ClusterEvent] = []
        _ = try await eventually(within: 90, every: 500) {
            events = try await stage.client(of: n1).events(after: 0).filter { $0.fields?["\(kind)-names"] != nil }
            return events.count >= codes.count
        }
        try #require(events.map(\.code) == codes, "\(events.map(\.sentence))")
    }
}

import ClusterModel
import Foundation
import Lab
import NodeClient
import Synchronization
import TestSupport
import Testing

@testable import ClusterAPI
@testable import ClusterTesting

/// Goal: a hung SAN or node delays only its own data, and the log explains afterward what happened.
///
/// Method: SIGSTOP freezes the iSCSI target or a node service, while the kernel keeps their connections open.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."))
struct IncidentLabTests {
    /// What a browser has received.
    private struct Stream {
        var delayed: [ClusterChanges.Source] = []
        var problems: [String] = []
        var vm: VMStatus?
        var events: [ClusterEvent] = []
    }

    private final class Browser: Sendable {
        let stream = Mutex(Stream())

        func follow(_ client: NodeClient) async throws {
            // The client follows only streams that have a path parameter.
            let endpoint = Endpoint<NoContent, ClusterChanges>(
                .get, "/v1/{name}", "", for: .operators, deadline: .seconds(60), replies: .lines)
            for try await line in try await client.follow(endpoint, "changes") { stream.withLock { add(line, to: &$0) } }
        }
    }

    @Test("The console, the VM list, the status and the metrics respond while the SAN or a node hangs", .timeLimit(.minutes(10)))
    func hangs() async throws {
        try await ShellLab.with(csvGiB: 1) { shell in
            try await shell.createMachine("web", mebibytes: 8)
            try await shell.run("apus vm start web --on n2")
            let (browser, client) = (Browser(), NodeClient(socketPath: shell.lab.nodes[0].apiSocket))
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask { try await browser.follow(client) }
                defer { group.cancelAll() }
                try await requireEventually(within: 60, every: 200) { browser.stream.withLock { $0.vm?.state == .running } }
                try await whileFrozen(shell.lab.san.processes(named: "tgtd")) {
                    try await requireEventually(within: 90, every: 200) {
                        browser.stream.withLock {
                            $0.delayed == [.disks] && $0.problems.count == 1 && $0.problems[0].hasPrefix("No node can reach csv1.")
                        }
                    }
                    try await expectReplies(from: shell)
                }
                try await requireEventually(within: 120, every: 200) {
                    browser.stream.withLock { $0.delayed.isEmpty && $0.problems.isEmpty }
                }
                #expect(browser.stream.withLock { $0.events.filter { $0.severity == .error }.map(\.code) } == ["volume-unreachable"])

                try await whileFrozen(shell.lab.nodes[1].member.processes(named: "apusd")) {
                    try await requireEventually(within: 30, every: 200) {
                        browser.stream.withLock { $0.vm?.state == .unknown && $0.vm?.ageSeconds ?? 0 >= 2 }
                    }
                    #expect(try await shell.run("apus vm list").contains("has been unknown for at least"))
                    try await expectReplies(from: shell)
                }
            }
        }
    }

    @Test("A sparse image, names as typed, and the causes and changes in the event log", .timeLimit(.minutes(10)))
    func records() async throws {
        try await ShellLab.with(csvGiB: 2) { shell in
            let name = "Shop Frontend (Staging) with a long name 01"
            try await shell.run(
                """
                qemu-img create -q -f qcow2 App.qcow2 2T; qemu-io -c 'write -P 7 0 4M' -c 'write -P 9 1T 1M' App.qcow2; chmod 644 App.qcow2
                apus image add $PWD/App.qcow2
                echo '{name: "\(name)", memory: 64 MiB, firmware: uefi, disks: [{name: root, thin: true}]}' >vm.yaml
                apus vm create vm.yaml --image APP; apus vm snapshot create '\(name.uppercased())' 'Before patching 2027-01'
                apus vm backup '\(name)' $PWD/out; qemu-img compare out/*-root.img App.qcow2
                """)
            let image = try #require(try await shell.client.images().first)
            #expect(image.byteCount == 2 << 40 && image.allocatedByteCount ?? .max < 32 << 20 && image.displayName?.description == "App")
            #expect(try await shell.run("apus vm snapshot list '\(name)'").contains("Before patching 2027-01"))
            #expect(try await shell.run("apus disk list").contains("csv1 is overcommitted: 2 TiB"))
            try await shell.refuse("apus vm clone '\(name)' '\(name.lowercased())'", with: "exists")
            try await shell.run("apus vm start '\(name)' --on n1; apus vm set '\(name)' onCrash=stop; apus node pause n1 --drain")
            let log = try await shell.run("apus events --object '\(name)' --since 1h")
            #expect(log.contains("onCrash: restart -> stop") && log.contains("\(name) migrated from n1 to n2. Cause: Drain of n1."))
        }
    }

    private static func add(_ line: ClusterChanges, to stream: inout Stream) {
        stream.delayed = line.delayed?.map(\.source) ?? stream.delayed
        stream.problems = line.cluster?.protection?.problems.filter { $0.causedBy == nil }.map(\.message) ?? stream.problems
        stream.vm = line.machines?.first ?? stream.vm
        stream.events += line.events ?? []
    }

    private func whileFrozen(_ processes: [Int32], _ body: () async throws -> Void) async throws {
        let process = try #require(processes.first)
        try #require(kill(process, SIGSTOP) == 0)
        defer { kill(process, SIGCONT) }
        try await body()
    }

    /// The frozen process cannot reply, so a request that waits for it reaches the client's deadline.
    private func expectReplies(from shell: ShellLab) async throws {
        let client = shell.client.waiting(.seconds(10))
        #expect(try await client.machines().count == 1)
        #expect(try await client.clusterStatus().protection?.verdict != .ok)
        #expect(try await client.call(Endpoints.metrics).text.contains("apus_node_info"))
    }
}

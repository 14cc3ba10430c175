import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Goal: a short storage fault that coincides with a change of the membership interrupts no healthy guest.
@Suite(.serialized, .cluster(nodes: 3, hasWitness: true), .enabled(if: geteuid() == 0, "The lab needs root."), .tags(.failureDetection))
struct StorageStallTests {
    /// A cluster that runs vm1 on n1, vm2 on n2 and vm3 on n3.
    private func prepare() async throws -> (stage: ClusterStage, shell: ShellLab) {
        let stage = try await ClusterStage.settled()
        let shell = stage.shell
        guard try await !shell.run("apus vm list").contains("vm1") else { return (stage, shell) }
        try await stage.lab.makeVolume()
        for number in 1...3 {
            try await shell.run(
                """
                echo '{name: vm\(number), memory: 64 MiB, disks: [{name: root, size: 1 MiB}]}' >vm.yaml
                apus vm create vm.yaml; apus vm start vm\(number)
                timeout 60 sh -c 'until grep -qs "[1-9]" /run/apus/heartbeat/guest-lease; do sleep 0.2; done'
                """, on: number - 1)
        }
        return (stage, shell)
    }

    private func expectNoPause(on nodes: [NodeName], _ stage: ClusterStage) async throws {
        for node in nodes {
            let log = try String(contentsOfFile: stage.node(node).serviceLog, encoding: .utf8)
            // A node also lacks quorum while the cluster is created, before it has a VM.
            let start = try #require(log.range(of: "started the storage heartbeat")).upperBound
            let hasPaused = log[start...].contains("standing=\"lost")
            #expect(!hasPaused, "\(node) has paused its guests: \(log.suffix(6_000))")
        }
    }

    @Test("with a higher heartbeat timeout, an isolated node survives a slow path failover", .timeLimit(.minutes(6)))
    func slowPathFailover() async throws {
        let (stage, shell) = try await prepare()
        let (survivor, victim) = (stage.nodes[0], try stage.node(stage.nodes[1]))
        try await shell.refuse("apus cluster quorum set --heartbeat-timeout 1s", with: "between 2200 and 60000 ms")
        func setTimeout(_ milliseconds: Int) async throws {
            try await shell.run("apus cluster quorum set --heartbeat-timeout \(milliseconds)ms")
            let wait = "until grep -qx \(milliseconds) /run/apus/diskd/session-timeout; do sleep 0.2; done"
            for node in 0..<3 { try await shell.run("timeout 60 sh -c '\(wait)'", on: node) }
        }
        try await setTimeout(40_000)
        for network in [LabNetwork.cluster, .migration, .storage] { try await victim.cut(network, isSilent: true) }
        // The length of the fault.
        try await Task.sleep(for: .seconds(8))
        try await victim.restore(.storage)
        try await stage.wait(untilIsolated: victim.name, seenFrom: survivor)
        for network in [LabNetwork.cluster, .migration] { try await victim.restore(network) }
        try await stage.settle()
        #expect(try await !shell.run("apus events").contains("\(victim.name) was fenced"))
        try await expectNoPause(on: [victim.name], stage)
        try await setTimeout(2_200)
    }

    @Test("the majority pauses no guest when the array stalls during a power cut", .timeLimit(.minutes(6)))
    func stallDuringPowerCut() async throws {
        let (stage, shell) = try await prepare()
        let vm3 = try await stage.client(of: stage.nodes[2]).machine(VMName("vm3")).machine.definition.id
        let target = try #require(stage.lab.san.processes(named: "tgtd").first)
        do {
            try #require(kill(target, SIGSTOP) == 0)
            defer { kill(target, SIGCONT) }
            try await stage.powerOff([stage.nodes[2]])
            // The length of the fault.
            try await Task.sleep(for: .seconds(5))
        }
        let survivors = Array(stage.nodes.prefix(2))
        try await expectEventually(within: 90, every: 200) { try survivors.contains { try !stage.node($0).processes(of: vm3).isEmpty } }
        try await expectNoPause(on: survivors, stage)
        #expect(try await !shell.run("apus events").contains("--force"))
    }
}

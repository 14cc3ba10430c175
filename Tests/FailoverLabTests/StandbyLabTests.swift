import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Goal: a standby whose resources exist, but do not work, does not count as protection. The VM `web` runs on n1.
@Suite("The probes of a standby node", .serialized, .enabled(if: geteuid() == 0, "The lab needs root."), .tags(.failureDetection))
struct StandbyLabTests {
    private let createVM = """
        printf 'name: web\\nmemory: 64 MiB\\ndisks: [{ name: root, size: 8 MiB }]\\nnetworks: [{ name: lan, bridge: br0 }]\\n' >web.yaml
        apus vm create web.yaml; apus vm start web --on n1; apus vm set web prefer=n1,n2
        """

    @Test("Bridges, writes and fence devices are exercised", .timeLimit(.minutes(10)))
    func twoNodes() async throws {
        try await ClusterTrait(nodes: 2, hasWitness: true).provideScope(for: #require(Test.current), testCase: nil) {
            let stage = try ClusterStage.get()
            let shell = stage.shell
            let array = BadArray()
            try await array.stand(before: stage.lab, only: n2)
            try await stage.settle()
            try await stage.lab.makeVolume()
            try await shell.run(createVM)
            try await shell.wait(for: "exit 0")
            try await bridges(shell)

            try await array.order("refuse on=write lun=2")
            try await shell.wait(for: "n2 cannot write to the volume", "exit 2")
            try await array.order("clear")
            try await shell.wait(for: "exit 0")
            try await fenceDevice(shell, stage)
        }
    }

    private func bridges(_ shell: ShellLab) async throws {
        for (fault, repair, text) in [
            ("machine0 nomaster", "machine0 master br0", "The uplink machine0 has left the bridge br0 on n2"),
            ("br0 down", "br0 up", "The bridge br0 on n2 is down"),
        ] {
            try await shell.run("ip link set \(fault)", on: 1)
            try await shell.wait(for: text, "exit 2")
            try await shell.run("ip link set \(repair)", on: 1)
            try await shell.wait(for: "exit 0")
        }
        // A bridge that never had an uplink is host-only.
        for node in 0..<2 { try await shell.run("ip link add br1 up type bridge", on: node) }
        try await shell.run("sed 's/web/private/; s/br0/br1/' web.yaml >private.yaml; apus vm create private.yaml; apus vm start private")
        try await shell.wait(for: "exit 0")
    }

    private func fenceDevice(_ shell: ShellLab, _ stage: ClusterStage) async throws {
        let victim = try stage.node(n1)
        let board = try await victim.startBoard()
        defer { board.terminate() }
        func set(password: String) async throws {
            let device = FenceDevice(agent: "fence_ipmilan", options: victim.boardOptions, password: Secret(password))
            try await shell.client.call(Endpoints.setFenceDevice, n1, body: FenceDeviceRequest(device: device))
        }
        try await set(password: "wrong")
        try await shell.run("apus node fencing n1 --test", succeeds: false)
        try await stage.node(n2).reconfigure { $0 }
        try await stage.settle()
        try await shell.wait(for: "It failed on n2.", "exit 1")
        try await set(password: "also wrong")
        #expect(try await shell.run("apus cluster protection", succeeds: false).contains("It failed on n2."))
        try await set(password: LabNode.boardPassword)
        try await shell.wait(for: "exit 0")
    }

    @Test("A node that misses one OSD is avoided, and does not block the fence", .timeLimit(.minutes(15)))
    func missedOSD() async throws {
        let ceph = CephOptions(isHyperconverged: true)
        try await ShellLab.with(in: "/var/lib/apus", csvGiB: 1, nodes: 3, storage: .ceph, ceph: ceph) { shell in
            try await shell.run(createVM)
            try await shell.wait(for: "protected, restarts on n2", command: "apus vm show web")
            // As long as the OSD of n3 holds only replicas, no I/O of n2 notices the fault.
            try await shell.lab.ceph().admin(["osd", "primary-affinity", "osd.2", "0"])
            // The OSDs run in the group 64045, and keep their connections.
            let address = try #require(shell.lab.nodes[2].address(on: .storage))
            let rule = "meta skgid != 64045 ip daddr \(address) tcp dport 6800-7300 drop"
            try await shell.run("nft 'table ip block { chain out { type filter hook output priority 0; \(rule); }; }'", on: 1)
            try await shell.wait(for: "n2 cannot reach osd.2,")
            try await shell.wait(for: "protected, restarts on n3", command: "apus vm show web")

            try await shell.lab.ceph().admin(["osd", "primary-affinity", "osd.2", "1"])
            try await shell.lab.nodes[0].powerOff()
            try await shell.expectRunningVM(on: shell.lab.nodes[2])
        }
    }
}

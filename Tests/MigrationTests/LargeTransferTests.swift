import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import QMP
import Testing

/// Migrations of terabyte disks, and over several channels. Each test has its own lab.
@Suite(.serialized, .timeLimit(.minutes(15)), .enabled(if: geteuid() == 0, "The lab needs root."), .tags(.failureDetection, .exclusive))
struct LargeTransferTests {
    @Test("A VM with a tracked 4 TiB disk is drained and migrates back with its bitmaps")
    func terabyteDisk() async throws {
        try await Stage.run(image: Stage.image) { stage in
            let vm = MovingMachine(stage, number: 34, memoryMiB: 2_048)
            func shell(_ script: String) async throws {
                try await stage.node(Stage.n1).check(["sh", "-ec", script, stage.lab.tools.command], seconds: 240)
            }
            let definition = "{ name: \(vm.name), memory: 2 GiB, disks: [{ name: root, size: 4 TiB, thin: true }] }"
            try await shell("echo '\(definition)' | $0 vm create -; $0 vm start \(vm.name)")
            let source = try await vm.client().machine(vm.name).owner == Stage.n1 ? Stage.n1 : Stage.n2
            let bitmaps: [String: UInt32] = ["backup.nightly.\(UUID())": 4 << 20, "backup.weekly.\(UUID())": 64 << 10]
            for (name, size) in bitmaps { _ = try await vm.execute(.bitmapAdd(name, to: "disk0", granularity: size), on: source) }
            func check(on node: NodeName) async throws {
                #expect(await vm.status(on: node)?.state == .running)
                try await expectEventually(within: 30) {
                    let found = try await vm.execute(.queryNamedBlockNodes, on: node).flatMap { $0.bitmaps ?? [] }
                    return found.count == bitmaps.count && found.allSatisfy { $0.isRecording && bitmaps[$0.name ?? ""] == $0.granularity }
                }
            }
            try await shell("$0 node pause \(source) --drain")
            try await check(on: other(source))
            try await shell("$0 node resume \(source); $0 vm migrate \(vm.name) --to \(source) --quick --bandwidth 200Mbit")
            try await check(on: source)
        }
    }

    @Test("Two nodes use multifd only if both have QEMU 10, and a canceled transfer can be repeated")
    func multifd() async throws {
        let system = try await LabTools.find().system(of: "trixie")
        try await Stage.run(guest: .linux, image: Stage.image) { stage in
            let vm = stage.machine
            func migrate(to node: NodeName, usesMultifd: Bool) async throws {
                let record = try await vm.migrate(to: node)
                try #require(record.outcome == .completed, "\(record)")
                #expect(try await vm.settle(within: 30).node == node)
                let capabilities = try await vm.execute(.queryMigrateCapabilities, on: node)
                #expect(capabilities.contains(.init(capability: .multifd, state: usesMultifd)))
            }
            try await vm.bring(to: Stage.n1)
            try await upgrade(stage, Stage.n2, to: system)
            for node in [Stage.n2, Stage.n1, Stage.n2] { try await migrate(to: node, usesMultifd: false) }
            try await upgrade(stage, Stage.n1, to: system)
            var slow = vm.order(to: Stage.n1)
            (slow.bandwidthBitsPerSecond, slow.compression) = (16_000_000, false)
            let canceled = try await vm.start(slow)
            try await vm.waitForMemory(of: canceled)
            _ = try await vm.client(Stage.n2).cancelMigration(of: vm.name)
            #expect(try await vm.record(of: canceled, within: 60).outcome == .cancelled)
            for node in [Stage.n1, Stage.n2] { try await migrate(to: node, usesMultifd: true) }
            #expect(try await vm.journal().good)

            let checked = MovingMachine(stage, number: 17, guest: .linux)
            try await stage.lab.guest().makeImage(
                at: stage.lab.node("n1").runtimeFolder + "/memory.img", options: ["pti=off", "apus.memory=64:24:4"])
            try await checked.whileThere(image: "/run/apus/memory.img") { _ in
                try await checked.expectGoodMemory(on: Stage.n1)
                try await stage.lab.limit(to: BitRate("100Mbit"))
                try await checked.expectCompressedMigration(checked.order(to: Stage.n2))
                #expect(
                    try await checked.execute(.queryMigrateCapabilities, on: Stage.n2).contains(.init(capability: .multifd, state: true)))
            }
        }
    }

    private func upgrade(_ stage: Stage, _ name: NodeName, to system: String) async throws {
        let node = try stage.node(name)
        try await node.powerOff()
        try node.install(system: system)
        let file = URL(filePath: node.configurationFolder + "/node.yaml")
        var settings = try JSONDecoder().decode(NodeSettings.self, from: Data(contentsOf: file))
        settings.migrationConnections = 3
        try JSONEncoder().encode(settings).write(to: file)
        try await node.powerOn()
        try await node.waitForService(seconds: 90)
        try await stage.machine.quiet()
    }
}

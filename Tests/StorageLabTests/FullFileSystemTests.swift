import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Method: the volume becomes a sparse file on a small tmpfs, like a file on a file system that ignores preallocation.
@Suite(.enabled(if: geteuid() == 0, "The lab needs root."))
struct FullFileSystemTests {
    @Test("A full file system pauses a guest, which resumes with all of its data", .timeLimit(.minutes(6)))
    func pauseAndResume() async throws {
        try await ClusterStage.run(nodes: 1, hasWitness: false, storage: .local) { stage in
            try await run(on: stage)
        }
    }

    private func run(on stage: ClusterStage) async throws {
        let (node, volume) = (try stage.node(n1), stage.lab.localVolumePath("local"))
        func shell(_ script: String) async throws { try await node.check(["bash", "-ec", script]) }
        try await stage.lab.makeLocalVolume(label: "local")
        try await shell("truncate -s 1M \(GuestMachine.image); mkdir /run/small; mount -t tmpfs -o size=64M small /run/small")
        let machine = GuestMachine(stage, number: 1)
        let client = try machine.client(n1)
        try await machine.create(bootsFromDisk: false)

        try #require(node.signal(SIGSTOP, processesNamed: "apus-diskd") == 1)
        try await shell("cp --sparse=always \(volume) /run/small/volume; mount --bind /run/small/volume \(volume)")
        node.signal(SIGKILL, processesNamed: "apus-diskd")
        // The start fails until the new data path is connected.
        try await requireEventually(within: 60, every: 500) {
            _ = try? await client.startMachine(machine.name)
            return try await client.machine(machine.name).state == .running
        }

        // The remaining space takes the first records of the journal.
        try await shell("fallocate -l $(($(df --output=avail -k /run/small | tail -1) - 128))K /run/small/filler")
        try await requireEventually(within: 120, every: 200) { try await client.machine(machine.name).state == .ioError }
        let before = machine.lastRecord()
        try await shell("rm /run/small/filler")
        try await machine.awaitRecords(beyond: before + 40)
        #expect(try machine.bootCount(on: n1) == 1)

        let acknowledged = machine.lastRecord()
        _ = try await client.stopMachine(machine.name, force: true)
        let extent = try #require(try await client.machine(machine.name).machine.extents["root"])
        // The label takes the first MiB of the file.
        try await shell("dd if=\(volume) of=\(volume).root bs=1M skip=\(1 + extent.byteOffset >> 20) count=64 conv=sparse")
        let journal = try await stage.lab.journalReport(volume + ".root", byteCount: GuestMachine.journalByteCount)
        #expect(journal.good && journal.last >= acknowledged, "\(journal)")
    }
}

import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Goal: a volume is grown, drained and removed while a guest writes, and no data is lost. `Lab/hosts/volumes.sh` covers kernel disks.
@Suite(.serialized, .machinesWithDirectBoot, .enabled(if: geteuid() == 0, "The lab needs root."))
struct VolumeLifecycleTests {
    /// Runs a shell script in n1's state directory.
    @discardableResult
    private func run(_ script: String) async throws -> String {
        let stage = try MachinesTrait.get().stage
        let programs = URL(filePath: stage.lab.tools.client).deletingLastPathComponent().path
        return try await stage.node(n1).check(
            ["sh", "-ec", "PATH=\(programs):$PATH; cd /var/lib/apus; exec 2>&1; " + script], seconds: 240)
    }

    /// Checks that an extent on LUN 3 starts with the file `data`.
    private func expectData(in name: String) async throws {
        let machine = try MachinesTrait.get()
        let expected = try Data(contentsOf: URL(filePath: machine.stage.node(n1).stateFolder + "/data"))
        let extent = try #require(try await machine.client(n1).disks().first { $0.lun == 3 }?.extents.first { $0.name == name }).extent
        let file = try FileHandle(forReadingFrom: URL(filePath: machine.stage.lab.backingFile(lun: 3)))
        try file.seek(toOffset: extent.byteOffset)
        #expect(try file.read(upToCount: expected.count) == expected, "\(name)")
    }

    @Test("A LUN is grown, and another volume is drained to it and removed", .timeLimit(.minutes(8)))
    func replaceArray() async throws {
        let machine = try MachinesTrait.get()
        let (stage, client) = (machine.stage, try machine.client(n1))
        #expect(try await run("! apus disk drain csv1").contains("no other active volume"))
        try await stage.lab.makeVolume(lun: 3, label: "csv2")
        try await grow(stage)
        try await createContents()
        try await machine.bring(to: n2)
        let before = try await machine.journal()
        #expect(try await run("! apus disk remove csv1").contains("VM spare, VM web1, image data, deleted VM old"))

        // Interrupt the drain during the copy of the image.
        async let interrupted = run("! apus disk drain csv1")
        let isCopying = try await eventually(within: 120, every: 20) {
            try await client.disks().contains { $0.lun == 3 && $0.extents.contains { $0.name == ".image/data" } }
        }
        try stage.signal(n1, SIGKILL, "apusd")
        let message = try await interrupted
        try #require(isCopying, "\(message)")
        try await stage.settle()
        #expect(try await run("! apus vm move-disks web1 csv1").contains("being drained"))
        try await run("apus disk drain csv1 --to csv2; apus disk remove csv1; apus disk remove csv1")
        let old = try #require(try await client.disks().first { $0.lun == 2 })
        #expect(old.extents.isEmpty && old.volumeState == .unused)
        for name in [".image/data", "old/root", "spare/extra"] { try await expectData(in: name) }

        try await stage.lab.san.check(
            "tgtadm --lld iscsi --mode logicalunit --op delete --tid 1 --lun 2".components(separatedBy: " "))
        try await machine.awaitJournal(beyond: machine.journal().last + 50, within: 60)
        let after = try await machine.journal()
        #expect(after.good && after.boots == before.boots, "\(after)")
        try await run("apus vm create old.yaml; apus validate --tests cluster/volumes")
        #expect(try await run("apus disk list --extents").contains("old/root (deleted)"))
        try await run("apus vm restore old --as back; apus vm start back; apus vm stop back --force; apus vm stop spare --force")

        try await stage.node(n2).powerOff()
        try await expectEventually(within: 90) { await machine.seen(from: n1).map { $0.owner == n1 && $0.state == .running } == true }
        #expect(try await machine.journal().good)
    }

    private func grow(_ stage: ClusterStage) async throws {
        try #require(truncate(try stage.lab.backingFile(lun: 3), 9 << 30) == 0)
        // tgt reads the size of a backing file only when it opens it.
        try await stage.lab.restartSAN()
        try await stage.settle()
        #expect(try await run("until apus disk list; do sleep 1; done").contains("apus disk grow csv2"))
        try await run("until apus disk grow csv2; do sleep 1; done")
        let disk = try #require(try await stage.client(of: n2).disks().first { $0.lun == 3 })
        #expect(disk.byteCount == 9 << 30 && disk.grownByteCount == nil)
    }

    /// An image, a deleted VM, and a running VM with UEFI variables, a detached disk and the image in its drive.
    private func createContents() async throws {
        try await run(
            """
            head -c 32M /dev/urandom >data
            apus image add $PWD/data --name data --volume csv1
            echo '{name: old, memory: 64 MiB, disks: [{name: root, size: 32 MiB}]}' >old.yaml
            apus vm create old.yaml --image data --volume csv1
            apus vm delete old --yes
            echo '{name: spare, memory: 64 MiB, firmware: uefi, disks: [{name: extra, size: 32 MiB}, {name: root, size: 8 MiB, thin: true}]}' >spare.yaml
            apus vm create spare.yaml --image data --volume csv1
            apus vm set spare cdrom=data disk.extra=none
            apus vm start spare
            """)
    }
}

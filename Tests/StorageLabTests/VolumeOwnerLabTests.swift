import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Goal: of two clusters that reach the same storage, only the owner of a volume writes to it.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."))
struct VolumeOwnerLabTests {
    private static let disks = [LabDisk](repeating: LabDisk(product: "CSV", byteCount: 64 << 20), count: 3)
    private static let attach = "apus disk add nfs \(LabShare.name) --label csv1"

    /// Runs `body` with the cluster `lab` on n1, which has the VM `web` on csv1, and the cluster `two` on n2.
    private func withTwoClusters(on storage: LabStorage, _ body: (ShellLab) async throws -> Void) async throws {
        let folder = try TemporaryPath.directory("owner", in: "/tmp")
        try await TestLab.run(prefix: labPrefix.own, nodes: 2, disks: Self.disks, storage: storage) { lab in
            let shell = ShellLab(lab: lab, folder: folder.path)
            try await lab.formCluster(of: [lab.nodes[0]], witness: .none)
            try await lab.makeVolume()
            try await shell.createMachine("web", mebibytes: 2)
            try await shell.run("apus cluster create two --nodes n2 --witness none --skip-validation", on: 1)
            if storage == .nfs {
                try await shell.run(
                    "apus share add \(LabShare.name) \(LabNetwork.sanAddress):/volumes --use volumes; \(Self.attach)", on: 1)
            }
            try await body(shell)
        }
    }

    private func refuseOnSecond(_ line: String, with text: String, _ shell: ShellLab) async throws {
        let message = try await shell.run(line, on: 1, succeeds: false)
        #expect(message.contains(text), "\(line): \(message)")
    }

    private func volume(_ shell: ShellLab) async throws -> SharedDiskStatus {
        try #require(try await shell.client.disks().first { $0.owner != nil })
    }

    @Test(
        "A takeover waits for the owner to stop, which then writes no more", .timeLimit(.minutes(8)), arguments: [LabStorage.iscsi, .nfs])
    func takeover(storage: LabStorage) async throws {
        try await withTwoClusters(on: storage) { shell in
            let (first, disk) = (shell.lab.nodes[0], try await volume(shell).id)
            let create = "sed s/web/db/ web.yaml >db.yaml; apus vm create db.yaml --image \(shell.folder)/web.img"
            #expect(try await shell.run("apus disk list", on: 1).contains("volume csv1 (cluster lab)"))
            for line in [create, "\(create) --volume csv1"] { try await refuseOnSecond(line, with: "belongs to the cluster lab", shell) }
            try await refuseOnSecond("apus disk take-over csv1 --from office", with: "not office", shell)
            for line in ["take-over csv1 --from lab", "init \(disk) --label new --force"] {
                try await refuseOnSecond("apus disk \(line)", with: "is still writing to the volume csv1", shell)
            }
            if storage == .iscsi {
                try await refuseOnSecond("apus disk remove csv1", with: "belongs to the cluster lab", shell)
                try await refuseOnSecond("apus cluster quorum set --witness disk:\(disk) --force", with: "is still writing", shell)
            }
            try await shell.compare("web", with: "web")

            try await first.powerOff()
            try await shell.run("apus disk take-over csv1 --from lab; \(create)", on: 1)
            try await first.powerOn()
            try await requireEventually(within: 90, every: 500) {
                try await shell.run("apus events || true").contains("Volume csv1 was taken over by the cluster two")
            }
            try await shell.refuse("apus vm start web", with: "the cluster two")
            try await shell.refuse(
                "sed s/web/late/ web.yaml >late.yaml; apus vm create late.yaml --image $PWD/web.img", with: "cluster two")
            try await shell.refuse("apus disk take-over csv1 --from two", with: "is still writing")

            // The previous owner forgets the volume without changing it.
            try await shell.run("apus vm delete web --purge --yes; apus disk remove csv1")
            #expect(try await shell.run("apus disk show csv1 | grep -c '/root '; apus disk list", on: 1).hasPrefix("2\n"))
            try await shell.run("apus vm backup db $PWD/out; cmp web.img out/db-root.img; apus cluster destroy two --yes", on: 1)
            if storage == .iscsi {
                try await shell.run("apus disk init \(disk) --label new --force; apus vm create late.yaml --image $PWD/web.img")
            }
        }
    }

    @Test("A volume of Apus 0.5.0 gets its owner, and another cluster can take over a snapshot of it", .timeLimit(.minutes(8)))
    func upgradeAndSnapshot() async throws {
        try await withTwoClusters(on: .iscsi) { shell in
            let (original, copy) = (try shell.lab.backingFile(lun: 2), try shell.lab.backingFile(lun: 3))
            let owner = try await volume(shell).owner
            try await shell.lab.nodes[0].powerOff()
            try await checkProgram(["python3", "-c", Self.removeOwner, original], seconds: 30)
            try await refuseOnSecond("apus vm create web.yaml --image $PWD/web.img", with: "belongs to the cluster lab. ", shell)
            try await shell.lab.nodes[0].powerOn()
            try await requireEventually(within: 90, every: 500) {
                (try? await shell.client.disks())?.contains { $0.owner == owner } == true
            }
            try await shell.compare("web", with: "web")

            try await checkProgram(["dd", "if=\(original)", "of=\(copy)", "bs=1M", "conv=notrunc"], seconds: 30)
            let snapshot = try await shell.lab.diskID(lun: 3)
            try await shell.refuse("apus disk take-over \(snapshot) --from lab --label copy", with: "is a copy of the volume csv1")
            try await shell.run("apus disk take-over \(snapshot) --from lab --label copy", on: 1)
            try await shell.run("sed s/web/db/ web.yaml >db.yaml; apus vm create db.yaml --image $PWD/web.img --volume copy", on: 1)
            let disks = try await shell.client.disks().filter { $0.owner != nil }
            #expect(disks.map(\.owner?.name) == ["lab", "two"] && disks.map(\.extents.count) == [1, 2])
        }
    }

    /// Clears the UUID of the cluster in both header slots, which gives the header of Apus 0.5.0.
    private static let removeOwner = """
        import sys, zlib
        with open(sys.argv[1], "r+b") as disk:
            for offset in (1 << 20, (1 << 20) + 4096):
                disk.seek(offset)
                header = disk.read(246).ljust(508, b"\\0")
                disk.seek(offset)
                disk.write(header + zlib.crc32(header).to_bytes(4, "big"))
        """
}

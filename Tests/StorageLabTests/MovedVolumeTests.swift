import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Goal: a volume that was moved or renamed serves its VMs again, and a copy does not replace an original that still exists.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."))
struct MovedVolumeTests {
    @Test("A local volume is renamed while in use, and moves to another file", .timeLimit(.minutes(8)))
    func local() async throws {
        try await withVM(on: .local) { shell in
            let path = try #require(try await shell.client.disks().first?.backend?.location)
            func add(_ path: String) -> String { "apus disk add local \(path) --label csv1" }
            try await shell.run("apus vm start one; cp --sparse=always \(path) \(path).copy")
            try await shell.refuse(add(path + ".copy"), with: "still has the original")
            try await shell.run("mv \(path) \(path).moved")
            try await shell.refuse(add(path + ".copy"), with: "VMs still use")
            try await shell.refuse("apus disk add local \(path).moved --label other", with: "contains the volume csv1")
            try await shell.run("for _ in 1 2; do \(add(path + ".moved")); done; apus vm stop one --force")
            try await requireVM(shell, at: path + ".moved")

            try await shell.run("cp --sparse=always \(path).moved \(path).copy; rm \(path).moved; \(add(path + ".copy"))")
            try await requireVM(shell, at: path + ".copy")
        }
    }

    @Test("An RBD image and its pool are renamed, and the image moves to another pool", .timeLimit(.minutes(8)))
    func ceph() async throws {
        try await withVM(on: .ceph) { shell in
            let ceph = try shell.lab.ceph()
            func add(_ image: String) -> String {
                "apus disk add ceph \(image) --label csv1 " + ceph.connectionArguments.joined(separator: " ")
            }
            try await shell.run("apus vm start one")
            try await ceph.rbd(["rename", "apus/csv1", "apus/renamed"])
            try await shell.run(add("apus/renamed") + "; apus vm stop one --force")
            try await requireVM(shell, at: "apus/renamed")

            try await ceph.admin(["osd", "pool", "rename", "apus", "vms"])
            try await ceph.admin(["auth", "caps", "client.apus", "mon", "profile rbd", "osd", "profile rbd"])
            try await shell.run(add("vms/renamed"))
            try await requireVM(shell, at: "vms/renamed")

            try await ceph.admin(["osd", "pool", "create", "fast", "1"])
            try await ceph.rbd(["deep", "cp", "vms/renamed", "fast/moved"])
            try await shell.refuse(add("fast/moved"), with: "still has the original")
            try await whileOff(shell) { try await ceph.rbd(["trash", "mv", "vms/renamed"]) }
            try await shell.run(add("fast/moved"))
            try await requireVM(shell, at: "fast/moved")
        }
    }

    @Test("A LUN gets another number during a restart of the array, and then another target", .timeLimit(.minutes(8)))
    func san() async throws {
        try await withVM(on: .iscsi) { shell in
            let disk = try #require(try await shell.client.disks().first { $0.freeByteCount != nil })
            let file = shell.lab.nodes[0].configurationFolder + "/node.yaml"
            let settings = try String(contentsOfFile: file, encoding: .utf8)
            let target = String(try #require(settings.firstMatch(of: /iqn[^\s"]*\.san/)).0)
            /// Ends all sessions, and maps only the volume.
            func map(to target: String, lun: Int) async throws {
                let identity = "vendor_id=\(disk.vendor),product_id=\(disk.product),scsi_id=\(disk.serial),scsi_sn=\(disk.serial)"
                let steps = [
                    "target --op delete --force", "target --op new -T \(target)",
                    "logicalunit --op new --lun \(lun) -b \(try shell.lab.backingFile(lun: disk.lun))",
                    "logicalunit --op update --lun \(lun) --params \(identity)", "target --op bind -I ALL",
                ]
                let script = steps.map { "tgtadm --lld iscsi --tid 1 --mode " + $0 }.joined(separator: "\n")
                _ = try await shell.lab.san.check(["sh", "-ec", script])
            }
            try await map(to: target, lun: 9)
            try #require(try await eventually(within: 120, every: 500) { (try? await shell.client.disks())?.map(\.lun) == [9] })
            try await requireVM(shell, at: nil)

            try await whileOff(shell) {
                try await map(to: target + ".moved", lun: 5)
                try Data(settings.replacing(target, with: target + ".moved").utf8).write(to: URL(filePath: file))
            }
            try await requireVM(shell, at: nil)
        }
    }

    private func withVM(on storage: LabStorage, _ body: (ShellLab) async throws -> Void) async throws {
        try await ShellLab.with(in: "/var/lib/apus", csvGiB: 1, nodes: 1, storage: storage) { shell in
            try await shell.createMachine("one", mebibytes: 2)
            try await body(shell)
        }
    }

    private func whileOff(_ shell: ShellLab, _ body: () async throws -> Void) async throws {
        let node = shell.lab.nodes[0]
        try await node.powerOff()
        try await body()
        try await node.powerOn()
        try await node.waitForService(seconds: 90)
        try #require(try await eventually(within: 120, every: 500) { (try? await shell.client.clusterStatus())?.isOpen == true })
    }

    /// Requires that the volume is at this location, and that the VM starts and has its data.
    private func requireVM(_ shell: ShellLab, at location: String?, sourceLocation: SourceLocation = #_sourceLocation) async throws {
        try await shell.run("apus vm start one; apus vm stop one --force", sourceLocation: sourceLocation)
        let volume = try #require(try await shell.client.disks().first { $0.freeByteCount != nil }, sourceLocation: sourceLocation)
        #expect(volume.backend?.location == location, sourceLocation: sourceLocation)
        try await shell.compare("one", with: "one", sourceLocation: sourceLocation)
    }
}

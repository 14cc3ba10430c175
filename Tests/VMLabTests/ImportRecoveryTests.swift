import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Interrupts warm imports from a real libvirt. The source VM has no guest, so it ignores a shutdown request.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."), .tags(.failureDetection, .stepPerTest))
struct ImportRecoveryTests {
    @Test("an import survives a service crash and a failed cutover, and can be rolled back", .timeLimit(.minutes(10)))
    func resume() async throws {
        try await withReadyImport { shell, host in
            for command in ["start web", "clone web copy", "set web vcpus=2"] {
                try await shell.refuse("apus vm \(command)", with: "import")
            }
            try await crashService(shell) { try await host.run("guest-io web 0 'write -P 7 1M 4k'") }
            try #require(await eventually(within: 120) { try await status(shell).syncedAt != nil })

            try await shell.refuse("apus import cutover web --yes --timeout 1", with: "The cutover failed.")
            try await host.run("guest-io web 0 'write -P 9 5M 68k'")
            try await shell.run("apus import cutover web --yes --timeout 1 --force", on: 1)
            try await shell.refuse("apus import rollback web --yes", with: "is not stopped")
            try await host.run("! virsh start web --paused")
            try await shell.run(
                "apus vm stop web --force; apus vm backup web \(shell.folder)/out; cmp \(host.directory)/a.raw out/web-vda.img")

            try await shell.run("apus import rollback web --yes; apus import remove web", on: 1)
            try await host.run("virsh start web --paused")
            #expect(try await shell.client.machines().isEmpty)
            let id = try await host.run("virsh domuuid web")
            try await shell.refuse("apus vm import \(host.address)/web --warm --yes", with: "apus vm restore \(id)")
        }
    }

    @Test("a deletion, a cancellation and a node failure remove the VM and leave the source usable", .timeLimit(.minutes(10)))
    func cleanup() async throws {
        try await withReadyImport { shell, host in
            try await host.run("truncate -s 1M b.raw; define-vm twice b.raw b.raw")
            try await shell.refuse("apus vm import \(host.address)/twice --yes --detach", with: "use the same image")
            for command in ["vm delete web --yes", "import cutover web --yes --detach; sleep 3; apus import cancel web --yes"] {
                try await shell.run("apus \(command)", on: 1)
                try await shell.refuse("apus import wait web", with: "was canceled")
                try await host.run("virsh destroy web; virsh start web --paused")
                try await shell.run("apus vm import \(host.address)/web --warm --yes")
            }
            let survivor = NodeClient(socketPath: shell.lab.nodes[1].apiSocket)
            try await shell.lab.nodes[0].powerOff()
            try #require(await eventually(within: 180, every: 500) { try await survivor.machines().isEmpty })
            try await shell.lab.nodes[0].powerOn()
            try await shell.lab.nodes[0].waitForService(seconds: 90)
            try #require(await eventually(within: 180, every: 500) { try await status(shell).phase == .failed })
            try #require(await eventually(within: 60) { try await shell.client.machines().isEmpty })

            try await host.run("guest-io web 0 'write -P 7 1M 4k'; virsh destroy web")
            try await shell.run("apus vm import \(host.address)/web --yes --detach; apus import wait web")
            try await shell.run("apus vm backup web \(shell.folder)/out; cmp \(host.directory)/a.raw out/web-vda.img")
        }
    }

    @Test("thin disks grow after a full volume and a service crash, and support snapshots", .timeLimit(.minutes(15)))
    func thin() async throws {
        try await withReadyImport(size: "1G", options: "--thin") { shell, host in
            // The disk has 256 MiB. The filler leaves less than one step of its growth.
            let free = try #require(try await shell.client.disks().compactMap(\.freeByteCount).max()) >> 20
            try await shell.run("echo '{name: filler, memory: 64MiB, disks: [{name: a, size: \(free - 16)MiB}]}' | apus vm create -")
            try await host.run("guest-io web 0 'write -P 5 64M 250M'")
            let isFull = try await eventually(within: 300, every: 500) { try await status(shell).problem?.contains("cannot grow") == true }
            try #require(isFull)
            try await crashService(shell) { try await host.run("guest-io web 0 'write -z 2M 1028k'; guest-io web 0 'write -P 0 5124k 2M'") }
            try await shell.run("apus vm delete filler --yes --purge")
            try #require(await eventually(within: 300, every: 500) { try await status(shell).syncedAt != nil })
            try await shell.run("apus import cutover web --yes --timeout 1 --force --no-start")
            try await shell.run("qemu-img convert -O vhdx \(host.directory)/a.raw file.vhdx")
            try await shell.run("apus vm import $PWD/file.vhdx --memory 64MiB --firmware bios --thin --yes")
            for name in ["web", "file"] {
                let machine = try await shell.client.machine(VMName(name)).machine
                let disk = try #require(machine.definition.disks.first)
                #expect(disk.isThin == true && machine.room(of: disk.name) < disk.byteCount, "\(name)")
                try await shell.run("apus vm snapshot create \(name) first")
                let copy = try await LabImage.disk(disk.name, of: machine.name, in: shell.lab)
                #expect(try await copy.difference(from: LabImage(host.directory + "/a.raw")) == nil)
            }
        }
    }

    @Test("an old cutover request expires at a service restart, and can be repeated", .timeLimit(.minutes(10)))
    func expiry() async throws {
        try await withReadyImport { shell, host in
            // The cut link holds the first cutover before the lock. The second one locks the source and waits for its shutdown.
            for isLocked in [false, true] {
                if !isLocked { try await host.cutLink() }
                try await shell.run("apus import cutover web --yes --detach")
                if isLocked {
                    try await host.run("until virsh dumpxml --inactive web | grep -q this-vm-was-moved-to-apus; do sleep 0.5; done")
                }
                try await shell.run(#"sed -i -E 's/("cutoverRequestedAt":)[0-9.]+/\10/' /var/lib/apus/imports/*.json"#)
                try await crashService(shell) { if !isLocked { try await host.restoreLink() } }
                try #require(await eventually(within: 120, every: 500) { try await status(shell).phase == .ready })
                let problem = try await status(shell).problem ?? ""
                #expect(problem.contains("The request expired"))
                try await host.run("virsh domstate web | grep paused; ! virsh dumpxml --inactive web | grep this-vm-was-moved-to-apus")
            }
            try await shell.run("apus import cutover web --yes --timeout 1 --force")
        }
    }

    @Test("a cutover request expires during a long loss of quorum, and the source keeps running", .timeLimit(.minutes(20)))
    func quorumLoss() async throws {
        try await withReadyImport { shell, host in
            let peer = shell.lab.nodes[1]
            try await shell.run("apus cluster quorum set --dynamic off --yes && apus cluster quorum set --witness none --yes")
            try await host.cutLink()
            try await shell.run("apus import cutover web --yes --timeout 1 --force --detach")
            let processes = shell.lab.nodes[0].member.processes(named: "apusd")
            try await peer.powerOff()
            // The request is valid for ten minutes.
            try await Task.sleep(for: .seconds(605))
            try await host.restoreLink()
            try await peer.powerOn()
            try #require(await eventually(within: 180, every: 500) { try await status(shell).phase == .ready })
            let problem = try await status(shell).problem ?? ""
            #expect(problem.contains("The request expired"))
            #expect(shell.lab.nodes[0].member.processes(named: "apusd") == processes, "A restart would also expire the request.")
            try await host.run("virsh domstate web | grep paused; ! virsh dumpxml --inactive web | grep this-vm-was-moved-to-apus")
        }
    }

    private func status(_ shell: ShellLab) async throws -> ImportStatus { try await shell.client.call(Endpoints.importStatus, "web") }

    /// Kills the service of the first node, runs `action`, and waits for the new service.
    private func crashService(_ shell: ShellLab, then action: () async throws -> Void) async throws {
        let node = shell.lab.nodes[0]
        let processes = Set(node.member.processes(named: "apusd"))
        node.signal(SIGKILL, processesNamed: "apusd")
        try await action()
        try #require(await eventually(within: 30) { processes.isDisjoint(with: node.member.processes(named: "apusd")) })
        try await node.waitForService(seconds: 90)
    }

    /// Runs `body` when the first node has made the first copy of the VM `web`.
    private func withReadyImport(
        size: String = "16M", options: String = "", _ body: (ShellLab, LabSourceHost) async throws -> Void
    ) async throws {
        let directory = "/var/tmp/apus-import-\(UUID().uuidString.prefix(8))"
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(atPath: directory) }
        try await ShellLab.with(in: directory) { shell in
            try await LabSourceHost.with(in: shell.lab) { host in
                try await host.run("truncate -s 1M a.raw; head -c 15M /dev/urandom >>a.raw; truncate -s \(size) a.raw")
                try await host.run("define-vm web a.raw; virsh start web --paused")
                let fingerprint = try await host.fingerprint()
                try await shell.refuse("apus import host \(host.address)", with: fingerprint)
                try await shell.refuse("apus import host \(host.address) --host-key \(fingerprint)", with: "authorized_keys")
                try await host.connect(to: shell.lab)
                try await shell.refuse("apus vm import \(host.address)/web --yes", with: "--warm")
                try await shell.run("apus vm import \(host.address)/web --warm --yes \(options)")
                try await body(shell, host)
            }
        }
    }
}

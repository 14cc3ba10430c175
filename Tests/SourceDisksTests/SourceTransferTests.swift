import DiskImages
import Executors
import Foundation
import Lab
import SeededRandom
import SourceDisks
import SourceHosts
import Testing

/// Runs the agent over SSH against a real QEMU. The tests write through its disk devices, and `qemu-img` compares the copies.
@Suite(.serialized, .timeLimit(.minutes(5)), .enabled(if: geteuid() == 0, "The source host needs root."))
struct SourceTransferTests {
    @Test("a cutover sends the last writes without a comparison, and locks the source") func cutover() async throws {
        try await LabSourceHost.with(.proxmox) { host in
            let stage = try await Stage(host)
            try await stage.checkCutover(start: "qm start 100", stop: "qm stop 100 --skiplock 1") {
                try await host.run("cat /etc/pve/*/* | sort")
            }
        }
    }

    @Test("the same works with libvirt and a block device") func libvirt() async throws {
        try await LabSourceHost.with { host in
            let device = try await host.run("head -c 8M /dev/urandom >device; losetup --find --show device")
            // The kernel detaches the device when this handle is closed.
            let handle = try FileHandle(forReadingFrom: URL(filePath: device))
            try await host.run("losetup --detach \(device)")
            let stage = try await Stage(host, device: device)
            try await stage.checkCutover(start: "virsh start web --paused", stop: "virsh destroy --graceful web") {
                try await host.run("virsh dumpxml --inactive web; virsh list --all --autostart --name")
            }
            let domainID = try await host.run("virsh domid web")
            await expect(.failed) { _ = try await SourceVM(host: stage.vm.host, name: domainID).describeGuestDisks() }
            try handle.close()
        }
    }

    @Test("a gap in the tracking causes a comparison", arguments: ["restart", "crash", "lost state", "I/O thread"])
    func gaps(cause: String) async throws {
        try await LabSourceHost.with(.proxmox) { host in
            let stage = try await Stage(host)
            let stop = "qm stop 100 --skiplock 1; while [ -e /run/qemu-server/100.pid ]; do sleep 0.1; done"
            let crash = "kill -9 $(cat /run/qemu-server/100.pid)"
            try await host.run(cause == "I/O thread" ? "IOTHREAD=1 qm start 100" : "qm start 100")
            try await stage.sync(isBlank: true)
            try await stage.write(seed: 1)
            if cause == "restart" { try await host.run(stop + "; qm start 100") }
            if cause == "lost state" { try await host.run("rm -r state") }
            // Only an older QEMU has a gap with an I/O thread, and the plan warns about it.
            let hasWarning = try await !stage.vm.describeGuestDisks().warnings.isEmpty
            let hasGap = cause != "I/O thread" || hasWarning
            let hasCompared = try await stage.cutOver(stop: cause == "crash" ? crash : stop).comparedBytes > 0
            #expect(hasCompared == hasGap)
        }
    }

    @Test("errors have a kind, and a guest that ignores the shutdown is powered off only on request") func errors() async throws {
        try await LabSourceHost.with(.proxmox) { host in
            let stage = try await Stage(host)
            try await host.run("qm start 100; qm set 100 --lock backup")
            func cutOver(force: Bool) async throws {
                _ = try await stage.transfer.cutOver(to: stage.targets, shutdownTimeout: .seconds(1), force: force) { _ in }
            }
            await expect(.busy) { try await cutOver(force: true) }
            try await host.run("qm unlock 100")
            await expect(.shutdownTimeout) { try await cutOver(force: false) }
            try await stage.write(seed: 1)
            try await cutOver(force: true)
            try await stage.compare()
            try await host.run("truncate -s 1G a.raw")
            await expect(.failed) { try await stage.sync() }
            await expect(.notFound) { try await SourceVM(host: stage.vm.host, name: "mail").unlock() }
            try await host.run(": >authorized_keys")
            await expect(.authentication) { try await stage.sync() }
            try await host.run(": >known_hosts")
            await expect(.hostKey) { try await stage.sync() }
        }
    }

    @Test("a cutover repeats its shutdown request, also while `qm shutdown` waits", arguments: [false, true])
    func repeatedShutdown(commandWaits: Bool) async throws {
        try await LabSourceHost.with(.proxmox) { host in
            let stage = try await Stage(host)
            try await host.run("qm start 100" + (commandWaits ? "; touch /run/wait" : ""))
            let isRepeated = commandWaits ? "grep -q powerdown /run/qemu.log" : "sed -n 2p /run/shutdowns | grep -q keepActive"
            let outcome = try await stage.cutOver(stop: "until \(isRepeated); do sleep 0.5; done; qm stop 100 --skiplock 1")
            #expect(outcome.isFinal)
            if commandWaits { #expect(try await host.run("wc -l </run/shutdowns") == "1") }
        }
    }

    @Test("the description of a cloud-init VM has the data that Proxmox VE generates") func cloudInit() async throws {
        try await LabSourceHost.with(.proxmox) { host in
            let stage = try await Stage(host)
            try await host.run("echo instance-id: a >/run/cloudinit.meta; echo version: 1 >/run/cloudinit.network")
            let plain = try await stage.vm.describe()
            #expect(plain.files.entries[plain.cloudInitPath] == nil)
            try await host.run("qm set 100 --ide2 /dev/pve/vm-100-cloudinit,media=cdrom")
            let found = try await stage.vm.describeGuestDisks()
            #expect(found.files.entries[found.cloudInitPath]?.head == Data("instance-id: a\nversion: 1".utf8))
        }
    }

    @Test("a canceled cutover does not lock the source later") func canceledCutover() async throws {
        try await LabSourceHost.with(.proxmox) { host in
            let stage = try await Stage(host)
            let original = try await host.run("touch /run/hold; cat /etc/pve/*/* | sort")
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask { _ = try await stage.transfer.cutOver(to: stage.targets, shutdownTimeout: .zero, force: false) { _ in } }
                try await host.run("until [ -e /run/held ]; do sleep 0.1; done")
                group.cancelAll()
            }
            try await stage.transfer.abortCutover()
            let restored = try await host.run("rm /run/hold; flock state/apus-import/*/lock true; cat /etc/pve/*/* | sort")
            #expect(restored == original)
        }
    }

    @Test("a sparse disk of 1 TiB transfers only its data") func largeDisk() async throws {
        try await LabSourceHost.with(.proxmox) { host in
            let stage = try await Stage(host, imageSize: "1T")
            try await host.run("qm start 100")
            let first = try await stage.sync(isBlank: true)
            let last = try await stage.cutOver(stop: "guest-io web 1 'write -P 9 1023G 4k'; qm stop 100 --skiplock 1")
            let total: UInt64 = first.transferredBytes + last.transferredBytes + last.comparedBytes
            #expect(total < 16_000_000)
        }
    }

    private func expect(_ kind: SourceError.Kind, _ body: () async throws -> Void) async {
        let error = await #expect(throws: SourceError.self) { try await body() }
        #expect(error?.kind == kind, "\(String(describing: error))")
    }
}

/// The VM `web` and its copies. It has a raw disk that ends inside a block, and a qcow2 overlay.
private struct Stage: Sendable {
    let host: LabSourceHost
    let vm: SourceVM
    let transfer: SourceTransfer
    let paths: [String]
    private var disks: [String: FileDisk] = [:]

    var targets: [String: any ImageBytes] { disks }

    init(_ host: LabSourceHost, device: String? = nil, imageSize: String = "8M") async throws {
        let access = SourceHost.Access.service(identityFile: host.directory + "/identity", knownHostsFile: host.directory + "/known_hosts")
        self.host = host
        vm = SourceVM(host: try SourceHost(host.address, access: access), name: "web")
        transfer = SourceTransfer(vm: vm, id: UUID())
        paths = [host.directory + "/a.raw", host.directory + "/b.qcow2", device].compactMap { $0 }
        try await host.run(
            """
            head -c 8193K /dev/urandom >a.raw; head -c 4M /dev/urandom >base
            qemu-img create -q -f qcow2 -F raw -b base b.qcow2 \(imageSize)
            define-vm web \(paths.joined(separator: " "))
            """)
        let files = try await vm.describeGuestDisks().files
        for (index, path) in paths.enumerated() {
            let size: UInt64 = try #require(files.entries[path]).byteCount
            disks[path] = try FileDisk(at: "\(host.directory)/copy\(index)", byteCount: (size + 4_095) / 4_096 * 4_096)
        }
    }

    @discardableResult
    func sync(isBlank: Bool = false) async throws -> SourceTransfer.Outcome {
        try await transfer.sync(to: targets, isBlank: isBlank) { _ in }
    }

    /// Writes, zeroes and discards a random range of each disk.
    func write(seed: UInt64) async throws {
        var random = SeededGenerator(seed: seed)
        var script = ""
        for index in paths.indices {
            for command in ["write -z", "discard", "write -P \(seed)"] {
                script += "guest-io web \(index) '\(command) \(random.below(8_000))k \(random.below(150) + 1)k'\n"
            }
        }
        try await host.run(script)
    }

    func compare() async throws {
        for (index, path) in paths.enumerated() { try await host.run("qemu-img compare \(path) copy\(index)") }
    }

    /// Writes during the shutdown, stops QEMU with a shell command, and compares the copies.
    func cutOver(stop: String) async throws -> SourceTransfer.Outcome {
        let phases = Inbox<SourceTransfer.Progress.Phase>()
        @Sendable func run() async throws -> SourceTransfer.Outcome {
            defer { phases.finish() }
            return try await transfer.cutOver(to: targets, shutdownTimeout: .seconds(120), force: false) { phases.put($0.phase) }
        }
        async let result = run()
        if await phases.contains(.shuttingDown) {
            try await write(seed: 99)
            try await host.run(stop)
        }
        let outcome = try await result
        try await compare()
        return outcome
    }

    func checkCutover(start: String, stop: String, settings: () async throws -> String) async throws {
        let original = try await settings()
        try await host.run(start)
        let listed: [String] = try await vm.host.list().map { "\($0.name) \($0.state) \($0.vcpus ?? 0) \($0.memoryMiB ?? 0)" }
        #expect(listed == ["web running 1 256"])

        // The first pass fails in its last disk. The next one does not repeat the other disks.
        await disks[paths[1]]?.failWrites(from: 2 << 20)
        await #expect(throws: FileDisk.WriteError.self) { try await sync(isBlank: true) }
        await disks[paths[1]]?.failWrites(from: .max)
        try await write(seed: 1)
        let resumed = try await sync()
        #expect(resumed.transferredBytes < 7_000_000)
        try await write(seed: 2)
        let outcome = try await cutOver(stop: stop)
        #expect(outcome.comparedBytes == 0, "\(outcome)")
        #expect(outcome.isFinal && !resumed.isFinal)

        try await transfer.cleanUp()
        await #expect(throws: LabError.self) { try await host.run(start) }
        for _ in 1...2 { try await vm.unlock() }
        let restored = try await settings()
        #expect(restored == original)
        try await host.run("rmdir state/apus-import; " + start)
    }
}

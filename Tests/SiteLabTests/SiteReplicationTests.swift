import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Goal: after any event at the first site, the next cycle makes the replica equal to the VM, and sends only the differences.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."), .tags(.failureDetection, .stepPerTest))
struct SiteReplicationTests {
    @Test("Replication continues after an outage, a resize, restarts, a migration and a node failure", .timeLimit(.minutes(20)))
    func continuity() async throws {
        try await TwoSites.run(hq: 2) { sites in
            let (hq, dr) = (sites.hq, sites.dr)
            let guest = try await sites.guest(1, starts: false) { $0.disks.append(VMDisk(name: "idle", byteCount: 16 << 20)) }
            let noise = try #require(try FileHandle(forReadingFrom: URL(filePath: "/dev/urandom")).read(upToCount: 16 << 20))
            try await guest.withExtent("idle", at: hq) { file, _ in try file.write(contentsOf: noise) }
            try await guest.replicate(every: "1h")
            // No bitmap marks this write, so it reaches the replica only when the disks are compared.
            try await guest.withExtent("idle", at: hq) { file, _ in try file.write(contentsOf: Data("marker".utf8)) }

            func check(after event: String, compares: Bool = false) async throws {
                let written = try await guest.waitForWrites(at: hq)
                let before = try await sites.link.sentBytes(from: .hq)
                try await hq.apus("replica sync web1")
                #expect(try await sites.link.sentBytes(from: .hq) - before < 12 << 20, "after \(event)")
                let journal = try await SiteJournal.read(guest.name, at: dr)
                #expect(journal.good && journal.last >= written, "after \(event): \(journal)")
                #expect(try await (guest.content(of: "idle", at: dr) != noise) == compares, "after \(event)")
            }
            try await hq.apus("vm start web1")
            try await check(after: "a start")
            try await sites.link.cut()
            #expect(try await !hq.attempt("replica sync web1").isSuccess)
            try await sites.link.restore()
            try await check(after: "an outage")
            try await hq.apus("vm set web1 disk.root=32M disk.data=3G,thin")
            try await check(after: "a resize")
            #expect(try await dr.status(of: guest.name)?.machine.definition.disks.map(\.byteCount) == [32 << 20, 3 << 30, 16 << 20])
            try await hq.apus("vm restart web1")
            try await check(after: "a guest restart")
            try #require(hq.node("n1").signal(SIGKILL, processesNamed: "apusd") == 1)
            try await hq.node("n1").waitForService(seconds: 120)
            try await hq.stage.settle()
            try await check(after: "a restart of apusd")
            try await hq.apus("vm migrate web1 --to n2")
            try await check(after: "a migration")
            try await hq.stage.powerOff([hq.node("n2").name])
            try await check(after: "a node failure", compares: true)
            try await hq.apus("vm stop web1")
            try await hq.apus("replica sync web1")
            for disk in ["root", "idle"] { try await guest.expectEqualContent(of: disk) }
        }
    }

    @Test("An emulated disk is replicated consistently across a hot-add", .timeLimit(.minutes(20)), arguments: [DiskBus.sata, .pvscsi])
    func emulatedDisk(bus: DiskBus) async throws {
        try await TwoSites.run { sites in
            let (hq, dr) = (sites.hq, sites.dr)
            // The second disk uses virtio, because Linux names two SCSI disks in any order.
            let option = SiteJournal.kernelOption.replacing("/dev/vda,/dev/vdb", with: "/dev/sda,/dev/vda")
            let firmware = try await LabGuest.build(hq.lab.tools, drivers: .all).directBoot(options: [option])
            let guest = try await sites.guest(1) { definition in
                definition.firmware = firmware
                definition.disks[0].bus = bus
                definition.maxMemoryMiB = 512
            }
            try await guest.replicate(every: "1h")
            for size in [384, 512] {
                try await hq.apus("vm set web1 memory=\(size)MiB")
                let written = try await guest.waitForWrites(at: hq)
                try await hq.apus("replica sync web1")
                #expect(try await guest.verifyDisks(at: dr).last >= written)
            }
            let replica = try #require(await dr.status(of: guest.name)).machine.definition
            #expect(replica.disks[0].bus == bus)
            #expect(replica.memoryModulesMiB == [128, 128])
            try await hq.apus("vm stop web1")
            try await hq.apus("replica sync web1")
            try await guest.expectEqualContent(of: "root")
        }
    }

    @Test("The replica follows a stopped and a live in-place restore", .timeLimit(.minutes(20)))
    func inPlaceRestore() async throws {
        let repository = TemporaryPath("restore", in: "/tmp")
        try await TwoSites.run { sites in
            let (hq, dr) = (sites.hq, sites.dr)
            let guest = try await sites.guest(1) { $0.disks.append(VMDisk(name: "idle", byteCount: 16 << 20)) }
            try await guest.waitForWrites(at: hq)
            try await hq.apus("vm stop web1")
            let early = try await guest.verifyDisks(at: hq).last
            try await hq.apus("backup add nightly web1 --to \(repository) --no-verify")
            try await hq.apus("backup run nightly")
            let backup = try #require(await hq.client().call(Endpoints.keptBackups, guest.name).first).id
            let restore = "backup restore web1 --id \(backup) --in-place --yes"
            // The guest never writes to this disk, so only a comparison can remove the marker from the replica.
            let marker = Data("marker".utf8)
            try await guest.withExtent("idle", at: hq) { file, _ in try file.write(contentsOf: marker) }
            try await hq.apus("vm start web1")
            try await guest.waitForWrites(at: hq)
            try await guest.replicate(every: "1h")
            try #require(await guest.content(of: "idle", at: dr).starts(with: marker))

            try await hq.apus(restore)
            try #require(await eventually(within: 180, every: 500) { try await hq.client().machine(guest.name).machine.origin == nil })
            for _ in 0..<2 {
                let written = try await guest.waitForWrites(at: hq)
                try await hq.apus("replica sync web1")
                #expect(try await guest.verifyDisks(at: dr).last >= written)
            }
            #expect(try await !guest.content(of: "idle", at: dr).starts(with: marker))

            // This restore also makes a disk smaller than its replica.
            try await hq.apus("vm set web1 disk.idle=32M")
            try await hq.apus("replica sync web1")
            try await hq.apus(restore + " --stopped")
            try await hq.apus("replica sync web1")
            #expect(try await guest.verifyDisks(at: dr).last == early)
            for disk in ["root", "idle"] { try await guest.expectEqualContent(of: disk) }
            try await guest.verifyPoint(at: dr)
        }
    }

    @Test("A slow transfer blocks no operation, and an offline revert is replicated", .timeLimit(.minutes(15)))
    func operations() async throws {
        try await TwoSites.run { sites in
            let (hq, dr) = (sites.hq, sites.dr)
            let guest = try await sites.guest(1, type: .linux, churnKBPerSecond: 2_000) { definition in
                for index in definition.disks.indices { definition.disks[index].isThin = true }
            }
            try await hq.apus("replica add web1 --to dr --every 1h --bandwidth 1Mbit")
            try await requireEventually(within: 120, every: 500) {
                try await hq.json("replica list", as: [ReplicaStatus].self).first?.progress?.sentBytes ?? 0 > 0
            }
            try await hq.apus("vm snapshot create web1 early")
            try await hq.apus("vm backup web1 /var/lib/apus")
            try await hq.apus("vm set web1 disk.data=32M,thin")
            try await hq.apus("vm save web1")
            try await hq.apus("vm start web1")
            #expect(try await guest.points(at: dr).isEmpty)

            try await expectEventually(within: 60) {
                try await hq.client().tasks().contains { $0.title == "Replicating web1" && $0.cancelRefusal != nil }
            }
            try await hq.apus("replica add web1 --to dr --every 1h --bandwidth 1Gbit")
            for _ in 0..<5 {
                let written = try await guest.waitForWrites(at: hq)
                try await hq.apus("replica sync web1")
                #expect(try await guest.verifyDisks(at: dr).last >= written)
            }
            try await hq.apus("vm stop web1")
            try await hq.apus("replica sync web1")
            let late = try await guest.verifyDisks(at: hq).last
            #expect(try await guest.verifyDisks(at: dr).last == late)
            try await hq.apus("vm snapshot revert web1 early --yes")
            try await hq.apus("replica sync web1")
            let early = try await guest.verifyDisks(at: hq).last
            #expect(early < late)
            #expect(try await guest.verifyDisks(at: dr).last == early)
        }
    }

    @Test("A busy VM on a small system disk catches up, and interrupted cycles keep their progress", .timeLimit(.minutes(15)))
    func smallSystemDisk() async throws {
        try await TwoSites.run { sites in
            let (hq, node) = (sites.hq, try sites.hq.node("n1"))
            try #require(node.signal(SIGSTOP, processesNamed: "apusd") == 1)
            let mount = "cd /var/lib/apus && mount -t tmpfs -o size=32m small /var/lib/apus && cp -a . /var/lib/apus"
            try #require(await node.exec(["sh", "-c", mount]).isSuccess)
            try await hq.killReplicationSender()
            let guest = try await sites.guest(1, type: .linux, churnKBPerSecond: 6_000) { $0.disks[2].byteCount = 20 << 20 }
            try await guest.replicate(every: "1h")
            func progress() async throws -> ReplicationProgress {
                try #require(await hq.client().call(Endpoints.replicas).first?.progress)
            }

            // The paused guest shows what a resumed cycle sends again. The running one also rewrites the blocks that were sent.
            for isPaused in [true, false] {
                try await hq.apus("replica add web1 --bandwidth 8Mbit")
                let start = guest.churnedBlocks(on: node)
                try #require(await eventually(within: 120, every: 500) { guest.churnedBlocks(on: node) > start + 640 })
                let written = guest.lastRecord(at: hq)
                if isPaused { try await hq.apus("vm pause web1") }
                let before = try await progress()
                async let sync = hq.apus("replica sync web1")
                var now = before
                try await requireEventually(within: 120, every: 200) {
                    now = try await progress()
                    return now.sentBytes - before.sentBytes > 13 << 20
                }
                let total = Double(now.changedBytes - before.changedBytes) / (try #require(now.fraction))
                // A new limit interrupts the cycle.
                try await hq.apus("replica add web1 --bandwidth 16Mbit")
                if !isPaused { try await hq.waitForSpoolLease(true) }
                _ = try await sync
                let repeated = try await Double(progress().changedBytes - before.changedBytes) - total
                #expect(try await guest.verifyDisks(at: sites.dr).last >= written)
                guard isPaused else { continue }
                #expect(repeated < 12e6)
                try await guest.expectEqualContent(of: "load")
                try await hq.apus("vm resume web1")
            }
            try await hq.waitForSpoolLease(false)
            try await backUpWithOverflow(guest, on: node)
        }
    }

    /// Suspends restic until the spool of a backup overflows to the volume, and verifies that the backup still has the earlier instant.
    private func backUpWithOverflow(_ guest: SiteGuest, on node: LabNode) async throws {
        let (hq, repository) = (guest.sites.hq, "/tmp/apus-spool-\(UUID().uuidString.prefix(8))")
        defer { try? FileManager.default.removeItem(atPath: repository) }
        try await hq.apus("backup add nightly web1 --to \(repository) --no-verify")
        let before = guest.lastRecord(at: hq)
        async let backup = hq.apus("backup run nightly")
        let writer = try await waitForValue(within: 120, every: 10) {
            node.member.processes(named: "restic").first {
                (try? String(contentsOfFile: "/proc/\($0)/cmdline", encoding: .utf8))?.contains("machine=web1") == true
            }
        }
        let process = try #require(writer)
        try #require(kill(process, SIGSTOP) == 0)
        let after = try await guest.waitForWrites(at: hq)
        try await hq.waitForSpoolLease(true)
        try await guest.waitForWrites(at: hq)
        kill(process, SIGCONT)
        _ = try await backup
        try await hq.waitForSpoolLease(false)
        try await hq.apus("backup restore web1 --as copy --stopped")
        // Reading a journal needs the original state directory, which the small file system hides at `hq`.
        try await hq.apus("replica add copy --to dr --every 1h")
        try await hq.apus("replica sync copy")
        let journal = try await SiteJournal.read(VMName(unchecked: "copy"), at: guest.sites.dr)
        #expect(journal.good && journal.last >= before && journal.last <= after, "\(journal)")
    }

    @Test("Only a frozen guest gets an application-consistent point, and it is always thawed", .timeLimit(.minutes(15)))
    func applicationConsistent() async throws {
        try await TwoSites.run { sites in
            let (hq, dr, node) = (sites.hq, sites.dr, try sites.hq.node("n1"))
            let guest = try await sites.guest(1, type: .linux)
            try await hq.apus("replica add web1 --to dr --every 1h --app-consistent")
            for _ in 0..<2 { try await hq.apus("replica sync web1") }
            #expect(try await dr.apus("replica points web1").contains("application-consistent"))

            try await hq.apus("vm set web1 backupFreeze=no")
            #expect(try await !hq.attempt("replica sync web1 --app-consistent").isSuccess)
            #expect(try await guest.points(at: dr).last?.isApplicationConsistent == nil)
            #expect(try await hq.apus("replica list").contains("backupFreeze=no"))
            try await hq.apus("vm set web1 backupFreeze=yes")
            let requested = try await hq.json("replica sync web1 --app-consistent", as: ReplicaSyncResult.self)
            let newest = try #require(await guest.points(at: dr).last)
            #expect(newest.id == requested.point && newest.isApplicationConsistent == true)
            #expect(try await !hq.apus("replica list").contains("freeze"))
            try await guest.verifyDisks(at: dr)

            // Without the option, no later freeze can thaw the guest.
            try await hq.apus("replica add web1 --no-app-consistent")
            func count(_ word: String) -> Int { guest.console(on: node).components(separatedBy: word).count }
            let freezes = count("FROZEN")
            async let interrupted = hq.attempt("replica sync web1 --app-consistent")
            try #require(await eventually(within: 60, every: 1) { count("FROZEN") > freezes })
            try await hq.killReplicationSender()
            _ = try await interrupted
            try await guest.waitForWrites(at: hq)
        }
    }

    @Test(
        "UEFI variables and TPM state are replicated", .timeLimit(.minutes(15)),
        .enabled(if: FileManager.default.fileExists(atPath: "/dev/fuse"), "A TPM needs /dev/fuse."))
    func firmware() async throws {
        try await TwoSites.run { sites in
            let guest = try await sites.guest(1, type: .linux, starts: false, firmware: .uefi) { $0.tpm = true }
            let (name, tpmOffset) = (VirtualMachine.firmwareVariablesName, 528 << 10)
            try await guest.replicate(every: "1h")
            let initial = try await guest.content(of: name, at: sites.dr)
            try await sites.hq.apus("vm start web1")
            try await requireEventually(within: 300, every: 1_000) {
                let current = try await guest.content(of: name, at: sites.hq)
                return current[..<tpmOffset] != initial[..<tpmOffset] && current[tpmOffset...] != initial[tpmOffset...]
            }
            try await sites.hq.apus("vm pause web1")
            try await sites.hq.apus("replica sync web1")
            for disk in [name, "root"] { try await guest.expectEqualContent(of: disk) }
        }
    }
}

extension TestSite {
    /// Kills the node service of `n1`, and waits for its restart.
    fileprivate func killReplicationSender() async throws {
        try #require(node("n1").signal(SIGKILL, processesNamed: "apusd") == 1)
        try await node("n1").waitForService(seconds: 120)
        try await stage.settle()
    }

    fileprivate func waitForSpoolLease(_ exists: Bool) async throws {
        try await expectEventually(within: 120, every: 500, "The spool did not \(exists ? "lease" : "release") volume space.") {
            try await json("disk list", as: [SharedDiskStatus].self).contains { $0.leasedBy != nil } == exists
        }
    }
}

extension SiteGuest {
    fileprivate func console(on node: LabNode) -> String { GuestConsole(node.folder(of: name) + "/serial.log").text }

    /// The number of blocks that the guest has written to the disk `load`.
    fileprivate func churnedBlocks(on node: LabNode) -> Int {
        console(on: node).split(whereSeparator: \.isNewline).compactMap { $0.hasPrefix("CHURN ") ? Int($0.dropFirst(6)) : nil }.max() ?? 0
    }

    /// Opens the file of the SAN at the first extent of a disk.
    fileprivate func withExtent<Value>(
        _ disk: String, at site: TestSite, _ body: (FileHandle, ClusterModel.Extent) throws -> Value
    ) async throws -> Value {
        let extent = try #require(await site.status(of: name)?.machine.extents(of: disk).first)
        let file = try FileHandle(forUpdating: URL(filePath: site.lab.backingFile(lun: 2)))
        defer { try? file.close() }
        try file.seek(toOffset: extent.byteOffset)
        return try body(file, extent)
    }

    /// Reads at most the first 16 MiB of a thick disk. Between cycles, the disks of a replica contain its newest point.
    fileprivate func content(of disk: String, at site: TestSite) async throws -> Data {
        try await withExtent(disk, at: site) { try $0.read(upToCount: Int(min($1.byteCount, 16 << 20))) ?? Data() }
    }

    fileprivate func expectEqualContent(of disk: String) async throws {
        let isEqual = try await content(of: disk, at: sites.hq) == content(of: disk, at: sites.dr)
        #expect(isEqual, "The replica of \(disk) differs.")
    }
}

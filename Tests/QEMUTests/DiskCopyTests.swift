import ClusterModel
import Executors
import Foundation
import Logging
import QMP
import TestSupport
import Testing

@testable import QEMU
@testable import VMProcess

/// Goal: whatever becomes of the place that a running machine's disks are copied to, its guest's writes complete, and nothing is left in
/// QEMU that keeps the next copy from being made.
/// Method: a real QEMU with two disks. In place of a guest its own `qemu-io` writes through the devices. What the disks go to takes 16 MiB a second.
@Suite("Copies of a running machine's disks", .serialized, .timeLimit(.minutes(3)))
struct DiskCopyTests {
    enum Fault: CaseIterable {
        case targetEnds, targetHangs, isCancelled, serviceEnds
    }
    private static let byteCount = 32 << 20
    private static let before = [UInt8](repeating: 0x11, count: byteCount)
    private static var definition: VMDefinition {
        var definition = Sample.definition(disks: 2)
        for index in definition.disks.indices { definition.disks[index].byteCount = UInt64(byteCount) }
        return definition
    }

    /// The files of two disks, served by QEMU's own programs.
    private struct Disks {
        let files: [String]
        let servers: [SpawnedProgram]
        let attachments: [String: DiskAttachment]

        init(_ bed: TestBed, _ kind: String, isSlow: Bool = false, slowBytesPerSecond: Int = 16 << 20) async throws {
            var (files, servers, attachments): ([String], [SpawnedProgram], [String: DiskAttachment]) = ([], [], [:])
            for number in 0..<2 {
                let (file, socket) = ("\(bed.folder)/\(kind)\(number).img", "\(bed.folder)/\(kind)\(number).sock")
                try Data(isSlow ? [UInt8](repeating: 0, count: byteCount) : before).write(to: URL(filePath: file))
                var arguments = ["--blockdev", "driver=file,node-name=file,filename=\(file)"]
                if isSlow {
                    arguments += [
                        "--object", "throttle-group,id=slow,x-bps-write=\(slowBytesPerSecond)", "--blockdev",
                        "driver=throttle,node-name=slow,throttle-group=slow,file=file",
                    ]
                }
                arguments += ["--export", "type=nbd,id=e,node-name=\(isSlow ? "slow" : "file"),name=disk,writable=on"]
                servers.append(try await bed.startStorageDaemon(at: socket, arguments))
                files.append(file)
                attachments["data\(number)"] = .nbd(socket: socket, export: "disk")
            }
            (self.files, self.servers, self.attachments) = (files, servers, attachments)
        }

        func signal(_ signal: Int32) { for server in servers { kill(server.processID, signal) } }
        func end() { for server in servers { server.end() } }
    }

    /// Writes through both devices again and again, each time elsewhere.
    private static func write(_ process: MachineProcess, for duration: Duration) async throws {
        try await onOwnThread("guest") { () throws(any Error) in
            let monitor = try TestMonitor(process.folder.eventSocket)
            let (clock, end) = (ContinuousClock(), ContinuousClock.now + duration)
            var place = 0
            while clock.now < end {
                for disk in 0..<2 {
                    let write = "write -P 0x22 \(byteCount - 65_536 * (place % 400 + 1)) 4k"
                    _ = try monitor.human("qemu-io -d /machine/peripheral/disk\(disk)/virtio-backend \"\(write)\"")
                }
                place += 1
                usleep(5_000)
            }
            // QEMU prints there what becomes of each.
            let log = try String(contentsOfFile: process.folder.log, encoding: .utf8)
            #expect(log.contains("wrote 4096/4096") && !log.contains("failed"), "a write of the guest failed")
        }
    }

    /// The target needs more than 6 s for a whole disk, which exceeds the filter's timeout.
    @Test("Discarding or zeroing a whole disk does not fail a backup")
    func largeRequests() async throws {
        let bed = try await TestBed()
        let disks = try await Disks(bed, "disk")
        defer { disks.end() }
        let target = try await Disks(bed, "target", isSlow: true, slowBytesPerSecond: 5 << 20)
        defer { target.end() }
        var definition = Self.definition
        definition.freezesForBackup = false
        let machine = Sample.machine(definition)
        try await bed.withLocalMachine(machine, disks: disks.attachments) { local, process in
            try await local.run()
            let id = UUID()
            let unfrozen = try await local.endingExport(id) {
                let unfrozen = try await local.beginExport(id, bitmaps: [:], keepingOld: target.attachments, freezes: true)
                try await Self.discardAndZero(process, snapshotSocket: local.exportSocket)
                return unfrozen
            }
            #expect(unfrozen?.contains("backupFreeze=no") == true)
            let zeroed = try Data(contentsOf: URL(filePath: disks.files[1]))
            let isZeroed = zeroed == Data(count: Self.byteCount)
            #expect(isZeroed, "the write-zeroes request did not reach the disk")
            let nodes = try await local.monitor.execute(.queryNamedBlockNodes).compactMap(\.nodeName)
            #expect(nodes.allSatisfy { !$0.hasPrefix("copy-") }, "\(nodes)")
            try await local.end()
        }
    }

    @Test("Backup plans and replication keep their own bitmaps, and a canceled export leaves nothing in QEMU")
    func bitmaps() async throws {
        let bed = try await TestBed()
        let (disks, target) = (try await Disks(bed, "disk"), try await Disks(bed, "target"))
        defer { for servers in [disks, target] { servers.end() } }
        try await bed.withLocalMachine(Sample.machine(Self.definition), disks: disks.attachments) { local, _ in
            try await local.run()
            // These names are in the QEMU processes and backups of version 0.3.0.
            let (old, new) = (UUID(), UUID())
            let (parent, others) = ("backup.daily.\(old)", ["backup.weekly.\(old)", "replica.\(old).data0", "foreign"])
            for name in [parent] + others { try await local.monitor.execute(.bitmapAdd(name, to: "disk0", granularity: UInt32(4) << 20)) }
            let daily = ChangeTracker(local, for: .backup(BackupPlanName(unchecked: "daily")))
            #expect(try await ChangeTracker(local).keep(only: [old]).map(\.name) == [others[1]])
            #expect(try await daily.keep(only: [old]).map(\.name) == [parent])
            #expect(try await daily.recordingBitmaps(named: others[0]).map(\.disk) == ["data0"])
            #expect(try await daily.begin(new) == ["data0": "backup.daily.\(new)", "data1": "backup.daily.\(new)"])

            let export = Task { [targets = target.attachments] in
                try await local.endingExport(new) {
                    try await local.beginExport(new, bitmaps: ["data0": parent], keepingOld: targets)
                    withUnsafeCurrentTask { $0?.cancel() }
                    try Task.checkCancellation()
                }
            }
            await #expect(throws: CancellationError.self) { try await export.value }
            let nodes = try await local.monitor.execute(.queryNamedBlockNodes).compactMap(\.nodeName)
            #expect(nodes.allSatisfy { !$0.hasPrefix("copy-") } && access(local.exportSocket, F_OK) != 0, "\(nodes)")
            #expect(try await daily.recordingBitmaps(named: parent).isEmpty)
            try await daily.keep(only: [])
            let remaining = try await local.monitor.execute(.queryNamedBlockNodes).flatMap { $0.bitmaps ?? [] }.compactMap(\.name)
            #expect(remaining.sorted() == others.sorted())
            try await local.end()
        }
    }

    /// Each monitor command would time out if an earlier one had blocked the main loop.
    @Test("During a storage stall, bitmaps are copied, exports wait, and QEMU responds")
    func storageStall() async throws {
        let bed = try await TestBed()
        let (disks, target) = (try await Disks(bed, "disk"), try await Disks(bed, "target"))
        defer { for servers in [disks, target] { servers.end() } }
        var machine = Sample.machine(Self.definition)
        machine.extents["data0"] = Extent(disk: DiskID("LUN2"), byteOffset: 0, byteCount: UInt64(Self.byteCount))
        let (folder, marker) = (bed.machineFolder("web1"), bed.folder + "/stalled")
        let settings = Sample.settings(for: machine.definition, folder: folder.path) { disks.attachments[$0.name]! }
        let probe = StorageProbe(timeout: .seconds(1)) { _ in if access(marker, F_OK) == 0 { try await Task.sleep(for: .seconds(60)) } }
        func request(_ command: String) async throws {
            try await onOwnThread("guest") { () throws(any Error) in
                _ = try TestMonitor(folder.eventSocket).human("qemu-io -d /machine/peripheral/disk0/virtio-backend \"\(command)\"")
            }
        }
        try await bed.withProcess(QEMUCommandLine(machine, on: settings)) { process in
            // The guest does not run, because its firmware resets the devices, which drains them.
            let local = try await LocalMachine.attach(
                to: process, machine: machine, state: .starting, storageProbe: probe, logger: Logger(label: "test"))
            let (tracker, id) = (ChangeTracker(local), UUID())
            try await tracker.begin(UUID())
            try await request("write 0 4k")
            try await local.endingExport(id) {
                try await local.beginPass(id, bitmaps: [:], keepingOld: target.attachments)
                try Data().write(to: URL(filePath: marker))
                disks.signal(SIGSTOP)
                try await request("aio_write 0 4k")
            }
            let source = try #require(try await tracker.bitmaps().first { $0.disk == "data0" })
            let copy = try await tracker.copy(source)
            #expect(try await tracker.recordingBitmaps(named: copy).map(\.dirtyBytes) == [65_536])
            await #expect(throws: StorageProbe.Failure.self) { try await local.retryCleanup() }
            await #expect(throws: StorageProbe.Failure.self) { try await tracker.keep(only: []) }
            await #expect(throws: StorageProbe.Failure.self) { try await local.beginPass(UUID(), bitmaps: [:]) }
            await #expect(throws: StorageProbe.Failure.self) { try await local.beginExport(UUID(), bitmaps: [:]) }
            disks.signal(SIGCONT)
            unlink(marker)
            try await local.retryCleanup()
            let nodes = try await local.monitor.execute(.queryNamedBlockNodes).compactMap(\.nodeName)
            #expect(nodes.allSatisfy { !$0.hasPrefix("pass-") }, "\(nodes)")
            try await local.end()
        }
    }

    /// The job needs two seconds to reach the end of the disk.
    @Test("The copy of a thin disk keeps the blocks that the guest zeroes meanwhile")
    func zeroedDuringCopy() async throws {
        let bed = try await TestBed()
        let (disks, target) = (try await Disks(bed, "disk"), try await Disks(bed, "target", isSlow: true, slowBytesPerSecond: 8 << 20))
        defer { for servers in [disks, target] { servers.end() } }
        let (image, size) = (bed.folder + "/thin.qcow2", 16 << 20)
        let script =
            "qemu-img create -f qcow2 \(image) 32M && qemu-io -c 'write -P 0x11 0 \(size)' \(image) "
            + "&& dd if=\(image) of=\(disks.files[0]) bs=1M conv=notrunc"
        try SpawnedProgram("/bin/sh", ["-c", script], output: bed.folder + "/image.log").wait()
        var definition = Sample.definition(disks: 1)
        (definition.disks[0].byteCount, definition.disks[0].isThin) = (UInt64(Self.byteCount), true)
        let machine = Sample.machine(definition)
        try await bed.withLocalMachine(machine, disks: disks.attachments) { local, process in
            try await local.copyDisks(to: target.attachments) {
                await #expect(throws: Never.self) {
                    try await onOwnThread("guest") { () throws(any Error) in
                        _ = try TestMonitor(process.folder.eventSocket).human(
                            #"qemu-io -d /machine/peripheral/disk0/virtio-backend "write -z 15M 1M""#)
                    }
                }
            } progress: { _ in
            }
            try await local.end()
            #expect(try String(contentsOfFile: process.folder.log, encoding: .utf8).contains("wrote 1048576/1048576"))
            let isIntact = try Data(contentsOf: URL(filePath: target.files[0])).prefix(size) == Data(repeating: 0x11, count: size)
            #expect(isIntact)
        }
    }

    enum StackEnd: CaseIterable { case passFirst, backupFirst, serviceRestart }

    @Test("A backup and a replication pass keep their own instants, and leave nothing in QEMU", arguments: StackEnd.allCases)
    func stacked(_ end: StackEnd) async throws {
        let bed = try await TestBed()
        let disks = try await Disks(bed, "disk")
        defer { disks.end() }
        let lower = try await Disks(bed, "lower", isSlow: true)
        defer { lower.end() }
        let upper = try await Disks(bed, "upper", isSlow: true)
        defer { upper.end() }
        let machine = Sample.machine(Self.definition)
        try await bed.withLocalMachine(machine, disks: disks.attachments) { local, process in
            var local = local
            try await local.run()
            let (backup, pass, socket) = (UUID(), UUID(), local.exportSocket)
            func write(_ pattern: Int, expecting exports: [String: Int]) async throws {
                try await onOwnThread("guest") { () throws(any Error) in
                    let monitor = try TestMonitor(process.folder.eventSocket)
                    _ = try monitor.human("qemu-io -d /machine/peripheral/disk0/virtio-backend \"write -P \(pattern) 0 4k\"")
                    for (name, expected) in exports {
                        let export = "nbd+unix:///\(name)?socket=\(socket)"
                        let output = try runHere("/usr/bin/qemu-io", "-r", "-f", "raw", "-c", "read -P \(expected) 0 4k", export)
                        #expect(output.contains("read 4096/4096") && !output.contains("failed"), "\(name): \(output)")
                    }
                }
            }
            try await local.beginExport(backup, bitmaps: [:], keepingOld: lower.attachments)
            try await write(1, expecting: ["data0": 0x11])
            try await ChangeTracker(local).keep(only: [])
            try await local.beginPass(pass, bitmaps: ChangeTracker(local).begin(pass), keepingOld: upper.attachments)
            try await write(2, expecting: ["data0": 0x11, "replica/data0": 1])
            switch end {
            case .passFirst:
                try await local.endingExport(pass) {}
                try await write(3, expecting: ["data0": 0x11])
                try await local.endingExport(backup) {}
            case .backupFirst:
                try await local.endingExport(backup) {}
                #expect(await local.passID == nil)
            case .serviceRestart:
                await local.detach()
                local = try await LocalMachine.attach(to: process, machine: machine, state: .unknown, logger: Logger(label: "test"))
                try await local.clearAwayCopies()
            }
            let nodes = try await local.monitor.execute(.queryNamedBlockNodes).compactMap(\.nodeName)
            #expect(nodes.allSatisfy { !$0.hasPrefix("copy-") && !$0.hasPrefix("pass-") }, "\(nodes)")
            try await local.beginPass(UUID(), bitmaps: [:])
            try await write(4, expecting: ["replica/data0": 4])
            try await local.end()
        }
    }

    /// Discards the first disk and zeroes the second, then verifies that the snapshot still has the old data of both.
    private static func discardAndZero(_ process: MachineProcess, snapshotSocket: String) async throws {
        try await onOwnThread("guest") { () throws(any Error) in
            let monitor = try TestMonitor(process.folder.eventSocket)
            for (disk, request) in ["discard", "write -z"].enumerated() {
                _ = try monitor.human("qemu-io -d /machine/peripheral/disk\(disk)/virtio-backend \"\(request) 0 \(byteCount)\"")
                let snapshot = "nbd+unix:///data\(disk)?socket=\(snapshotSocket)"
                let output = try runHere("/usr/bin/qemu-io", "-r", "-f", "raw", "-c", "read -P 0x11 0 \(byteCount)", snapshot)
                #expect(output.contains("read \(byteCount)/\(byteCount)") && !output.contains("failed"), "\(request): \(output)")
            }
        }
    }

    @Test("The guest goes on, and the next copy is whole", arguments: Fault.allCases)
    func fault(_ fault: Fault) async throws {
        let bed = try await TestBed()
        let disks = try await Disks(bed, "disk")
        defer { disks.end() }
        let machine = Sample.machine(Self.definition)
        try await bed.withLocalMachine(machine, disks: disks.attachments) { local, process in
            var local = local
            try await local.run()
            var target = try await Disks(bed, "target", isSlow: true)
            let copying = Task { [local, target] in try await local.copyDisks(to: target.attachments) { _ in } }
            // QEMU connects to a target on its main loop, so a target that hangs during the setup would block the monitor.
            try await local.awaitFirstJob()
            try await Self.write(process, for: .milliseconds(500))
            switch fault {
            case .targetEnds: target.end()
            case .targetHangs: target.signal(SIGSTOP)
            case .isCancelled: copying.cancel()
            case .serviceEnds:
                await local.detach()
                target.end()
            }
            // A stopped target never resumes, so these writes complete only if QEMU abandons the copy.
            try await Self.write(process, for: .seconds(fault == .targetHangs ? 6 : 2))
            if fault == .targetHangs { target.end() }
            await #expect(throws: (any Error).self) { try await copying.value }
            if fault == .isCancelled { target.end() }
            if fault == .serviceEnds {
                local = try await LocalMachine.attach(to: process, machine: machine, state: .unknown, logger: Logger(label: "test"))
            }

            target = try await Disks(bed, "next", isSlow: true)
            let expected = try disks.files.map { try Data(contentsOf: URL(filePath: $0)) }
            let next = Task { [local, target] in try await local.copyDisks(to: target.attachments) { _ in } }
            // From here on the disks are other than what is copied.
            try await local.awaitFirstJob()
            try await Self.write(process, for: .seconds(1))
            // A write that reached the filter's timeout would fail this copy.
            try await next.value
            let nodes = try await local.monitor.execute(.queryNamedBlockNodes).compactMap(\.nodeName)
            #expect(nodes.allSatisfy { !$0.hasPrefix("copy-") }, "\(nodes)")
            #expect(try await local.monitor.execute(.queryJobs).isEmpty)
            target.end()
            for (file, expected) in zip(target.files, expected) {
                #expect(try Data(contentsOf: URL(filePath: file)) == expected, "the copy has what was written later")
            }
            try await local.end()
        }
    }
}

extension LocalMachine {
    /// Waits until QEMU has started a block job.
    fileprivate func awaitFirstJob() async throws {
        try await requireEventually(within: 30, every: 5, "The copy did not start.") { try await !monitor.execute(.queryJobs).isEmpty }
    }
}

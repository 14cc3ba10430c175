import Foundation
import SCSI
import TestSupport
import Testing

@testable import KernelDisks

/// What the kernel shows of its devices, as a folder of files and links (sysfs(5)).
private struct FakeSystem {
    private let directory = TemporaryPath("sysfs")
    var path: String { directory.path }

    init() throws { try FileManager.default.createDirectory(atPath: path + "/block", withIntermediateDirectories: true) }

    /// - Parameter place: What the device hangs on: `platform/host2/session1/target2:0:0/2:0:0:3`.
    func addDisk(_ name: String, at place: String, wwid: String) throws {
        let folder = path + "/devices/" + place + "/block/" + name
        try FileManager.default.createDirectory(atPath: folder + "/device", withIntermediateDirectories: true)
        try Data((wwid + "\n").utf8).write(to: URL(filePath: folder + "/device/wwid"))
        try FileManager.default.createSymbolicLink(
            atPath: path + "/block/" + name, withDestinationPath: "../devices/\(place)/block/\(name)")
    }
    /// - Parameter controllers: Their transports. One alone has the namespace itself, several have it below their subsystem.
    func addSpace(_ name: String, number: Int, wwid: String, controllers: [String]) throws {
        let folder = path + "/block/" + name
        for (index, transport) in controllers.enumerated() {
            let place = folder + "/device" + (controllers.count == 1 ? "" : "/nvme\(index)")
            try FileManager.default.createDirectory(atPath: place, withIntermediateDirectories: true)
            try Data((transport + "\n").utf8).write(to: URL(filePath: place + "/transport"))
        }
        try Data("\(number)\n".utf8).write(to: URL(filePath: folder + "/nsid"))
        try Data((wwid + "\n").utf8).write(to: URL(filePath: folder + "/wwid"))
    }
    func addMap(_ name: String, id: String, called map: String, over disks: [String]) throws {
        let folder = path + "/block/" + name
        for part in ["/dm", "/slaves"] {
            try FileManager.default.createDirectory(atPath: folder + part, withIntermediateDirectories: true)
        }
        try Data((id + "\n").utf8).write(to: URL(filePath: folder + "/dm/uuid"))
        try Data((map + "\n").utf8).write(to: URL(filePath: folder + "/dm/name"))
        for disk in disks { try addPath(disk, to: name) }
    }
    func addPath(_ disk: String, to map: String) throws {
        try Data().write(to: URL(filePath: path + "/block/\(map)/slaves/\(disk)"))
        try FileManager.default.createDirectory(atPath: path + "/block/\(disk)/holders/\(map)", withIntermediateDirectories: true)
    }
    /// As when the session of a path ends.
    func removePath(_ disk: String, from map: String) throws {
        try FileManager.default.removeItem(atPath: path + "/block/\(map)/slaves/\(disk)")
        try FileManager.default.removeItem(atPath: path + "/block/" + disk)
    }
    /// How many reads and writes of a device have no answer.
    func setRequests(_ text: String, of device: String) throws {
        try Data((text + "\n").utf8).write(to: URL(filePath: path + "/block/\(device)/inflight"))
    }
}

@Suite("Shared disks of the host's kernel")
struct KernelDiskTests {
    private func system() throws -> FakeSystem {
        let system = try FakeSystem()
        try system.addDisk("sda", at: "pci0000:00/ata1/host0/target0:0:0/0:0:0:0", wwid: "t10.ATA own")
        try system.addDisk("sdb", at: "platform/host2/session1/target2:0:0/2:0:0:3", wwid: "naa.6001")
        try system.addDisk("sdc", at: "platform/host3/session2/target3:0:0/3:0:0:3", wwid: "naa.6001")
        try system.addDisk("sdd", at: "pci0000:00/host4/rport-4:0-1/target4:0:0/4:0:0:3", wwid: "naa.6002")
        try system.addMap("dm-0", id: "LVM-abc", called: "vg-root", over: ["sda"])
        try system.addMap("dm-1", id: "mpath-36001", called: "36001", over: ["sdb", "sdc"])
        return system
    }

    @Test("The iSCSI sessions of a disk are read from sysfs, with the ISID that open-iscsi gives them")
    func iscsiSessions() throws {
        let system = try system()
        for (number, address, user) in [(1, "192.0.2.1", "apus"), (2, "2001:db8::1", "(null)")] {
            let attributes = [
                "iscsi_session/session\(number)": [
                    "targetname": "iqn.t", "initiatorname": "iqn.i", "username": user, "password": "secret",
                ],
                "iscsi_connection/connection\(number):0": ["persistent_address": address, "persistent_port": "3260"],
            ]
            for (directory, files) in attributes {
                let url = URL(filePath: system.path + "/class/" + directory)
                try FileManager.default.createDirectory(at: url, withIntermediateDirectories: true)
                for (name, value) in files { try Data((value + "\n").utf8).write(to: url.appending(path: name)) }
            }
        }
        let disks = KernelDisk.all(in: system.path)
        let sessions = KernelISCSISession.all(to: disks + disks, in: system.path)
        #expect(sessions.map(\.portal) == ["192.0.2.1:3260", "[2001:db8::1]:3260"])
        #expect(sessions.map(\.sessionID) == [0x0002_3d00_0001, 0x0002_3d00_0002])
        #expect(sessions.map { $0.credentials()?.user } == ["apus", nil])
        #expect(KernelISCSISession.all(to: disks.filter { $0.map == nil }, in: system.path).isEmpty)
    }

    @Test("The state of each SCSI path and NVMe controller, and the read-only flag, are read from sysfs")
    func pathStates() throws {
        let system = try FakeSystem()
        try system.addDisk("sdb", at: "platform/host2/session1/target2:0:0/2:0:0:1", wwid: "naa.1")
        try system.addDisk("sdc", at: "platform/host3/session2/target3:0:0/3:0:0:1", wwid: "naa.1")
        try system.addMap("dm-0", id: "mpath-1", called: "mpatha", over: ["sdb", "sdc"])
        try system.addSpace("nvme0n1", number: 2, wwid: "uuid.2", controllers: ["tcp", "tcp"])
        let states = [
            "sdb/device": "running", "sdc/device": "transport-offline", "nvme0n1/device/nvme0": "connecting",
            "nvme0n1/device/nvme1": "live",
        ]
        for (device, state) in states { try Data((state + "\n").utf8).write(to: URL(filePath: "\(system.path)/block/\(device)/state")) }
        let found = KernelDisk.all(in: system.path).map { $0.pathStates(in: system.path) }
        #expect(found == [["sdb": true, "sdc": false], ["nvme0": false, "nvme1": true]])

        try Data("1\n".utf8).write(to: URL(filePath: "\(system.path)/block/sdc/ro"))
        #expect(KernelDisk.all(in: system.path).map { $0.isReadOnly(in: system.path) } == [true, false])
    }

    @Test("Paths are one disk above multipath; the host's own disks are none")
    func discovery() throws {
        let system = try system()
        let disks = KernelDisk.all(in: system.path)
        #expect(disks.map(\.device).sorted() == ["/dev/dm-1", "/dev/sdd"])
        let joined = try #require(disks.first { $0.map != nil })
        #expect(joined.paths == ["/dev/sdb", "/dev/sdc"] && joined.lun == 3 && joined.map == "36001")
        #expect(KernelDisk.all(in: system.path + "/nothing").isEmpty)
    }

    @Test("NVMe disks are found where a fabric is in between, and one disk whatever their paths")
    func nvme() throws {
        let system = try FakeSystem()
        try system.addSpace("nvme0n1", number: 1, wwid: "eui.0025388b710116a4", controllers: ["pcie"])
        try system.addSpace("nvme1n2", number: 2, wwid: "uuid.00000002-0000-4000-8000-000000000002", controllers: ["tcp", "tcp"])
        try system.addSpace("nvme1c1n2", number: 2, wwid: "uuid.00000002-0000-4000-8000-000000000002", controllers: ["tcp"])
        try system.addSpace("nvme3n1", number: 7, wwid: "eui.00000000000000010025380000000001", controllers: ["fc"])
        let disks = KernelDisk.all(in: system.path)
        #expect(disks.map(\.device) == ["/dev/nvme1n2", "/dev/nvme3n1"] && disks.map(\.lun) == [2, 7])
        #expect(disks.allSatisfy { $0.speaksNVMe && $0.paths == [$0.device] })
    }

    @Test("Two disks with one number at different arrays are told apart, and keep their numbers when one goes")
    func numbers() async throws {
        let system = try system()
        let transport = KernelTransport(system: system.path)
        let reply = try await transport.execute(.reportLUNs(), on: .zero, within: .seconds(30))
        #expect(try ReportedLUNs(parsing: reply.data).luns.map(\.number) == [3, 4])
        let second = try #require(LogicalUnitNumber(4))
        let before = try #require(transport.disk(second))
        let first = before.device == "/dev/sdd" ? "dm-1" : "sdd"
        try FileManager.default.removeItem(atPath: system.path + "/block/" + first)
        _ = try await transport.execute(.reportLUNs(), on: .zero, within: .seconds(30))
        #expect(transport.disk(second)?.name == before.name)
        // A disk that is not there says so, as an array would.
        let gone = try await transport.execute(.testUnitReady, on: try #require(LogicalUnitNumber(9)), within: .seconds(30))
        #expect(gone.sense?.isUnitGone == true)
    }

    @Test("A disk that was found while its host started has the devices that came later")
    func latePaths() async throws {
        let system = try FakeSystem()
        let transport = KernelTransport(system: system.path)
        let lun = try #require(LogicalUnitNumber(3))
        try system.addDisk("sdb", at: "platform/host2/session1/target2:0:0/2:0:0:3", wwid: "naa.6001")
        _ = try await transport.execute(.reportLUNs(), on: .zero, within: .seconds(30))
        #expect(transport.disk(lun)?.device == "/dev/sdb")
        try system.addMap("dm-1", id: "mpath-36001", called: "36001", over: ["sdb"])
        #expect(transport.disk(lun)?.device == "/dev/dm-1")
        try system.addDisk("sdc", at: "platform/host3/session2/target3:0:0/3:0:0:3", wwid: "naa.6001")
        #expect(KernelDisk.all(in: system.path).map(\.device) == ["/dev/dm-1"])
        try system.addPath("sdc", to: "dm-1")
        #expect(transport.disk(lun)?.paths == ["/dev/sdb", "/dev/sdc"])
        #expect(transport.unregisteredPaths(of: lun).contains("/dev/sdc"))
    }

    @Test("A device whose name went to another disk gets no commands for the first, which stays known without any path")
    func reusedNames() async throws {
        let system = try system()
        let transport = KernelTransport(system: system.path)
        let (joined, single) = (try #require(LogicalUnitNumber(3)), try #require(LogicalUnitNumber(4)))
        _ = try await transport.execute(.reportLUNs(), on: .zero, within: .seconds(30))
        try system.removePath("sdb", from: "dm-1")
        try system.addDisk("sdb", at: "platform/host5/session3/target5:0:0/5:0:0:8", wwid: "naa.6008")
        #expect(transport.disk(joined)?.paths == ["/dev/sdc"])
        try system.removePath("sdc", from: "dm-1")
        try FileManager.default.removeItem(atPath: system.path + "/block/sdd")
        try system.addDisk("sdd", at: "platform/host5/session3/target5:0:0/5:0:0:9", wwid: "naa.6009")
        #expect(transport.disk(single) == nil)
        #expect(transport.disk(joined)?.device == "/dev/dm-1" && transport.disk(joined)?.paths == [])
        await #expect(throws: SCSITransportError.self) { try await transport.execute(.testUnitReady, on: joined, within: .seconds(1)) }
    }

    @Test("A device of a machine's extents has a name that device-mapper takes, whatever the disk is called")
    func names() {
        let device = MappedDevice(
            name: "apus-1-image:debian 12/x", place: .init(disk: "/dev/dm-1", parts: [.init(offset: 1 << 20, byteCount: 1 << 20)]), user: 0)
        #expect(device.path == "/dev/mapper/apus-1-image.debian.12.x")
    }

    /// A killed QEMU whose writes multipath holds back is seen by its device, and only by that.
    @Test("What is left of a machine's devices tells on which disk it lies, and how much has no answer")
    func remainders() throws {
        let system = try system()
        try system.addMap("dm-2", id: "APUS-apus-1-root", called: "apus-1-root", over: ["dm-1"])
        try system.setRequests("       1        3", of: "dm-2")
        try system.addMap("dm-3", id: "APUS-apus-2-root", called: "apus-2-root", over: ["sdd"])
        try system.setRequests("       0        0", of: "dm-3")
        let left = MappedDeviceState.all(beginningWith: "apus-", in: system.path)
        #expect(
            left == [
                MappedDeviceState(name: "apus-1-root", disks: ["/dev/dm-1"], requestCount: 4),
                MappedDeviceState(name: "apus-2-root", disks: ["/dev/sdd"], requestCount: 0),
            ])
        #expect(left.allSatisfy { device in KernelDisk.all(in: system.path).contains { device.disks == [$0.device] } })
        try FileManager.default.removeItem(atPath: system.path + "/block/dm-2")
        #expect(MappedDeviceState.all(beginningWith: "apus-1", in: system.path).isEmpty)
    }

    @Test("How far a copy is, and whether a place has failed, is read from what device-mapper says")
    func mirrors() throws {
        let half = try #require(MirrorStatus("0 8192 mirror 2 253:3 253:4 12/16 1 AA 1 core\n"))
        #expect((half.done, half.all, half.isHealthy) == (12, 16, true))
        #expect(MirrorStatus("0 8192 mirror 2 253:3 253:4 16/16 1 AD 1 core")?.isHealthy == false)
        #expect(MirrorStatus("0 8192 linear") == nil)
    }
}

/// What is sent to each path of a disk, and what becomes of it when the paths are not alike.
@Suite("Commands for every path")
struct EveryPathTests {
    private static let (old, new) = (ReservationKey(rawValue: 1), ReservationKey(rawValue: 2))
    private static let paths = ["/dev/sda", "/dev/sdb"]

    /// Disks that know a key for each path, and have news for some.
    private static func run(
        _ action: ReservationAction, keys: [String: UInt64], news: [String: [SCSISense]] = [:], dead: Set<String> = []
    ) throws -> (status: SCSIStatus, keys: [String: UInt64]) {
        var (keys, news) = (keys, news)
        let disk = KernelDisk(device: "/dev/dm-0", paths: paths, map: "x", name: "mpath-x", lun: 1)
        let work = DiskWork(disk: disk, command: .reserve(action), limit: .seconds(1), devices: OpenDevices())
        let reply = try work.everyPath { command, path in
            guard !dead.contains(path) else { return .failed("It is down.") }
            if let sense = news[path]?.first {
                news[path]?.removeFirst()
                return .answered(SCSIReply(status: .checkCondition, sense: sense))
            }
            guard case .toDevice(let list) = command.transfer else { return .failed("It has no keys.") }
            let (present, wanted) = (UInt64(list[7]), UInt64(list[15]))
            guard command.descriptorBlock[1] == 6 || present == keys[path, default: 0] else {
                return .answered(SCSIReply(status: .reservationConflict))
            }
            if command.descriptorBlock[1] != 2 { keys[path] = wanted == 0 ? nil : wanted }
            return .answered(SCSIReply(status: .good))
        }
        return (reply.status, keys)
    }

    @Test("Each path is registered once, however often it is asked for; the key of somebody else stays")
    func register() throws {
        let register = ReservationAction.register(old: .none, new: Self.new, persistent: false)
        for keys: [String: UInt64] in [[:], ["/dev/sda": 2], ["/dev/sdb": 2], ["/dev/sda": 2, "/dev/sdb": 2]] {
            let result = try Self.run(register, keys: keys)
            #expect(result.status == .good && result.keys == ["/dev/sda": 2, "/dev/sdb": 2])
        }
        let refused = try Self.run(register, keys: ["/dev/sda": 1, "/dev/sdb": 1])
        #expect(refused.status == .reservationConflict && refused.keys == ["/dev/sda": 1, "/dev/sdb": 1])
    }

    @Test("A disk of which one controller is passive is read through the other one, and registered there")
    func passivePath() throws {
        let disk = KernelDisk(device: "/dev/dm-0", paths: Self.paths, map: "x", name: "mpath-x", lun: 1)
        let work = DiskWork(disk: disk, command: .testUnitReady, limit: .seconds(1), devices: OpenDevices())
        func answer(_ command: SCSICommand, _ path: String) -> DiskWork.PathOutcome {
            let standby = SCSIReply(status: .checkCondition, sense: SCSISense(key: .notReady, code: 0x040b))
            return .answered(path == "/dev/sda" ? standby : SCSIReply(status: .good))
        }
        #expect(try work.anyPath(answer).status == .good)
        #expect(try work.everyPath(answer).status == .good)
    }

    @Test("A registration ends on every path, also when one has news in the middle")
    func unregister() throws {
        let unregister = ReservationAction.register(old: Self.new, new: .none, persistent: false)
        let released = SCSISense(key: .unitAttention, code: 0x2a04)
        let result = try Self.run(unregister, keys: ["/dev/sda": 2, "/dev/sdb": 2], news: ["/dev/sdb": [released, released]])
        #expect(result.status == .good && result.keys.isEmpty)
        #expect(try Self.run(unregister, keys: ["/dev/sdb": 2]).keys.isEmpty)
        // That the host was fenced is told.
        let preempted = SCSISense(key: .unitAttention, code: 0x2a03)
        #expect(try Self.run(unregister, keys: ["/dev/sdb": 2], news: ["/dev/sdb": [preempted]]).status == .checkCondition)
    }

    @Test("A path that was down, or is new, is known to lack the key; so is one that was gone meanwhile")
    func unregisteredPaths() throws {
        let devices = OpenDevices()
        var disk = KernelDisk(device: "/dev/dm-0", paths: Self.paths, map: "x", name: "mpath-x", lun: 1)
        func register(_ disk: KernelDisk, dead: Set<String> = []) throws {
            let command = SCSICommand.reserve(.registerAndIgnore(new: Self.new, persistent: false))
            _ = try DiskWork(disk: disk, command: command, limit: .seconds(1), devices: devices).everyPathNoted { _, path in
                dead.contains(path) ? .failed("It is down.") : .answered(SCSIReply(status: .good))
            }
        }
        try register(disk, dead: ["/dev/sdb"])
        #expect(devices.unregisteredPaths(of: disk) == ["/dev/sdb"])
        var part = disk
        part.paths = ["/dev/sdb"]
        try register(part)
        #expect(devices.unregisteredPaths(of: disk).isEmpty)
        disk.paths = ["/dev/sdb"]
        #expect(devices.unregisteredPaths(of: disk).isEmpty)
        disk.paths = Self.paths
        #expect(devices.unregisteredPaths(of: disk) == ["/dev/sda"])
    }

    @Test("One live path is enough, none is not")
    func dead() throws {
        let register = ReservationAction.registerAndIgnore(new: Self.new, persistent: false)
        #expect(try Self.run(register, keys: [:], dead: ["/dev/sda"]).keys == ["/dev/sdb": 2])
        #expect(throws: SCSITransportError.self) { try Self.run(register, keys: [:], dead: Set(Self.paths)) }
    }
}

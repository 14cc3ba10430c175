import ClusterModel
import Foundation
import SCSI
import SeededRandom
import SharedDisks
import Testing

@testable import EmulatedDisks

@Suite(.timeLimit(.minutes(2)))
final class LocalDiskTests: Sendable {
    /// `/tmp` can be in memory.
    private let directory = "/var/tmp/apus-local-\(UUID().uuidString.prefix(8))"
    private var path: String { directory + "/disk.img" }
    deinit { try? FileManager.default.removeItem(atPath: directory) }

    private func create() async throws -> LocalDiskInfo { try await LocalDiskStore.create(at: path, byteCount: 8 << 20) }

    private func attach(_ info: LocalDiskInfo) async throws -> SharedDisk {
        let session = try await EmulatedSession.open(name: info.path) { try LocalBackend(path: info.path, id: info.id) }
        return try await SharedDisk.attach(.zero, of: session).patient
    }

    private func expectError(_ text: String, sourceLocation: SourceLocation = #_sourceLocation, _ body: () async throws -> Void) async {
        let error = await #expect(throws: EmulatedDiskError.self, sourceLocation: sourceLocation) { try await body() }
        #expect(error?.description.contains(text) == true, sourceLocation: sourceLocation)
    }

    @Test("32 concurrent clients read what they wrote, zeroed and unmapped, across a sparse 4 TiB file", arguments: UInt64(0)..<2)
    func randomOperations(seed: UInt64) async throws {
        let info = try await create()
        try #require(truncate(path, off_t(LocalDiskStore.dataOffset) + 4 << 40) == 0)
        let disk = try await attach(info)
        #expect(disk.byteCount == 4 << 40)
        try await withThrowingDiscardingTaskGroup { group in
            for client in UInt64(0)..<32 {
                let start = client == 31 ? disk.byteCount - UInt64(64 * disk.blockByteCount) : client << 37
                group.addTask { try await Self.exercise(disk, from: start, seed: seed * 32 + client) }
            }
        }
        #expect(try await LocalDiskStore.identify(at: path)?.id == info.id)
    }

    private static func exercise(_ disk: SharedDisk, from start: UInt64, seed: UInt64) async throws {
        var random = SeededGenerator(seed: seed)
        let size = disk.blockByteCount
        var model = [UInt8](repeating: 0, count: 64 * size)
        for step in UInt8(1)...12 {
            let first = step == 1 ? 0 : random.below(64)
            let count = step == 1 ? 64 : 1 + random.below(64 - first)
            let offset = start + UInt64(first * size)
            let kind = step == 1 ? 2 : random.below(4)
            let data = [UInt8](repeating: kind < 2 ? 0 : UInt8(1 + random.below(255)), count: count * size)
            switch kind {
            case 0: try await disk.zero(byteOffset: offset, count: UInt64(data.count))
            case 1:
                let unmap = BlockCommand.unmap(at: offset / UInt64(size), count: UInt32(count))
                let command = SCSICommand(name: "UNMAP", descriptorBlock: unmap.descriptorBlock, transfer: .toDevice(unmap.list))
                #expect(try await disk.transport.execute(command, on: .zero, within: .seconds(90)).status == .good)
            default: try await disk.write(byteOffset: offset, bytes: data, durable: kind == 3)
            }
            model.replaceSubrange(first * size..<(first + count) * size, with: data)
            let isEqual = Data(try await disk.read(byteOffset: start, count: model.count)) == Data(model)
            try #require(isEqual, "seed \(seed), step \(step)")
        }
    }

    @Test("A file grows while it is open, stays preallocated, and has no reservations")
    func growth() async throws {
        let info = try await create()
        let disk = try await attach(info)
        #expect(disk.id == info.id && disk.byteCount == 8 << 20)
        let beyond = SCSICommand.read16(at: disk.capacity.blockCount, blockCount: 1, blockByteCount: disk.blockByteCount)
        #expect(try await disk.transport.execute(beyond, on: .zero, within: .seconds(90)).sense?.code == 0x2100)
        try await LocalDiskStore.grow(at: path, id: info.id, to: 16 << 20)
        #expect(try await disk.transport.execute(beyond, on: .zero, within: .seconds(90)).status == .good)
        await expectError("cannot shrink") { try await LocalDiskStore.grow(at: path, id: info.id, to: 8 << 20) }
        try await disk.zero(byteOffset: 0, count: disk.byteCount)
        let allocated = try #require(URL(filePath: path).resourceValues(forKeys: [.fileAllocatedSizeKey]).fileAllocatedSize)
        #expect(allocated >= 17 << 20)
        #expect(try await disk.transport.execute(.readKeys, on: .zero, within: .seconds(90)).sense?.key == .illegalRequest)
    }

    @Test("Only one backend holds the lock, and only on the right disk")
    func exclusiveAccess() async throws {
        let id = try await create().id
        let first = try LocalBackend(path: path, id: id)
        await expectError("in use by another process") { _ = try LocalBackend(path: path, id: id) }
        try LocalBackend(path: path, id: id, isExclusive: false).close()
        await expectError("in use by another process") { _ = try LocalBackend(path: path, id: id) }
        first.close()
        await expectError("does not contain the disk") { _ = try LocalBackend(path: path, id: DiskID("uuid.other")) }
    }

    @Test("The lock identifies an open file under a new name, but not its copy")
    func renamedFile() async throws {
        let backend = try LocalBackend(path: path, id: try await create().id)
        try FileManager.default.copyItem(atPath: path, toPath: path + ".copy")
        try FileManager.default.moveItem(atPath: path, toPath: path + ".moved")
        #expect(try await LocalDiskStore.isLocked(at: path + ".moved"))
        #expect(try await !LocalDiskStore.isLocked(at: path + ".copy"))
        backend.close()
    }

    @Test(
        "A loop device keeps its discard limit, which would outlive the volume",
        .enabled(if: access("/dev/loop-control", R_OK | W_OK) == 0, "The host has no loop devices for this user."))
    func loopDevice() async throws {
        let device = try await LocalBlockDevice.open(path: path, id: try await create().id)
        let queue = "/sys/block/\(URL(filePath: device.path).lastPathComponent)/queue/"
        let limit = try #require(HostDevices.text(queue + "discard_max_bytes"))
        #expect(limit == HostDevices.text(queue + "discard_max_hw_bytes") && device.isPresent)
    }

    @Test("Direct I/O accepts unaligned memory, and zeroing works without kernel support", arguments: ["/var/tmp", "/dev/shm"])
    func fallbacks(parent: String) throws {
        let file = try LocalFile("\(parent)/apus-local-\(UUID())", flags: O_RDWR | O_CREAT | O_EXCL)
        unlink(file.path)
        try file.write(at: 0, [UInt8](repeating: 1, count: 8_192), isDurable: false)
        _ = file.enableDirectIO(blockByteCount: 4_096)
        let buffer = AlignedBuffer([UInt8](repeating: 2, count: 8_193))
        try file.write(at: 0, from: UnsafeRawBufferPointer(rebasing: buffer.bytes[1...]), isDurable: true)
        try file.zero(at: 4_096, count: 4_096, writesThrough: true)
        try file.read(at: 0, into: UnsafeMutableRawBufferPointer(rebasing: buffer.bytes[1...]))
        #expect(buffer.contents == [UInt8](repeating: 2, count: 4_097) + [UInt8](repeating: 0, count: 4_096))
    }

    @Test("Creation rejects foreign data and unusable locations")
    func rejections() async throws {
        try await LocalDiskStore.discard(try await create())
        await expectError("--size") { try await LocalDiskStore.check(at: path, byteCount: nil) }
        await expectError("of free space") { try await LocalDiskStore.check(at: path, byteCount: 1 << 59) }
        await expectError("Specify a size between") { try await LocalDiskStore.check(at: path, byteCount: .max) }
        await expectError("absolute") { try await LocalDiskStore.check(at: "disk.img", byteCount: 8 << 20) }
        try #require(mkfifo(directory + "/pipe", 0o600) == 0)
        await expectError("not a regular file") { try await LocalDiskStore.check(at: directory + "/pipe", byteCount: 8 << 20) }
        await expectError("in memory") { try await LocalDiskStore.check(at: "/dev/shm/apus-\(UUID())", byteCount: 8 << 20) }
        let file = try LocalFile(path, flags: O_RDWR | O_CREAT)
        try file.extend(to: 8 << 20)
        try LocalDiskStore.requireEmpty(file, partitions: [])
        await expectError("partitions (sdb1)") { try LocalDiskStore.requireEmpty(file, partitions: ["sdb1"]) }
        for offset: UInt64 in [0, 0x1f_ffff, 0x7f_ffff] {
            try file.write(at: offset, [1], isDurable: false)
            await expectError("contains data") { try LocalDiskStore.requireEmpty(file, partitions: []) }
            await expectError("already exists") { _ = try await create() }
            #expect(try await LocalDiskStore.identify(at: path) == nil)
            #expect(try file.read(at: offset, count: 1) == [1])
            try file.write(at: offset, [0], isDurable: false)
        }
    }

    @Test("A renamed device is found by its label, but not inside a VM disk, on a RAID member or among copies")
    func renamedDevice() async throws {
        let id = try await create().id
        let host = HostDevices(system: directory + "/sys", devices: directory)
        func add(_ name: String, _ entry: String) throws {
            try FileManager.default.linkItem(atPath: path, toPath: "\(directory)/\(name)")
            try FileManager.default.createDirectory(
                atPath: "\(host.system)/class/block/\(name)/\(entry)", withIntermediateDirectories: true)
        }
        try add("sdc", "holders/dm-0")
        try add("sdd", "holders/md0")
        try add("dm-0", "dm")
        try Data("APUS-apus-1".utf8).write(to: URL(filePath: host.system + "/class/block/dm-0/dm/uuid"))
        #expect(try host.open(directory + "/sdb", id: id).file.path == directory + "/sdc")
        try add("sde", "holders")
        await expectError("Disconnect the copy") { _ = try host.open(directory + "/sdb", id: id) }
    }
}

import ClusterModel
import Foundation
import SCSI
import SeededRandom
import SharedDisks
import Testing

@testable import EmulatedDisks

/// Goal: a volume in a directory reads the same through its backend and through its disk files, also after a crash at any step.
@Suite(.timeLimit(.minutes(2)))
final class VolumeDirectoryTests: Sendable {
    private struct Crash: Error {}
    private static let mebibyte: UInt64 = 1 << 20
    private static let size = 16 * mebibyte

    /// `/tmp` can be in memory.
    private let parent = "/var/tmp/apus-directory-\(UUID().uuidString.prefix(8))"
    private var path: String { parent + "/volume" }

    init() throws {
        for directory in [parent, path] {
            try FileManager.default.createDirectory(
                atPath: directory, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o755])
        }
    }
    deinit { try? FileManager.default.removeItem(atPath: parent) }

    private func create() async throws -> (id: DiskID, files: DiskFiles, disk: SharedDisk) {
        let info = try await LocalDiskStore.create(at: path, byteCount: Self.size)
        let files = try #require(try await DiskFiles.open(path: path, id: info.id) { Issue.record($0) })
        return (info.id, files, try await attach(info.id))
    }

    private func attach(_ id: DiskID) async throws -> SharedDisk {
        let session = try await EmulatedSession.open(name: path) { [path] in try LocalBackend(path: path, id: id, isExclusive: false) }
        return try await SharedDisk.attach(.zero, of: session).patient
    }

    private static func range(_ mebibytes: Range<UInt64>) -> Range<UInt64> { mebibytes.lowerBound << 20..<mebibytes.upperBound << 20 }
    private func fileNames() throws -> [String] { try FileManager.default.contentsOfDirectory(atPath: path + "/disks") }

    private func place(_ ranges: [Range<UInt64>], in files: DiskFiles) async throws -> (id: UUID, path: String)? {
        if case .file(let id, let path) = try await files.place(ranges) { (id, path) } else { nil }
    }

    private static func status(of path: String) throws -> stat {
        var status = stat()
        try #require(stat(path, &status) == 0, "\(path)")
        return status
    }

    private func expectError(_ text: String, sourceLocation: SourceLocation = #_sourceLocation, _ body: () async throws -> Void) async {
        let error = await #expect(throws: (any Error).self, sourceLocation: sourceLocation) { try await body() }
        #expect(error.map { "\($0)".contains(text) } == true, "\(String(describing: error))", sourceLocation: sourceLocation)
    }

    @Test("Disks are created, grown and deleted with crashes between the steps, and keep their data", arguments: UInt64(0)..<3)
    func crashes(seed: UInt64) async throws {
        var random = SeededGenerator(seed: seed)
        let (id, files, disk) = try await create()
        let (directory, volume) = (try VolumeDirectory(path, id: id), try HostDevices().open(path, id: id).file)
        try volume.requireDirectIO()
        /// The MiB numbers of each disk, and the byte at both ends of each MiB.
        var (disks, marks): ([[UInt64]], [UInt64: UInt8]) = ([], [:])
        func ranges(_ units: [UInt64]) -> [Range<UInt64>] { units.map { Self.range($0..<$0 + 1) } }
        func unused() -> [UInt64] { (0..<16).filter { !disks.joined().contains($0) } }
        func free() -> [Range<UInt64>] { ranges(unused()).coalesced }
        func mark(_ unit: UInt64, _ byte: UInt8) async throws {
            marks[unit] = byte
            for offset in [0, Self.mebibyte - 4_096] {
                try await disk.write(byteOffset: unit << 20 + offset, bytes: [UInt8](repeating: byte, count: 4_096), durable: false)
            }
        }
        func change(_ body: (inout DiskFileEditor) throws -> Void) throws {
            let crash = random.below(3) == 0 ? nil : DiskFileEditor.Step.allCases.randomElement(using: &random)
            var editor = try DiskFileEditor(directory, volume: volume) { if $0 == crash { throw Crash() } }
            do {
                try body(&editor)
                try editor.settle()
            } catch is Crash {}
        }

        for step in UInt8(1)...24 {
            // As in the allocator, space that is still in a file is unavailable.
            let map = try directory.loadMap().map
            let available = unused().filter { !map.overlaps(ranges([$0])) }
            let index = disks.indices.randomElement(using: &random)
            switch (random.below(5), available.randomElement(using: &random), index) {
            case (0, let unit?, _), (_, let unit?, nil):
                disks.append([unit])
                try change { _ = try $0.separate(ranges([unit]), copyLimit: nil) }
                try await mark(unit, step)
            case (1...2, let unit?, let index?):
                disks[index].append(unit)
                try await mark(unit, step)
                try change { _ = try $0.separate(ranges(disks[index]), copyLimit: .max) }
            default:
                if let index { disks[index].removeLast(1 + random.below(disks[index].count)) }
                disks.removeAll(where: \.isEmpty)
                try change { try $0.release(free()) }
            }
            for unit in disks.joined() {
                for offset in [0, Self.mebibyte - 4_096] {
                    let bytes = try await disk.read(byteOffset: unit << 20 + offset, count: 4_096)
                    try #require(Set(bytes) == [marks[unit]], "seed \(seed), step \(step), MiB \(unit)")
                }
            }
        }

        #expect(try await files.release(free(), of: files.snapshot()))
        var paths = [path + "/volume.img"]
        for units in disks {
            let file = try #require(try await place(ranges(units), in: files), "seed \(seed)").path
            let data = try Data(contentsOf: URL(filePath: file))
            try #require(data.count == units.count << 20, "seed \(seed)")
            #expect(units.indices.map { data[$0 << 20] } == units.map { marks[$0] }, "seed \(seed)")
            #expect(units.indices.map { data[($0 + 1) << 20 - 1] } == units.map { marks[$0] }, "seed \(seed)")
            paths.append(file)
        }
        #expect(try fileNames().count == disks.count, "seed \(seed)")
        // The directory has reserved the size of the volume and its label, once.
        let reserved = try paths.reduce(0) { try $0 + Self.status(of: $1).st_blocks * 512 }
        #expect(reserved >> 20 == 17, "seed \(seed)")
    }

    @Test("A request that spans files reaches each of them, and a write to a file is visible in the volume")
    func spanningRequests() async throws {
        let (_, files, disk) = try await create()
        let ranges = [Self.range(3..<4), Self.range(1..<2)]
        let file = try #require(try await place(ranges, in: files)).path
        try await disk.write(byteOffset: 2 << 20 - 4_096, bytes: [UInt8](repeating: 7, count: 1 << 20 + 8_192), durable: false)
        try await disk.zero(byteOffset: 3 << 20 - 4_096, count: 4_096)
        let data = try Data(contentsOf: URL(filePath: file))
        #expect([data[0], data[4_096], data[2 << 20 - 4_097], data[2 << 20 - 1]] == [7, 0, 0, 7])
        try LocalFile(file, flags: O_RDWR).write(at: 0, [9], isDurable: true)
        let bytes = try await disk.read(byteOffset: 3 << 20 - 8_192, count: 12_288)
        #expect([bytes[0], bytes[4_096], bytes[8_192], bytes[8_193]] == [7, 0, 9, 7])
    }

    @Test("A write between the copy of a range and the commit of its move reaches the new file")
    func writeDuringMove() async throws {
        let id = try await create().id
        let (directory, volume) = (try VolumeDirectory(path, id: id), try HostDevices().open(path, id: id).file)
        let backend = try LocalBackend(path: path, id: id)
        let (buffer, written) = (AlignedBuffer([UInt8](repeating: 5, count: 4_096)), DispatchSemaphore(value: 0))
        let (results, completion) = AsyncStream.makeStream(of: BlockResult.self)
        let lock = try directory.lock()
        var editor = try DiskFileEditor(directory, volume: volume) { step in
            guard step == .filled else { return }
            backend.submit(.write(offset: 2 << 20, from: UnsafeRawBufferPointer(buffer.bytes), isDurable: false)) { result in
                withExtendedLifetime(buffer) { _ = completion.yield(result) }
                written.signal()
            }
            // A backend that ignored the move would complete the write at its old location now.
            #expect(written.wait(timeout: .now() + .milliseconds(100)) == .timedOut)
        }
        let file = try editor.separate([Self.range(2..<3)], copyLimit: .max)
        try editor.settle()
        directory.unlock(lock)
        #expect(await results.first { _ in true } == .success)
        #expect(try directory.open(#require(file)).read(at: 0, count: 4_096) == buffer.contents)
    }

    @Test("A disk gets a file only if that file has no other data")
    func exclusiveFiles() async throws {
        let (id, files, disk) = try await create()
        #expect(try await files.create(Self.range(2..<4)) == nil)
        for other in [[2..<3], [3..<4], [1..<3], [6..<7, 2..<4], [2..<3, 6..<8]] as [[Range<UInt64>]] {
            #expect(try await place(other.map(Self.range), in: files) == nil, "\(other)")
        }
        try await disk.write(byteOffset: 8 << 20, bytes: [UInt8](repeating: 1, count: 8_192), durable: true)
        var editor = try DiskFileEditor(VolumeDirectory(path, id: id), volume: HostDevices().open(path, id: id).file)
        #expect(try editor.separate([Self.range(8..<9)], copyLimit: 4_096) == nil)
        #expect(try await files.snapshot().ranges == [Self.range(2..<4)])

        let outdated = try await files.snapshot()
        #expect(try await files.create(Self.range(5..<6)) == nil)
        #expect(try await !files.release([Self.range(0..<16)], of: outdated))
        #expect(try fileNames().count == 2)
    }

    @Test("A missing or truncated file fails only its own disk, which can still be deleted", arguments: [false, true])
    func damagedFile(isMissing: Bool) async throws {
        let (id, files, _) = try await create()
        let range = Self.range(2..<4)
        let file = try #require(try await place([range], in: files)).path
        try FileManager.default.copyItem(atPath: file, toPath: parent + "/copy")
        try #require((isMissing ? unlink(file) : truncate(file, 1 << 20)) == 0)
        let disk = try await attach(id)
        await #expect(throws: (any Error).self) { try await disk.read(byteOffset: 3 << 20, count: 4_096) }
        #expect(try await Set(disk.read(byteOffset: 4 << 20, count: 4_096)) == [0])
        #expect(try await place([range], in: files) == nil)
        if isMissing {
            #expect(try await files.release([range], of: files.snapshot()))
            #expect(try await files.snapshot().ranges.isEmpty)
        } else {
            try #require(rename(parent + "/copy", file) == 0)
        }
        #expect(try await Set(disk.read(byteOffset: 3 << 20, count: 4_096)) == [0])
    }

    @Test("Only a complete directory opens, and earlier versions do not recognize its volume file")
    func incompleteVolumes() async throws {
        await expectError("--size") { try await LocalDiskStore.check(at: path, byteCount: nil) }
        await expectError("is not empty") { try await LocalDiskStore.check(at: parent, byteCount: Self.size) }
        try await LocalDiskStore.discard(LocalDiskStore.create(at: path, byteCount: Self.size))
        let id = try await create().id
        let (volume, map) = (path + "/volume.img", URL(filePath: path + "/disks.json"))
        #expect(try await LocalDiskStore.identify(at: path)?.path == path)
        #expect(try LocalFile(volume, flags: O_RDONLY).read(at: 4_096, count: 8) == Array("APUSDSK2".utf8))
        #expect(try LocalBackend(path: path, id: id).makeQueue(signaling: -1) == nil, "AIO would miss the disk files.")
        await expectError("only a part") { _ = try await LocalDiskStore.identify(at: volume) }
        await expectError("does not contain the disk") { _ = try LocalBackend(path: volume, id: id) }

        func write(version: Int = 1, disk: DiskID = id, ranges: String) throws {
            let files = #"[{"id":"00000000-0000-4000-8000-000000000001","ranges":\#(ranges)}]"#
            let json = #"{"version":\#(version),"disk":"\#(disk)","generation":3,"files":\#(files),"moving":[],"unsettled":[]}"#
            try Data(json.utf8).write(to: map)
        }
        try write(ranges: "[[3145728,4194304],[1048576,2097152]]")
        #expect(try VolumeDirectory(path, id: id).loadMap().map.files.map(\.ranges) == [[Self.range(3..<4), Self.range(1..<2)]])
        let damages: [() throws -> Void] = [
            { try write(version: 2, ranges: "[]") }, { try write(disk: DiskID("uuid.other"), ranges: "[]") },
            { try write(ranges: "[[0,512]]") }, { try write(ranges: "[[0,2097152],[1048576,2097152]]") },
            { try write(ranges: "[[2097152,0]]") }, { try Data().write(to: map) }, { try FileManager.default.removeItem(at: map) },
        ]
        for damage in damages {
            try damage()
            await expectError("disks.json") { _ = try LocalBackend(path: path, id: id) }
        }
    }

    @Test("Only granted files stay with their users, also after a rename", .enabled(if: geteuid() == 0, "Changing an owner needs root."))
    func permissions() async throws {
        let (_, files, _) = try await create()
        try #require(rename(path, parent + "/moved") == 0)
        let kept = try #require(try await place([Self.range(1..<2)], in: files))
        let stale = try #require(try await place([Self.range(2..<3)], in: files))
        for file in [kept, stale] { try files.grant(file.id, to: 4_711) }
        try #require(chmod(stale.path, 0o666) == 0)
        try await files.recover(keeping: [kept.id])
        let found = try [kept.path, stale.path, parent + "/moved/disks"].map(Self.status)
        #expect(found.map(\.st_uid) == [4_711, 0, 0] && found.map { $0.st_mode & 0o7777 } == [0o600, 0o600, 0o711])

        try #require(chmod(parent, 0o700) == 0)
        guard case .unavailable(let reason) = try await files.place([Self.range(1..<2)]) else { throw Crash() }
        #expect(reason.contains("chmod o+x"))
    }
}

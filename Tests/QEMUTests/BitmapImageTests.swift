import ClusterModel
import Executors
import Foundation
import QMP
import Testing

@testable import QEMU
@testable import VMProcess

/// Goal: after a migration, a bitmap marks exactly the blocks written on either node, or does not exist.
/// Method: two real QEMU processes share a 4 TiB disk that stores nothing. `qemu-io` writes through their devices.
@Suite("Dirty bitmaps in a migration", .serialized, .timeLimit(.minutes(3)))
struct BitmapImageTests {
    private static let byteCount: UInt64 = 4 << 40

    @Test("Bitmaps arrive at full resolution, and a failed transfer leaves none")
    func transfer() async throws {
        let bed = try await TestBed()
        let socket = bed.folder + "/disk.sock"
        let disk = "driver=null-co,node-name=disk,read-zeroes=on,size=\(Self.byteCount)"
        let server = try await bed.startStorageDaemon(
            at: socket, ["--blockdev", disk, "--export", "type=nbd,id=e,node-name=disk,writable=on"])
        defer { server.end() }
        try await withVM("source", bed, socket) { source in
            try await withVM("target", bed, socket) { try await check(from: source, to: $0) }
        }
    }

    private func check(from source: LocalMachine, to destination: LocalMachine) async throws {
        let (point, plan) = (UUID(), ChangeTracker.Consumer.backup(BackupPlanName(unchecked: "daily")))
        #expect(try await ChangeTracker(source).trackedDisks().isEmpty)
        let stopped = try #require(try await ChangeTracker(source, for: plan).begin(UUID())["data0"])
        try await source.monitor.execute(.bitmapDisable(stopped, of: "disk0"))
        for consumer in [plan, .replication] { try await ChangeTracker(source, for: consumer).begin(point) }
        #expect(try await ChangeTracker(source).trackedDisks() == ["data0"])
        let offsets: [UInt64] = [0, 1 << 20, Self.byteCount - 512]
        try await write(at: offsets, in: source)
        let bytes = try await BitmapImage(of: "data0", in: source, migration: UUID()).export()

        let failed = try BitmapImage(of: "data0", in: destination, migration: UUID())
        try await failed.expect()
        try await failed.receive(bytes[..<1_000], at: 0, isLast: false)
        await #expect(throws: MachineProcessError.self) { try await failed.receive(bytes[2_000...], at: 2_000, isLast: true) }
        var tracker = ChangeTracker(destination)
        tracker.arrivalTimeout = .zero
        #expect(try await tracker.trackedDisks().isEmpty)
        await #expect(throws: BitmapImage.Failure.self) { try await failed.receive(bytes, at: 0, isLast: true) }

        let image = try BitmapImage(of: "data0", in: destination, migration: UUID())
        try await image.expect()
        try await write(at: [1 << 40], in: destination)
        async let early = ChangeTracker(destination).bitmaps()
        try await image.receive(bytes[..<1_000], at: 0, isLast: false)
        try await image.receive(bytes[1_000...], at: 1_000, isLast: true)
        let waited = try await early
        #expect(waited.map(\.point) == [point] && waited.map(\.dirtyBytes) == [262_144])
        // Blocks that are already marked add nothing, which verifies their positions.
        try await write(at: offsets + [1 << 40, 2 << 40], in: destination)
        #expect(try await tracker.bitmaps().map { $0.dirtyBytes >> 16 } == [5])
        #expect(try await ChangeTracker(destination, for: plan).bitmaps().map { $0.dirtyBytes >> 22 } == [4])
    }

    private func withVM(_ name: String, _ bed: TestBed, _ socket: String, _ body: (LocalMachine) async throws -> Void) async throws {
        var definition = Sample.definition(disks: 1)
        definition.disks[0].byteCount = Self.byteCount
        let disks: [String: DiskAttachment] = ["data0": .nbd(socket: socket, export: "disk")]
        try await bed.withLocalMachine(Sample.machine(definition), named: name, disks: disks) { local, _ in
            try await body(local)
            try await local.end()
        }
    }

    private func write(at offsets: [UInt64], in local: LocalMachine) async throws {
        try await onOwnThread("guest") { () throws(any Error) in
            let monitor = try TestMonitor(local.process.folder.eventSocket)
            for offset in offsets { _ = try monitor.human("qemu-io -d /machine/peripheral/disk0/virtio-backend \"write \(offset) 512\"") }
        }
    }
}

import DiskImages
import Foundation
import Testing

/// The guest's view of a thin disk, with a real qemu-nbd.
@Suite struct GuestBytesTests {
    private struct VolumeFull: Error {}
    private let data = [UInt8](repeating: 7, count: 2 << 20)

    private func image() async throws -> ThinImage {
        let space = MemoryDisk(byteCount: 1 << 20)
        space.fill(0..<1 << 20, with: 0xff)
        let image = ThinImage(in: space)
        try await image.make(byteCount: 64 << 20, in: NSTemporaryDirectory())
        return image
    }

    @Test func writesGrowTheImage() async throws {
        let (small, large) = (try await image(), MemoryDisk(byteCount: 4 << 20))
        let grow: ThinImage.Grow = { _ in
            try await large.copy(small.room, isBlank: false)
            return large
        }
        try await small.resize(to: 1 << 30)
        try await small.withGuestBytes(writable: true, grow: grow) { disk in
            #expect(disk.byteCount == 1 << 30)
            try await disk.zero(at: 0, count: disk.byteCount)
            try await disk.write(data, at: 900 << 20)
            try await disk.zero(at: 900 << 20, count: 512)
        }
        try await ThinImage(in: large).withGuestBytes(writable: false) { disk in
            #expect(await disk.run(at: 0) == ImageRun(isZero: true, end: 900 << 20))
            #expect(await disk.run(at: 900 << 20) == ImageRun(isZero: false, end: 902 << 20))
            let bytes = try await disk.read(at: 900 << 20, count: data.count + 512)
            #expect(Data(bytes) == Data(count: 512) + Data(data[512...]) + Data(count: 512))
            await #expect(throws: (any Error).self) { try await disk.write(data, at: 0) }
        }
    }

    @Test func readsASnapshotOfAnOpenImageThatHasShrunk() async throws {
        // Shrinking allocates 64 KiB of tables for each discarded 512 MiB.
        let image = ThinImage(in: MemoryDisk(byteCount: 16 << 20))
        try await image.make(byteCount: 64 << 30, in: NSTemporaryDirectory())
        try await image.withGuestBytes(writable: true) { disk in
            for offset: UInt64 in [0, 48 << 30] { try await disk.write(data, at: offset) }
        }
        let growing = image.growing { _ in throw VolumeFull() }
        try await growing.takeSnapshot("base")
        try await image.resize(to: 64 << 20, allowsShrinking: true)
        try await image.withGuestBytes(writable: true) { disk in
            try await growing.withSnapshot("base", byteCount: 64 << 30, validate: {}) { snapshot in
                try await disk.write([UInt8](repeating: 9, count: 512), at: 0)
                try await disk.synchronize()
                for offset: UInt64 in [0, 48 << 30] {
                    let bytes = try await snapshot.read(at: offset, count: 512)
                    #expect(bytes == Array(data[..<512]))
                }
            }
        }
        try await growing.revert(to: "base")
        try await growing.deleteSnapshot("base")
        #expect(try await image.withGuestBytes(writable: false) { try await $0.read(at: 48 << 30, count: 512) } == Array(data[..<512]))
    }

    @Test func reportsWhyTheImageCannotGrow() async throws {
        let image = try await image()
        let grow: ThinImage.Grow = { _ in throw VolumeFull() }
        await #expect(throws: VolumeFull.self) {
            try await image.withGuestBytes(writable: true, grow: grow) { try await $0.write(data, at: 0) }
        }
        #expect(try await image.withGuestBytes(writable: false) { try await Data($0.read(at: 0, count: 512)) } == Data(count: 512))
    }

    @Test func cancellationClosesTheImageCleanly() async throws {
        let image = try await image()
        let task = Task {
            try await image.withGuestBytes(writable: true) { disk in
                try await disk.write(Array(data[..<512]), at: 0)
                withUnsafeCurrentTask { $0?.cancel() }
                try Task.checkCancellation()
            }
        }
        await #expect(throws: CancellationError.self) { try await task.value }
        #expect(try await image.withGuestBytes(writable: false) { try await $0.read(at: 0, count: 512) } == Array(data[..<512]))
    }

    @Test func rejectsOtherContent() async throws {
        let error = await #expect(throws: ImageProblem.self) {
            try await ThinImage(in: MemoryDisk(byteCount: 1 << 20)).withGuestBytes(writable: false) { _ in }
        }
        #expect(error?.description.contains("not in qcow2 format") == true)
    }
}

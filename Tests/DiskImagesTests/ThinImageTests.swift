import DiskImages
import Foundation
import Testing

/// What a thin disk keeps, in room that held something else before.
@Suite struct ThinImageTests {
    private static let size = 4 << 20
    private static var disk: MemoryDisk {
        let disk = MemoryDisk(byteCount: size)
        disk.fill(100_000..<900_000, with: 7)
        return disk
    }
    private static func image(byteCount: Int = 8 << 20) async throws -> ThinImage {
        let room = MemoryDisk(byteCount: byteCount)
        room.fill(0..<byteCount, with: 0xff)
        let image = ThinImage(in: room)
        try await image.make(byteCount: UInt64(size), in: NSTemporaryDirectory())
        return image
    }
    private static func content(of image: ThinImage) async throws -> Data {
        let disk = MemoryDisk(byteCount: size)
        try await image.write(to: disk) { _ in }
        return Data(disk.bytes)
    }

    @Test func keepsWhatIsWritten() async throws {
        let image = try await Self.image()
        #expect(try await Self.content(of: image) == Data(count: Self.size))
        let disk = Self.disk
        try await image.fill(from: disk) { _ in }
        #expect(try await Self.content(of: image) == Data(disk.bytes))
    }

    /// A source whose reads do not return before a given time.
    private struct StalledDisk: ImageBytes {
        let disk: MemoryDisk
        let stalledUntil: ContinuousClock.Instant
        let readTimeout: Duration
        var byteCount: UInt64 { disk.byteCount }
        var blockByteCount: Int { disk.blockByteCount }

        func read(at offset: UInt64, count: Int) async throws -> [UInt8] {
            try await Task.sleep(until: stalledUntil)
            return try await disk.read(at: offset, count: count)
        }
        func write(_ bytes: [UInt8], at offset: UInt64) async throws { Issue.record("The source was written.") }
        func zero(at offset: UInt64, count: UInt64) async throws { Issue.record("The source was written.") }
        func synchronize() async throws {}
    }

    @Test("a conversion waits for a source that stalls for longer than a minute, as a backup does during a prune")
    func stalledSource() async throws {
        let (image, disk) = (try await Self.image(), Self.disk)
        try await image.fill(from: StalledDisk(disk: disk, stalledUntil: .now + .seconds(65), readTimeout: .seconds(120))) { _ in }
        #expect(try await Self.content(of: image) == Data(disk.bytes))
    }

    @Test("a conversion fails when its source exceeds its read timeout")
    func sourceTimesOut() async throws {
        let image = try await Self.image()
        // The stall is shorter than the default timeout, so only the source's own timeout can fail the conversion.
        let source = StalledDisk(disk: Self.disk, stalledUntil: .now + .seconds(45), readTimeout: .seconds(1))
        await #expect(throws: (any Error).self) { try await image.fill(from: source) { _ in } }
    }

    @Test func snapshots() async throws {
        let image = try await Self.image()
        try await image.takeSnapshot("empty")
        let disk = Self.disk
        try await image.fill(from: disk) { _ in }
        try await image.takeSnapshot("full")
        #expect(try await image.snapshots().map(\.name) == ["empty", "full"])
        // Twice is as good as once.
        for _ in 1...2 { try await image.revert(to: "empty") }
        #expect(try await Self.content(of: image) == Data(count: Self.size))

        let copy = try await Self.image(byteCount: 16 << 20)
        try await image.copy(to: copy) { _ in }
        try await copy.revert(to: "full")
        #expect(try await Self.content(of: copy) == Data(disk.bytes))
        try await copy.deleteSnapshot("empty")
        #expect(try await copy.snapshots().map(\.name) == ["full"])
        await #expect(throws: (any Error).self) { try await copy.revert(to: "empty") }
    }

    /// An image numbers its snapshots, and a number may be the name of another one.
    @Test func snapshotsCalledAsNumbers() async throws {
        let image = try await Self.image()
        try await image.takeSnapshot("2")
        let disk = Self.disk
        try await image.fill(from: disk) { _ in }
        try await image.takeSnapshot("1")
        try await image.revert(to: "2")
        try await image.revert(to: "1")
        #expect(try await Self.content(of: image) == Data(disk.bytes))
    }

    /// Earlier versions let a name be used twice.
    @Test func snapshotsOfOneName() async throws {
        let image = try await Self.image()
        try await image.takeSnapshot("a")
        let disk = Self.disk
        try await image.fill(from: disk) { _ in }
        try await image.takeSnapshot("a")
        try await image.revert(to: "a")
        #expect(try await Self.content(of: image) == Data(disk.bytes))
        try await image.deleteSnapshot("a")
        #expect(try await image.snapshots().isEmpty)
    }
}

import DiskImages
import Executors
import Foundation
import Processes
import SeededRandom
import Testing

/// Goal: a copy that succeeds has every write, and a copy that cannot succeed releases the writer.
@Suite(.timeLimit(.minutes(2)))
struct LiveCopyTests {
    /// Runs a hook after each read and before each write.
    private struct HookedDisk: ImageBytes {
        let base: MemoryDisk
        var byteCount: UInt64 = 3 << 20 + 8_192
        let blockByteCount = 4_096
        let hook: @Sendable () async throws -> Void

        func read(at offset: UInt64, count: Int) async throws -> [UInt8] {
            let bytes = try await base.read(at: offset, count: count)
            try await hook()
            return bytes
        }
        func write(_ bytes: [UInt8], at offset: UInt64) async throws {
            try await hook()
            try await base.write(bytes, at: offset)
        }
        func zero(at offset: UInt64, count: UInt64) async throws { try await write(.init(repeating: 0, count: Int(count)), at: offset) }
        func synchronize() {}
    }

    private let source = MemoryDisk(byteCount: 3 << 20 + 8_192)
    private let destination = MemoryDisk(byteCount: 3 << 20 + 8_192)

    @Test("Writes before and during the copy reach the destination", arguments: UInt64(0)..<8)
    func writes(seed: UInt64) async throws {
        source.fill(1 << 20..<Int(source.byteCount), with: 1)
        destination.fill(0..<Int(destination.byteCount), with: 0xEE)
        let slow = HookedDisk(base: source) { try await Task.sleep(for: .milliseconds(5)) }
        let copy = LiveCopy(of: slow, to: destination, chunkSize: 64 << 10, timeout: .seconds(60))
        var random = SeededGenerator(seed: seed)
        try await withThrowingTaskGroup(of: Void.self) { group in
            for number in UInt8(2)..<30 {
                if number == 10 { group.addTask { try await copy.run { _ in } } }
                let offset = Int.random(in: 0..<770, using: &random) * 4_096
                let count = min(Int.random(in: 1...40, using: &random) * 4_096, Int(source.byteCount) - offset)
                let disks: [any ImageBytes] = [source, copy]
                for disk in disks.shuffled(using: &random) {
                    if number.isMultiple(of: 4) {
                        try await disk.zero(at: UInt64(offset), count: UInt64(count))
                    } else {
                        try await disk.write([UInt8](repeating: number, count: count), at: UInt64(offset))
                    }
                }
            }
            try await group.waitForAll()
        }
        try await copy.finish(clientCount: 0) {}
        let isEqual = source.bytes == destination.bytes
        #expect(isEqual)
    }

    @Test("A stalled destination of 4 TiB fails the copy, although its write cannot be canceled")
    func stall() async throws {
        let stall = Task { await waitForCancellation() }
        defer { stall.cancel() }
        let stalled = HookedDisk(base: destination, byteCount: 4 << 40) {
            await stall.value
            throw CancellationError()
        }
        let copy = LiveCopy(of: HookedDisk(base: source, byteCount: 4 << 40) {}, to: stalled, chunkSize: 64 << 10, timeout: .zero)
        await #expect(throws: LiveCopy.Failure.self) { try await copy.zero(at: 4 << 40 - 65_536, count: 65_536) }
        await #expect(throws: LiveCopy.Failure.self) { try await copy.run { _ in } }
        await #expect(throws: LiveCopy.Failure.self) { try await copy.finish(clientCount: 0) { Issue.record("switched to a failed copy") } }
    }

    @Test("Only an orderly disconnect completes the copy", arguments: [true, false])
    func disconnect(isOrderly: Bool) async throws {
        let socket = "/tmp/apus-copy-\(UUID().uuidString.prefix(8)).sock"
        let copy = LiveCopy(of: source, to: destination, chunkSize: 64 << 10, timeout: .seconds(60))
        let server = try await copy.listen(at: socket, for: geteuid())
        defer { server.cancel() }
        try await copy.run { _ in }
        let command = ["qemu-io", "-f", "raw", "-c", "write -P 7 512 512"] + (isOrderly ? [] : ["-c", "sigraise 9"])
        let client = Program(command + ["nbd+unix://?socket=\(socket)"], timeout: .seconds(60))
        do {
            try await copy.finish(clientCount: 1) { _ = try await client.run() }
            #expect(isOrderly)
        } catch let failure as LiveCopy.Failure { #expect(!isOrderly, "\(failure)") }
        #expect(destination.bytes[511...512] == [0, 7])
    }
}

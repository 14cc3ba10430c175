import Foundation
import TestSupport
import Testing

@testable import StreamCompression

@Suite("Compression of a memory stream", .timeLimit(.minutes(1)))
struct BlockReaderTests {
    /// Sends the data through a reader, checks that it arrives intact, and returns the share of its bytes that was sent.
    private func sentShare(
        of data: [UInt8], bytesPerSecond: UInt64? = 2_000_000, allowsCompression: Bool = true, bottleneck: Bottleneck? = nil
    ) throws -> Double {
        let link = StreamLink()
        link.limit(to: bytesPerSecond)
        let (reader, qemu) = try makeReader(link, allowsCompression: allowsCompression)
        defer { reader.stop() }
        Thread.detachNewThread {
            sendAll(data, to: qemu)
            close(qemu)
        }
        var received: [UInt8] = []
        let decoder = BlockDecoder()
        while let block = reader.next() {
            received += try decoder.decode(message: Array(block.frame))
            reader.finish(block, limitedBy: bottleneck)
        }
        #expect(received == data && reader.problem == nil)
        #expect(link.totals.uncompressedBytes == data.count)
        return Double(link.totals.sentBytes) / Double(data.count)
    }

    private func makeReader(_ link: StreamLink, allowsCompression: Bool = true) throws -> (BlockReader, qemu: Int32) {
        var ends: [Int32] = [0, 0]
        try #require(socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &ends) == 0)
        defer { close(ends[0]) }
        return (BlockReader(socket: ends[0], link: link, allowsCompression: allowsCompression, idleCPUs: { 1 }), ends[1])
    }

    @Test("Blocks that wait for the link are compressed")
    func slowLink() throws { #expect(try sentShare(of: SampleData.compressible(3 << 20, seed: 1)) < 0.6) }

    @Test("Random data is sent as it is")
    func randomData() throws { #expect(try sentShare(of: SampleData.random(1 << 20, seed: 2)) == 1) }

    @Test("Nothing is compressed unless the link is the bottleneck", arguments: [nil, Bottleneck.receiver])
    func fastLink(bottleneck: Bottleneck?) throws {
        #expect(try sentShare(of: SampleData.compressible(3 << 20, seed: 3), bytesPerSecond: nil, bottleneck: bottleneck) == 1)
    }

    @Test("Compression can be turned off")
    func disabled() throws { #expect(try sentShare(of: SampleData.compressible(1 << 20, seed: 4), allowsCompression: false) == 1) }

    @Test("A few bytes do not wait for a full block, and the removal of a limit releases the next block")
    func urgentBytes() throws {
        let link = StreamLink()
        let (reader, qemu) = try makeReader(link)
        defer { close(qemu) }
        link.limit(to: 1)
        sendAll([UInt8](repeating: 1, count: 4_096), to: qemu)
        #expect(reader.next()?.uncompressedBytes == 4_096)
        #expect(link.delay > .seconds(3_600))
        sendAll([2], to: qemu)
        Thread.detachNewThread {
            usleep(20_000)
            link.limit(to: nil)
        }
        #expect(reader.next()?.uncompressedBytes == 1)
        reader.stop()
        #expect(reader.next() == nil && receiveAll(1, from: qemu).isEmpty)
    }

    @Test("The level rises while blocks are ready in time, and a level that was too slow is tried ever more rarely")
    func level() {
        var level = CompressionLevel()
        var blocksAt: [Int32: Int] = [:]
        for _ in 0..<1_000 * CompressionLevel.windowBlocks {
            blocksAt[level.value, default: 0] += 1
            level.record(isLate: level.value > 3)
        }
        #expect(blocksAt[1] == CompressionLevel.windowBlocks)
        #expect((2...50).contains(blocksAt[6] ?? 0), "\(blocksAt)")
    }

    @Test(
        "The queue holds a fixed time of the link, however well the data compresses",
        arguments: [(1e6, 1.0, 128), (60e6, 1.0, 703), (60e6, 0.01, 2_048), (10e9, 1.0, 8_192)])
    func queueSize(sentBytes: Double, share: Double, kibibytes: Int) {
        let totals = StreamTotals(uncompressedBytes: UInt64(sentBytes / share), sentBytes: UInt64(sentBytes))
        let size = QueueSize(totals: totals, in: .seconds(1))
        #expect((size.blockBytes * size.blockCount) >> 10 == kibibytes)
    }

    @Test("A sample of a process reflects its resident, non-zero memory")
    func memorySample() throws {
        let child = Process()
        let (input, output) = (Pipe(), Pipe())
        let script = """
            import mmap, os
            memory = mmap.mmap(-1, 1 << 30)
            for offset in range(0, 1 << 30, 1 << 20):
                memory[offset:offset + 16384] = os.urandom(2048) * 4 + bytes(8192)
            # These get lower addresses, and fill the first pages of the process's list of mappings.
            others = [mmap.mmap(-1, 1 << 21) for _ in range(200)]
            print(flush=True)
            input()
            """
        (child.executableURL, child.arguments) = (URL(filePath: "/usr/bin/python3"), ["-c", script])
        (child.standardInput, child.standardOutput) = (input, output)
        try child.run()
        defer { child.terminate() }
        try #require(try output.fileHandleForReading.read(upToCount: 1) != nil)
        func residentPages() throws -> Substring {
            try String(contentsOfFile: "/proc/\(child.processIdentifier)/statm", encoding: .utf8).split(separator: " ")[1]
        }
        let before = try #require(Int(residentPages()))
        let sample = try #require(try MemorySample(process: child.processIdentifier))
        #expect((0.25...0.27).contains(sample.compressedShare) && sample.bytesPerSecond > 0, "\(sample)")
        #expect(try #require(Int(residentPages())) < before + 1_000)
    }
}

import Foundation
import NBDClient
import Processes
import TestSupport
import Testing

/// The reader against `qemu-nbd`.
@Suite("NBD reader") struct NBDReaderTests {
    /// A sparse 4 TiB disk with the dirty bitmap `dirty`. Its first 64 KiB were written before the bitmap was added.
    private struct Export {
        let socket: String
        let server: pid_t
    }

    private static let farOffset: UInt64 = 3 << 40

    private func withExport(_ body: (Export) throws -> Void) async throws {
        let directory = try TemporaryPath.directory("nbd")
        let script = """
            cd \(directory)
            qemu-img create -q -f qcow2 disk 4T
            qemu-io -c 'write -P 1 0 64k' disk
            qemu-img bitmap --add disk dirty
            qemu-io -c 'write -P 2 128k 64k' -c 'write -P 3 \(Self.farOffset) 128k' disk
            qemu-nbd --fork --persistent --read-only --bitmap dirty --export-name root --socket $PWD/socket --pid-file pid disk >log 2>&1
            """
        let result = try await Program(["sh", "-ec", script], timeout: .seconds(60)).run()
        try #require(result.isSuccess, "\(result.text)")
        let text = try String(contentsOfFile: directory.path + "/pid", encoding: .utf8)
        let server = try #require(pid_t(text.trimmingCharacters(in: .newlines)))
        defer { kill(server, SIGKILL) }
        try body(Export(socket: directory.path + "/socket", server: server))
    }

    private func read(_ reader: NBDReader, at offset: UInt64, count: Int) throws -> [UInt8] {
        var bytes = [UInt8](repeating: 0xff, count: count)
        try bytes.withUnsafeMutableBytes { try reader.read(at: offset, into: $0) }
        return bytes
    }

    @Test("it reads data and holes at any offset, and lists the dirty ranges")
    func readsAndLists() async throws {
        try await withExport { export in
            let reader = try NBDReader(path: export.socket, export: "root", user: getuid(), bitmap: "dirty")
            #expect(reader.byteCount == 4 << 40)
            let bytes = try read(reader, at: 65_534, count: 65_541)
            #expect(bytes == [1, 1] + [UInt8](repeating: 0, count: 65_536) + [2, 2, 2])
            try #require(reader.knowsChanges)
            let expected: [Range<UInt64>] = [131_072..<196_608, Self.farOffset..<Self.farOffset + 131_072]
            #expect(try reader.changes() == expected)
        }
    }

    @Test("a batch returns its ranges in sequence, and a failed batch ends the connection")
    func batches() async throws {
        try await withExport { export in
            let reader = try NBDReader(path: export.socket, export: "root", user: getuid())
            let ranges: [Range<UInt64>] = [Self.farOffset..<Self.farOffset + 1, 65_535..<65_537, 131_072..<131_075]
            #expect(try reader.read(ranges) == [[3], [1, 0], [2, 2, 2]])
            #expect(throws: NBDReaderError.self) { try reader.read(ranges + [reader.byteCount..<reader.byteCount + 1]) }
            #expect(throws: NBDReaderError.self) { try reader.read(ranges) }
        }
    }

    @Test("a read that overlaps a released range fails")
    func releases() async throws {
        try await withExport { export in
            let reader = try NBDReader(path: export.socket, export: "root", user: getuid())
            // Ignored, because there is no handler yet.
            reader.release(0..<100)
            reader.onRelease { _ in }
            let starts: [UInt64] = [30, 10, 50]
            for start in starts { reader.release(start..<start + 2) }
            for start in starts {
                #expect(throws: NBDReaderError.released) { try read(reader, at: start - 1, count: 4) }
                #expect(throws: NBDReaderError.released) { try reader.read([start + 1..<start + 3]) }
                #expect(try reader.read([start - 1..<start, start + 2..<start + 3]) == [[1], [1]])
            }
        }
    }

    @Test("a missing bitmap is reported, and a rejected read leaves the connection usable")
    func recoverableErrors() async throws {
        try await withExport { export in
            let reader = try NBDReader(path: export.socket, export: "root", user: getuid(), bitmap: "other")
            #expect(!reader.knowsChanges)
            #expect(throws: NBDReaderError.self) { try read(reader, at: reader.byteCount - 1, count: 2) }
            #expect(try read(reader, at: 0, count: 2) == [1, 1])
        }
    }

    @Test("it rejects an unknown export and a server of another user")
    func refusals() async throws {
        try await withExport { export in
            #expect(throws: NBDReaderError.self) { try NBDReader(path: export.socket, export: "other", user: getuid()) }
            #expect(throws: NBDReaderError.self) { try NBDReader(path: export.socket, export: "root", user: getuid() + 1) }
        }
    }

    @Test("reads fail for good once the server has hung or exited", arguments: [SIGSTOP, SIGKILL])
    func lostServer(signal: Int32) async throws {
        try await withExport { export in
            let reader = try NBDReader(path: export.socket, export: "root", user: getuid(), timeoutSeconds: 5)
            kill(export.server, signal)
            // The signal is delivered asynchronously, so a few reads can still succeed.
            #expect(throws: NBDReaderError.self) { for _ in 0..<100_000 { _ = try read(reader, at: 0, count: 512) } }
            kill(export.server, SIGCONT)
            #expect(throws: NBDReaderError.self) { try read(reader, at: 0, count: 512) }
        }
    }
}

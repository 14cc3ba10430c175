import Foundation
import SCSI
import SeededRandom
import Testing

@testable import DataPathServer
@testable import EmulatedDisks

/// Goal: with Linux AIO, each command on a real file completes once and in full, and a reset still waits for it.
@Suite(.timeLimit(.minutes(2)))
final class AIOQueueTests {
    private final class Command: SessionCommand {
        let memory: AlignedBuffer
        private(set) var status: SCSIStatus?
        init(_ memory: AlignedBuffer) { self.memory = memory }
        override func answered(_ answer: Answer?) { status = answer?.status }
    }

    /// `/tmp` can be in memory.
    private let path = "/var/tmp/apus-aio-\(UUID().uuidString.prefix(8)).img"
    private let connection: BackendConnection
    private let blockByteCount: Int

    init() async throws {
        let id = try await LocalDiskStore.create(at: path, byteCount: 4 << 20).id
        let backend = try LocalBackend(path: path, id: id)
        blockByteCount = backend.properties.blockByteCount
        connection = try BackendConnection { backend }
        try run { if case .ready = connection.loginState(after: .zero) { true } else { false } }
    }
    deinit { unlink(path) }

    /// Calls the connection only for events, so that a lost wakeup fails the test.
    private func run(until isDone: () -> Bool) throws {
        while !isDone() {
            var interest = connection.interest
            let count = poll(&interest, 1, 90_000)
            if count < 0, errno == EINTR { continue }
            try #require(count == 1)
            connection.exchange(interest.revents)
        }
    }

    private func start(_ kind: BlockCommand, page: Int, pageCount: Int = 1, filling byte: UInt8 = 0xff) throws -> Command {
        let command = Command(AlignedBuffer([UInt8](repeating: byte, count: pageCount * 4_096)))
        let blocks = 4_096 / blockByteCount
        let block = kind.descriptorBlock(at: UInt64(page * blocks), count: UInt32(pageCount * blocks))
        try #require(connection.send(command, block, on: .zero, memory: command.memory.bytes, kind == .read ? .fromDevice : .toDevice))
        return command
    }

    @Test("Commands beyond the depth of the queue, in holes and on cached pages complete before a reset", arguments: UInt64(0)..<2)
    func writesAndReads(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        // The kernel rejects a write with RWF_NOWAIT if it must allocate a block or invalidate the page cache.
        try #require(truncate(path, 8 << 20) == 0)
        _ = try LocalFile(path, flags: O_RDONLY).read(at: LocalDiskStore.dataOffset, count: 64 << 10)
        let pages = (0..<AIOQueue.depth + 20).map { $0 * 12 + random.below(12) }
        for _ in 0..<2 {
            let bytes = pages.map { _ in UInt8(1 + random.below(254)) }
            let writes = try zip(pages, bytes).map { try start(.write, page: $0, filling: $1) }
            #expect(connection.interest.events & Int16(POLLOUT) != 0, "the file system of /var/tmp must support direct I/O")
            var isCompleteAtReset: Bool?
            _ = connection.resetLogicalUnit(.zero) { isCompleteAtReset = $0 == .complete && writes.allSatisfy { $0.status == .good } }
            try run { isCompleteAtReset != nil }
            #expect(isCompleteAtReset == true)
            let reads = try pages.map { try start(.read, page: $0) }
            try run { reads.allSatisfy(\.isOver) }
            #expect(zip(reads, writes).allSatisfy { $0.status == .good && Data($0.memory.bytes) == Data($1.memory.bytes) })
        }
        connection.close()
    }

    @Test("A read across the end of a truncated file fails")
    func shortRead() throws {
        try #require(truncate(path, off_t(LocalDiskStore.dataOffset) + 8_192) == 0)
        let reads = try (0..<3).map { try start(.read, page: $0, pageCount: 2) }
        try run { reads.allSatisfy(\.isOver) }
        #expect(reads.map(\.status) == [.good, .checkCondition, .checkCondition])
        connection.close()
    }
}

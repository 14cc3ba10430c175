import Executors
import Foundation

/// Copies a disk that is in use (decision 0082).
///
/// Each user of the disk must send every write both to the source and to this object, in any order. A chunk is read from the source
/// once, before the first write to it is applied. The destination therefore gets every write after the data that it replaces.
///
/// The first failure ends the copy, and all later requests fail at once.
public actor LiveCopy: ImageBytes {
    /// Why the destination is incomplete.
    public struct Failure: Error, CustomStringConvertible {
        let reason: String
        public var description: String { "Failed to copy a disk: \(reason) Check both volumes with apus disk list, and try again." }
    }

    /// Returns the data of a read, and nothing for other requests.
    private typealias Request = Task<[UInt8], Never>

    private nonisolated let source, destination: any ImageBytes
    private let chunkSize: UInt64
    private let timeout: Duration
    /// One bit for each chunk that the destination has.
    private var copied: [UInt64]
    private var pending: [UUID: (chunks: Range<UInt64>, request: Request)] = [:]
    private var failure: (any Error)?
    /// The clients that have yet to disconnect in ``finish(clientCount:detaching:)``.
    private var detachingCount = 0

    private static let stepSize: UInt64 = 1 << 20
    private static let parallelSteps = 8

    /// - Parameters:
    ///   - chunkSize: A multiple of both block sizes. Users that connect at different times must not share a chunk.
    ///   - timeout: How long a user's request waits before the copy fails.
    public init(of source: any ImageBytes, to destination: any ImageBytes, chunkSize: UInt64, timeout: Duration) {
        precondition(source.byteCount <= destination.byteCount, "\(source.byteCount) bytes for a disk of \(destination.byteCount)")
        (self.source, self.destination, self.chunkSize, self.timeout) = (source, destination, chunkSize, timeout)
        copied = [UInt64](repeating: 0, count: Int(source.byteCount / chunkSize / 64) + 1)
    }

    /// Accepts the writes of NBD clients. Returns when the socket exists.
    ///
    /// - Returns: The server. Cancel it to end the copy.
    public nonisolated func listen(at path: String, for user: uid_t) async throws -> Task<Void, Never> {
        let (started, start) = AsyncStream.makeStream(of: Void.self)
        let server = Task {
            defer { start.finish() }
            let nbd = ImageServer(self, offersBlockStatus: false) { await self.noteDisconnect(isOrderly: $0) }
            do {
                try await ImageSocket.serve(nbd, at: path, for: user) {
                    start.yield()
                    await waitForCancellation()
                }
                await fail(CancellationError())
            } catch { await fail(error) }
        }
        for await _ in started { return server }
        server.cancel()
        throw await failure ?? CancellationError()
    }

    /// Copies all remaining chunks, and flushes the destination. Call it when all users send their writes.
    ///
    /// After a failure or cancellation, it does not wait for the commands in progress.
    public func run(progress: @Sendable (UInt64) -> Void) async throws {
        var steps: [Request] = []
        for offset in stride(from: 0, to: byteCount, by: Int(Self.stepSize)) {
            if steps.count == Self.parallelSteps { try await wait(for: steps.removeFirst()) }
            let chunks = chunks(at: offset, count: min(Self.stepSize, byteCount - offset))
            steps.append(enqueue(chunks) { try await self.copyMissing(chunks) })
            progress(offset)
        }
        for step in steps { try await wait(for: step) }
        try await flush()
    }

    /// Verifies that the destination has every write, and flushes it. Call it after ``run(progress:)``.
    ///
    /// - Parameter detach: Makes the clients write to the destination themselves, and disconnect.
    public func finish(clientCount: Int, detaching detach: @Sendable () async throws -> Void) async throws {
        try check()
        detachingCount = clientCount
        try await detach()
        // A client that lost its connection has dropped writes. Only an orderly disconnect proves that it did not.
        if await !poll(within: timeout, every: .milliseconds(2), until: { detachingCount == 0 || failure != nil }) {
            try Task.checkCancellation()
            fail(Failure(reason: "QEMU did not close its connection to the copy."))
        }
        try check()
        try await flush()
    }

    private func noteDisconnect(isOrderly: Bool) {
        guard isOrderly, detachingCount > 0 else { return fail(Failure(reason: "QEMU disconnected before the copy was complete.")) }
        detachingCount -= 1
    }

    // MARK: Requests of the users

    public nonisolated var byteCount: UInt64 { source.byteCount }
    public nonisolated var blockByteCount: Int { destination.blockByteCount }

    /// Clients read only to complete a partial block.
    public func read(at offset: UInt64, count: Int) async throws -> [UInt8] {
        let chunks = chunks(at: offset, count: UInt64(count))
        let request = enqueueRead(chunks) {
            try await self.copyMissing(chunks)
            return try await self.destination.read(at: offset, count: count)
        }
        return try await wait(for: request, until: .now + timeout)
    }

    public func write(_ bytes: [UInt8], at offset: UInt64) async throws {
        try await change(at: offset, count: UInt64(bytes.count)) { try await self.destination.write(bytes, at: offset) }
    }

    public func zero(at offset: UInt64, count: UInt64) async throws {
        try await change(at: offset, count: count) { try await self.destination.zero(at: offset, count: count) }
    }

    /// Does nothing: the source is the valid copy until ``finish(clientCount:detaching:)`` has flushed the destination.
    public func synchronize() {}

    private func change(at offset: UInt64, count: UInt64, _ apply: @escaping @Sendable () async throws -> Void) async throws {
        let chunks = chunks(at: offset, count: count)
        let partial = [offset, offset + count].filter { !$0.isMultiple(of: chunkSize) }.map { $0 / chunkSize }
        let request = enqueue(chunks) {
            for chunk in partial { try await self.copyMissing(chunk..<chunk + 1) }
            try await apply()
            await self.markCopied(chunks)
        }
        try await wait(for: request, until: .now + timeout)
    }

    // MARK: Chunks

    private func chunks(at offset: UInt64, count: UInt64) -> Range<UInt64> {
        offset / chunkSize..<(offset + count + chunkSize - 1) / chunkSize
    }
    private func isCopied(_ chunk: UInt64) -> Bool { copied[Int(chunk / 64)] & (1 << (chunk % 64)) != 0 }
    private func markCopied(_ chunks: Range<UInt64>) { for chunk in chunks { copied[Int(chunk / 64)] |= 1 << (chunk % 64) } }

    private func copyMissing(_ chunks: Range<UInt64>) async throws {
        while let first = chunks.first(where: { !isCopied($0) }) {
            let end = (first..<chunks.upperBound).first { isCopied($0) } ?? chunks.upperBound
            let (offset, count) = (first * chunkSize, min(end * chunkSize, byteCount) - first * chunkSize)
            let bytes = try await source.read(at: offset, count: Int(count))
            try check()
            if bytes.isAllZero {
                try await destination.zero(at: offset, count: count)
            } else {
                try await destination.write(bytes, at: offset)
            }
            markCopied(first..<end)
        }
    }

    // MARK: Ordering

    private func flush() async throws { try await wait(for: enqueue(0..<0) { try await self.destination.synchronize() }) }

    private func enqueue(_ chunks: Range<UInt64>, _ work: @escaping @Sendable () async throws -> Void) -> Request {
        enqueueRead(chunks) {
            try await work()
            return []
        }
    }

    /// Runs `work` after the earlier requests for the same chunks. It is no child task, because a SCSI write outlasts its cancellation.
    private func enqueueRead(_ chunks: Range<UInt64>, _ work: @escaping @Sendable () async throws -> [UInt8]) -> Request {
        let (id, earlier) = (UUID(), pending.values.filter { failure == nil && $0.chunks.overlaps(chunks) }.map(\.request))
        let request = Request {
            defer { pending[id] = nil }
            for request in earlier { _ = await request.value }
            do {
                try check()
                return try await work()
            } catch {
                fail(Failure(reason: "\(error)"))
                return []
            }
        }
        pending[id] = (chunks, request)
        return request
    }

    /// Without a deadline, the timeouts of the two disks apply.
    @discardableResult
    private func wait(for request: Request, until deadline: ContinuousClock.Instant? = nil) async throws -> [UInt8] {
        while true {
            // Another request can fail in the meantime.
            let result = await request.value(until: .now + .milliseconds(250))
            if Task.isCancelled { fail(CancellationError()) }
            if result == nil, let deadline, ContinuousClock.now >= deadline {
                fail(
                    Failure(
                        reason: "A write did not complete in \(timeout.components.seconds) s, so the copy was aborted to unblock the guest."
                    ))
            }
            try check()
            if let result { return result }
        }
    }

    private func check() throws { if let failure { throw failure } }

    private func fail(_ error: any Error) {
        guard failure == nil else { return }
        failure = error
        for entry in pending.values { entry.request.cancel() }
    }
}

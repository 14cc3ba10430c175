import Foundation

/// Reads a stream from a socket as blocks, and compresses those that wait for the link (decision 0146).
///
/// The sender never waits for compression: it gets each block in the form that is ready. So the link stays busy, and a block that finds
/// the queue empty, such as an urgent page, leaves at once. Call ``stop()`` to end the reader's threads.
// Sendable because `condition` protects all variables.
public final class BlockReader: @unchecked Sendable {
    private static let workerCount = min(ProcessInfo.processInfo.activeProcessorCount, 8)
    /// The share of one CPU that compression uses if none is idle. That suffices for a slow link between sites.
    static let busyHostCPUShare = 0.05

    private let socket: Int32
    private let link: StreamLink
    private let idleCPUs: @Sendable () -> Int
    private let condition = NSCondition()
    private let fullBlocks = DispatchSemaphore(value: 0)
    private let limitChanges: DispatchSemaphore
    private var queue: BlockQueue
    private var hasWorkers = false
    private var runningWorkers = 0
    private var isWatchingCPUs = false
    private var restsUntil = ContinuousClock.now
    private var hasInputEnded = false
    private var isStopped = false
    private var readError: Int32?

    /// Starts to read.
    ///
    /// - Parameters:
    ///   - socket: A connected socket. The reader uses a duplicate.
    ///   - link: Limits and counts the blocks.
    public convenience init(socket: Int32, link: StreamLink, allowsCompression: Bool) {
        self.init(socket: socket, link: link, allowsCompression: allowsCompression, idleCPUs: IdleCPUs.count)
    }

    init(socket: Int32, link: StreamLink, allowsCompression: Bool, idleCPUs: @escaping @Sendable () -> Int) {
        self.socket = fcntl(socket, F_DUPFD_CLOEXEC, 0)
        if self.socket < 0 { (hasInputEnded, readError) = (true, errno) }
        (self.link, self.idleCPUs) = (link, idleCPUs)
        limitChanges = link.observeLimit()
        queue = BlockQueue(allowsCompression: allowsCompression)
        if !hasInputEnded { Thread.detachNewThread { [self] in read() } }
    }

    deinit { close(socket) }

    /// The error that has ended the input.
    public var problem: String? { condition.withLock { readError }.map { String(cString: strerror($0)) } }

    /// Waits for data and for the bandwidth limit. Returns nil after the last block, or after ``stop()``.
    public func next() -> OutgoingBlock? {
        condition.lock()
        defer { condition.unlock() }
        while !isStopped, !(hasInputEnded && queue.isEmpty) {
            let delay = queue.isEmpty ? .zero : link.delay
            if delay > .zero {
                queue.note(.link)
                condition.unlock()
                _ = limitChanges.wait(timeout: .now() + delay / .seconds(1))
                condition.lock()
            } else if let (block, totals) = queue.take() {
                link.record(totals)
                condition.broadcast()
                return block
            } else {
                condition.wait()
            }
        }
        return nil
    }

    /// Releases a block that has been sent.
    public func finish(_ block: OutgoingBlock, limitedBy bottleneck: Bottleneck?) {
        condition.withLock {
            queue.recycle(block.block)
            if let bottleneck { queue.note(bottleneck) }
        }
    }

    /// Discards the queue, shuts the socket down and ends the threads.
    public func stop() {
        condition.withLock {
            isStopped = true
            condition.broadcast()
        }
        shutdown(socket, Int32(SHUT_RDWR))
        limitChanges.signal()
        for _ in 0..<Self.workerCount { fullBlocks.signal() }
    }

    // MARK: Threads

    private func read() {
        while let block = waitForInputAndSpace() {
            let space = block.freeSpace
            let count = recv(socket, space.baseAddress, space.count, Int32(MSG_DONTWAIT))
            let error = count < 0 && errno != EAGAIN && errno != EINTR ? errno : nil
            let hasEnded = count == 0 || error != nil
            condition.withLock {
                queue.endFilling(block, addedBytes: max(count, 0))
                (hasInputEnded, readError) = (hasEnded, error)
                if block.isFull, queue.isCompressing { wakeWorker() }
            }
            condition.broadcast()
            if hasEnded { return }
        }
    }

    private func waitForInputAndSpace() -> Block? {
        var input = pollfd(fd: socket, events: Int16(POLLIN), revents: 0)
        poll(&input, 1, -1)
        condition.lock()
        defer { condition.unlock() }
        while !isStopped {
            if let block = queue.beginFilling() { return block }
            condition.wait()
        }
        return nil
    }

    private func wakeWorker() {
        if !hasWorkers {
            for _ in 0..<Self.workerCount { Thread.detachNewThread { [self] in compress() } }
            hasWorkers = true
        }
        fullBlocks.signal()
    }

    private func compress() {
        let compressor = BlockCompressor()
        while let (block, level) = waitForBlockAndCPU() {
            let start = threadCPUTime()
            let count = compressor.compress(block.content, into: block.compressedSpace, level: level)
            let rest = (threadCPUTime() - start) * (1 / Self.busyHostCPUShare - 1)
            condition.withLock {
                block.compression = count.map { .done(byteCount: $0) } ?? .useless
                (runningWorkers, restsUntil) = (runningWorkers - 1, .now + rest)
            }
        }
    }

    /// Returns nil after ``stop()``.
    private func waitForBlockAndCPU() -> (block: Block, level: Int32)? {
        while true {
            let hasIdleCPU = idleCPUs() > 0
            condition.lock()
            defer { condition.unlock() }
            guard !isStopped else { return nil }
            if hasIdleCPU || runningWorkers == 0 && restsUntil <= .now, let work = queue.beginCompressing() {
                runningWorkers += 1
                return work
            }
            // One thread suffices to notice an idle CPU.
            let watchesCPUs = queue.nextToCompress != nil && !isWatchingCPUs
            if watchesCPUs { isWatchingCPUs = true }
            condition.unlock()
            _ = fullBlocks.wait(timeout: watchesCPUs ? .now() + .microseconds(500) : .distantFuture)
            condition.lock()
            if watchesCPUs { isWatchingCPUs = false }
        }
    }
}

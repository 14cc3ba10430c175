import CCorosync
import Executors
import Glibc

/// Membership in a closed process group (CPG): messages reach all members in one order, each sender's own included.
///
/// Messages are delivered with or without quorum, so whoever acts on them asks ``Votequorum`` first. The membership lasts until
/// ``leave()``, until the last reference is gone, or until the event ``ProcessGroupEvent/lost(_:)``; it is never renewed by itself,
/// because what was missed meanwhile is for the owner to find out. The owner then joins again with ``join(_:limits:on:within:)``.
///
/// Sending and receiving never block, so they can share the thread of the owner. ``GroupConnection`` makes the calls that wait for Corosync.
public actor ProcessGroup {
    public nonisolated let name: String
    /// For one reader.
    public nonisolated let events: CorosyncEvents<ProcessGroupEvent>
    /// More than this is sent by nobody in one piece: above 1,047,552 bytes (cpg_max_atomic_msgsize_get(3)) libcpg cuts messages up and
    /// sleeps between the pieces.
    public static let maximumMessageByteCount = 1_000_000

    private enum State {
        case opening
        case open(GroupConnection.Handle, DescriptorWatch)
        case closed
    }
    // A handle of libqb belongs to one thread at a time. This thread has it while the state is `open`, and `connection` before and after.
    private nonisolated let executor: ThreadExecutor
    private nonisolated let connection = GroupConnection()
    private nonisolated let outlet: EventOutlet<ProcessGroupEvent>
    private var state = State.opening
    private var line: [WaitingMessage] = []
    /// Exists while the first message in line waits to be tried again.
    private var retry: Task<Void, Never>?
    private var isHeld = false

    private struct WaitingMessage {
        var bytes: [UInt8]
        var limit: Duration
        var deadline: ContinuousClock.Instant
        /// nil for one whose sender does not wait.
        var continuation: CheckedContinuation<Result<Void, CorosyncError>, Never>?
    }

    public nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

    private init(name: String, limits: EventLimits, executor: ThreadExecutor) {
        self.name = name
        self.executor = executor
        outlet = EventOutlet(limits: limits)
        events = outlet.events
    }

    /// Connects and joins, trying until the deadline while Corosync is not running or is starting.
    ///
    /// - Parameters:
    ///   - name: 1 to 127 bytes; a group exists while it has members.
    ///   - limits: How far the reader of ``events`` may fall behind.
    ///   - executor: The thread that sends and receives. An owner that passes its own saves two thread switches per message.
    /// - Throws: ``CorosyncError/notConnected(after:_:)``, ``CorosyncError/refused(call:_:)`` at once for want of permission.
    public static func join(
        _ name: String, limits: EventLimits = EventLimits(), on executor: ThreadExecutor, within limit: Duration = .seconds(10)
    ) async throws(CorosyncError) -> ProcessGroup {
        guard (1...Int(CPG_MAX_NAME_LENGTH - 1)).contains(name.utf8.count), !name.utf8.contains(0) else { throw .invalidName(name) }
        let group = ProcessGroup(name: name, limits: limits, executor: executor)
        do throws(CorosyncError) {
            try await withDeadline("cpg_join", limit) { deadline throws(CorosyncError) in
                try await group.open(limit: limit, until: deadline)
            }
        } catch {
            // The connection may be blocked in a call; whatever comes of it is closed when it returns.
            Task { await group.close(nil) }
            throw error
        }
        return group
    }

    /// Sends one message to all members. Returns when Corosync has taken it; it is delivered when it comes back as an event.
    ///
    /// Messages of a caller that waits for each call keep their order; calls made side by side have none. During a change of
    /// membership Corosync may take a message and deliver it seconds later, so commands need deadlines of their own.
    /// - Throws: ``CorosyncError/busy(call:after:)`` when the queue stayed full: not sent. ``CorosyncError/noAnswer(call:after:)``
    ///   and ``CorosyncError/cancelled(call:)``: it may have been sent. ``CorosyncError/tooLarge(byteCount:limit:)``.
    public nonisolated func send(_ bytes: [UInt8], within limit: Duration = .seconds(5)) async throws(CorosyncError) {
        guard bytes.count <= Self.maximumMessageByteCount else {
            throw .tooLarge(byteCount: bytes.count, limit: Self.maximumMessageByteCount)
        }
        try await withDeadline("cpg_mcast_joined", limit) { deadline throws(CorosyncError) in
            try await self.multicast(bytes, limit: limit, until: deadline)
        }
    }

    /// Hands one message over without waiting until Corosync has taken it. Messages that are handed over one after the other keep their
    /// order.
    ///
    /// If Corosync does not accept the message within the limit, ``events`` ends with ``ProcessGroupEvent/lost(_:)``.
    public func post(_ bytes: [UInt8], within limit: Duration = .seconds(10)) {
        wait(WaitingMessage(bytes: bytes, limit: limit, deadline: .now + limit, continuation: nil))
    }

    /// Keeps messages back, or lets them go.
    ///
    /// While a new ring is synchronised Corosync takes none; one that waits for it keeps its main loop turning, at real-time priority. Where
    /// several share a few processors none of them gets on then. ``VotequorumEvent`` tells when that time begins and ends.
    public func hold(_ isHeld: Bool) {
        guard self.isHeld != isHeld else { return }
        self.isHeld = isHeld
        guard !isHeld else { return }
        // Corosync had no chance to take them meanwhile.
        let now = ContinuousClock.now
        for place in line.indices where line[place].continuation == nil { line[place].deadline = now + line[place].limit }
        if retry == nil { sendLine() }
    }

    /// Leaves; the others see the reason `left`. ``events`` ends. Returns at once when Corosync does not answer.
    public nonisolated func leave(within limit: Duration = .seconds(2)) async {
        do throws(CorosyncError) {
            try await withDeadline("cpg_leave", limit) { _ throws(CorosyncError) in await self.leaveAndClose() }
        } catch {
            // A hung Corosync: the events end nevertheless, and the connection closes when the call returns.
            outlet.finish(nil)
        }
    }

    // MARK: On the thread

    private func open(limit: Duration, until deadline: ContinuousClock.Instant) async throws(CorosyncError) {
        let handle = try await connection.join(name, delivering: outlet, limit: limit, until: deadline)
        guard case .opening = state else {
            connection.finalize(handle)
            throw .closed(call: "cpg_join")
        }
        let watch = executor.watch(
            handle.descriptor, onReadable: { [weak self] in self?.assumeIsolated { $0.dispatch() } },
            onEnd: { [connection] in connection.finalize(handle) })
        state = .open(handle, watch)
    }

    /// Waits in line: one message at a time is tried, so that many senders keep their order and do not crowd Corosync when it is busy.
    private func multicast(_ bytes: [UInt8], limit: Duration, until deadline: ContinuousClock.Instant) async throws(CorosyncError) {
        let result: Result<Void, CorosyncError> = await withCheckedContinuation { continuation in
            wait(WaitingMessage(bytes: bytes, limit: limit, deadline: deadline, continuation: continuation))
        }
        try result.get()
    }

    private func wait(_ message: WaitingMessage) {
        line.append(message)
        if line.count == 1 { sendLine() }
    }

    private func settle(_ message: WaitingMessage, _ result: Result<Void, CorosyncError>) {
        if let continuation = message.continuation { return continuation.resume(returning: result) }
        if case .failure(let error) = result { close(error) }
    }

    private func sendLine() {
        while !isHeld, let next = line.first, let result = attempt(next) {
            line.removeFirst()
            settle(next, result)
        }
        guard !isHeld, !line.isEmpty else { return }
        // Busy: those behind cannot do better.
        expireLine()
        guard !line.isEmpty else { return }
        retry = Task {
            // A cancelled sleep would only be a shorter one.
            await pause(for: .milliseconds(1))
            retry = nil
            sendLine()
        }
    }

    /// Tells those whose time is over, wherever they stand.
    private func expireLine() {
        let now = ContinuousClock.now
        let late = line.filter { $0.deadline <= now }
        guard !late.isEmpty else { return }
        line.removeAll { $0.deadline <= now }
        for message in late { settle(message, .failure(.busy(call: "cpg_mcast_joined", after: message.limit))) }
    }

    /// - Returns: nil when the message has to be tried again.
    private func attempt(_ message: WaitingMessage) -> Result<Void, CorosyncError>? {
        let call = "cpg_mcast_joined"
        guard case .open(let handle, _) = state else { return .failure(.closed(call: call)) }
        guard message.bytes.count <= Self.maximumMessageByteCount else {
            return .failure(.tooLarge(byteCount: message.bytes.count, limit: Self.maximumMessageByteCount))
        }
        // Also when it waited behind others: a late message is worse than none.
        guard ContinuousClock.now < message.deadline else { return .failure(.busy(call: call, after: message.limit)) }
        guard handle.isWritable else { return nil }
        let code = message.bytes.withUnsafeBytes { buffer in
            // libcpg only reads what the vector points to.
            var vector = iovec(iov_base: UnsafeMutableRawPointer(mutating: buffer.baseAddress), iov_len: buffer.count)
            return cpg_mcast_joined(handle.value, CPG_TYPE_AGREED, &vector, 1)
        }
        if code == CS_ERR_TRY_AGAIN { return nil }
        return code == CS_OK ? .success(()) : .failure(.refused(call: call, CorosyncCode(code)))
    }

    private func dispatch() {
        guard case .open(let handle, _) = state else { return }
        // Not all there is: under a flood that has no end, and messages of our own wait for the same thread. What is left keeps the
        // descriptor readable.
        var code = CS_OK
        for _ in 0..<128 where code == CS_OK { code = cpg_dispatch(handle.value, CS_DISPATCH_ONE_NONBLOCKING) }
        if let failure = outlet.failure {
            close(failure)
        } else if code != CS_OK && code != CS_ERR_TRY_AGAIN {
            close(.refused(call: "cpg_dispatch", CorosyncCode(code)))
        }
    }

    private func leaveAndClose() async {
        guard case .open(let handle, _) = state, !isHeld else { return close(nil) }
        await withCheckedContinuation { continuation in
            // In one step, so that this thread does not use the handle again, and the request precedes the end of the connection.
            connection.leave(name, handle) { continuation.resume() }
            close(nil)
        }
    }

    private func close(_ reason: CorosyncError?) {
        if case .open(_, let watch) = state { watch.end() }
        if case .closed = state { return }
        state = .closed
        outlet.finish(reason.map(ProcessGroupEvent.lost))
        retry?.cancel()
        isHeld = false
        sendLine()
    }
}

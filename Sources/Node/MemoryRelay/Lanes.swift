import CTCPWindow
import Foundation
import StreamCompression
import Synchronization

/// Parallel connections that carry the blocks of the source's QEMU, because one thread encrypts no more than one core can.
///
/// Each connection has a thread. They take turns with the blocks, so the blocks arrive in order without sequence numbers.
final class Lanes: Sendable {
    /// Unsent data in the kernel can no longer be compressed, and must drain while the guest is paused.
    private static let maxUnsentBytes: Int32 = 128 << 10

    private struct State {
        var carried: UInt64 = 0
        var isOver = false
        var problem: String?
    }
    private let state = Mutex(State())
    private let sessions: [TLSSession]
    private let local: LocalSocket
    /// nil at the destination.
    private let reader: BlockReader?
    /// Open for the lane whose turn it is.
    private let gates: [DispatchSemaphore]
    private let ended = DispatchSemaphore(value: 0)

    /// - Parameter sessions: The same ones as at the other end, in the same order; at least one.
    init(_ sessions: [TLSSession], local: LocalSocket, reader: BlockReader? = nil) {
        (self.sessions, self.local, self.reader) = (sessions, local, reader)
        gates = sessions.map { _ in DispatchSemaphore(value: 0) }
    }

    /// The bytes so far, before compression.
    var carried: UInt64 { state.withLock(\.carried) }
    /// QEMU has closed its end, or the stream is broken.
    var isOver: Bool { state.withLock(\.isOver) }
    var problem: String? { state.withLock(\.problem) }

    func begin() {
        for lane in sessions.indices {
            Thread.detachNewThread { [self] in
                if let reader { send(lane, from: reader) } else { receive(lane) }
                sessions[lane].finish(within: MemoryRelay.farewell)
                ended.signal()
            }
        }
        gates[0].signal()
    }

    /// Returns when all of it has left, or nobody takes it.
    func finish(within limit: Duration) {
        let end = DispatchTime.now() + limit / .seconds(1)
        for _ in sessions where ended.wait(timeout: end) == .timedOut {
            fail("the peer did not close the connection")
            ended.wait()
        }
    }

    private func send(_ lane: Int, from reader: BlockReader) {
        let session = sessions[lane]
        var maxUnsentBytes = Self.maxUnsentBytes
        setsockopt(session.socket, Int32(IPPROTO_TCP), TCP_NOTSENT_LOWAT, &maxUnsentBytes, socklen_t(MemoryLayout<Int32>.size))
        var largestWindow = 0
        func nextBlock() -> OutgoingBlock? {
            let block = reader.next()
            if block == nil { end(reader.problem) }
            return block
        }
        while let block = inTurn(lane, nextBlock) {
            var bottleneck: Bottleneck?
            let problem = give(block.frame, session.socket) { bytes in
                let progress = session.write(bytes)
                if case .blocked = progress {
                    // The receive window shrinks only while the other relay leaves data unread.
                    let window = ctcp_peer_window(session.socket)
                    largestWindow = max(largestWindow, window)
                    bottleneck = window < largestWindow / 8 ? .receiver : .link
                }
                return progress
            }
            state.withLock { $0.carried += UInt64(block.uncompressedBytes) }
            reader.finish(block, limitedBy: bottleneck)
            if let problem { return fail(problem) }
        }
    }

    private func receive(_ lane: Int) {
        let decoder = BlockDecoder()
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: BlockHeader.maxBlockBytes, alignment: 4_096)
        defer { withExtendedLifetime(decoder) { buffer.deallocate() } }
        while true {
            var block: UnsafeRawBufferPointer?
            switch take(BlockHeader.byteCount, lane, buffer) {
            case .moved:
                do throws(BlockError) {
                    let header = try BlockHeader(UnsafeRawBufferPointer(buffer))
                    guard case .moved = take(header.payloadBytes, lane, buffer) else { throw .incomplete }
                    block = try decoder.decode(header, payload: UnsafeRawBufferPointer(rebasing: buffer[..<header.payloadBytes]))
                } catch { return fail("\(error)") }
            case .ended(let problem?): return fail(problem)
            default: break
            }
            let isGiven = inTurn(lane) { () -> Bool? in
                // All that was sent before has been given to QEMU.
                guard let block else {
                    end(nil)
                    return nil
                }
                if let problem = give(block, local.descriptor, local.write) {
                    fail(problem)
                    return nil
                }
                state.withLock { $0.carried += UInt64(block.count) }
                return true
            }
            guard isGiven != nil else { return }
        }
    }

    // MARK: Turns

    /// - Returns: nil when the stream is over.
    private func inTurn<Value>(_ lane: Int, _ body: () -> Value?) -> Value? {
        gates[lane].wait()
        defer { gates[(lane + 1) % gates.count].signal() }
        return isOver ? nil : body()
    }

    /// Closes the connection to QEMU, which wakes the threads that wait for it.
    private func end(_ problem: String?) {
        state.withLock { state in
            state.problem = state.isOver ? state.problem : problem
            state.isOver = true
        }
        if let reader { reader.stop() } else { shutdown(local.descriptor, Int32(SHUT_RDWR)) }
    }

    /// Also wakes the lanes that wait for the other relay or for their turn.
    private func fail(_ problem: String) {
        end(problem)
        for session in sessions { shutdown(session.socket, Int32(SHUT_RDWR)) }
        for gate in gates { gate.signal() }
    }

    // MARK: Bytes

    /// - Returns: What comes of it in the end; never ``Progress/blocked``.
    private func finished(_ socket: Int32, _ events: Int32, _ attempt: () -> Progress) -> Progress {
        while true {
            let progress = attempt()
            guard case .blocked = progress else { return progress }
            var waiting = pollfd(fd: socket, events: Int16(events), revents: 0)
            poll(&waiting, 1, -1)
        }
    }

    private func take(_ count: Int, _ lane: Int, _ room: UnsafeMutableRawBufferPointer) -> Progress {
        var done = 0
        while done < count {
            let rest = UnsafeMutableRawBufferPointer(rebasing: room[done..<count])
            switch finished(sessions[lane].socket, POLLIN, { sessions[lane].read(into: rest) }) {
            case .moved(let more): done += more
            case let ending: return done == 0 ? ending : .ended("\(BlockError.incomplete)")
            }
        }
        return .moved(done)
    }

    /// - Returns: Why not all of it could be given.
    private func give(_ bytes: UnsafeRawBufferPointer, _ socket: Int32, _ write: (UnsafeRawBufferPointer) -> Progress) -> String? {
        var rest = bytes[...]
        while !rest.isEmpty {
            switch finished(socket, POLLOUT, { write(UnsafeRawBufferPointer(rebasing: rest)) }) {
            case .moved(let count): rest = rest.dropFirst(count)
            case .ended(let problem): return problem ?? "the connection was closed"
            case .blocked: break
            }
        }
        return nil
    }
}

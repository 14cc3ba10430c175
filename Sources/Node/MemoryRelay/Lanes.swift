import Foundation
import Synchronization

/// Connections that carry side by side what the source's QEMU sends, because one thread encrypts no more than one core can.
///
/// Each has a thread of its own, and they take turns with the pieces. So these need no numbers, and arrive in their order.
final class Lanes: Sendable {
    /// More than QEMU writes at once.
    private static let pieceByteCount = 256 << 10

    private struct State {
        var carried: UInt64 = 0
        var isOver = false
        var problem: String?
    }
    private let state = Mutex(State())
    private let sessions: [TLSSession]
    private let local: LocalSocket
    /// Open for the lane whose turn it is.
    private let gates: [DispatchSemaphore]
    private let ended = DispatchSemaphore(value: 0)

    /// - Parameter sessions: The same ones as at the other end, in the same order; at least one.
    init(_ sessions: [TLSSession], local: LocalSocket) {
        (self.sessions, self.local) = (sessions, local)
        gates = sessions.map { _ in DispatchSemaphore(value: 0) }
    }

    /// Since the beginning.
    var carried: UInt64 { state.withLock(\.carried) }
    /// QEMU has closed its end, or the stream is broken.
    var isOver: Bool { state.withLock(\.isOver) }
    var problem: String? { state.withLock(\.problem) }

    func begin(isSender: Bool) {
        for lane in sessions.indices {
            Thread.detachNewThread { [self] in
                let room = UnsafeMutableRawBufferPointer.allocate(byteCount: Self.pieceByteCount + 4, alignment: 4_096)
                defer { room.deallocate() }
                if isSender { send(lane, room) } else { receive(lane, room) }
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

    private func send(_ lane: Int, _ room: UnsafeMutableRawBufferPointer) {
        let piece = UnsafeMutableRawBufferPointer(rebasing: room[4...])
        while true {
            let taken = inTurn(lane) { () -> Int? in
                switch finished(local.descriptor, POLLIN, { local.read(into: piece) }) {
                case .moved(let count):
                    state.withLock { $0.carried += UInt64(count) }
                    return count
                case .ended(let problem): end(problem)
                case .blocked: break
                }
                return nil
            }
            guard let taken else { return }
            room.storeBytes(of: UInt32(taken).bigEndian, as: UInt32.self)
            if let problem = give(room[..<(taken + 4)], sessions[lane].socket, sessions[lane].write) { return fail(problem) }
        }
    }

    private func receive(_ lane: Int, _ room: UnsafeMutableRawBufferPointer) {
        while true {
            let count: Int?
            switch take(4, lane, room) {
            case .moved: count = Int(UInt32(bigEndian: room.load(as: UInt32.self)))
            case .ended(let problem?): return fail(problem)
            default: count = nil
            }
            if let count {
                guard count <= Self.pieceByteCount else { return fail("received an oversized chunk of \(count) bytes") }
                guard case .moved = take(count, lane, room) else { return fail("a chunk is incomplete") }
            }
            let isGiven = inTurn(lane) { () -> Bool? in
                // All that was sent before has been given to QEMU.
                guard let count else {
                    end(nil)
                    return nil
                }
                if let problem = give(room[..<count], local.descriptor, local.write) {
                    fail(problem)
                    return nil
                }
                state.withLock { $0.carried += UInt64(count) }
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

    private func end(_ problem: String?) {
        state.withLock { state in
            state.problem = state.isOver ? state.problem : problem
            state.isOver = true
        }
    }

    /// Wakes the lanes that wait for the other end. Whoever waits for QEMU wakes when its connection is closed.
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
            case let ending: return done == 0 ? ending : .ended("a chunk is incomplete")
            }
        }
        return .moved(done)
    }

    /// - Returns: Why not all of it could be given.
    private func give(
        _ bytes: Slice<UnsafeMutableRawBufferPointer>, _ socket: Int32, _ write: (UnsafeRawBufferPointer) -> Progress
    ) -> String? {
        var rest = bytes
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

import Executors
import Foundation
import Synchronization
import UnixSockets

/// A connection to the control socket: questions and their answers, in any order, and what the data path tells by itself.
final class DataPathLine: Sendable {
    enum Outcome: Sendable {
        case answered(DataPathReply, [UInt8])
        case late
        case cancelled
        case lost(String)
    }
    private struct State {
        var received: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 256 << 10)
        /// The frames that the executor's thread has to send, or is sending.
        var queuedFrames = 0
        var lastNumber: UInt64 = 0
        var waiting: [UInt64: @Sendable (Outcome) -> Void] = [:]
        var status: DataPathStatus?
        var loss: String?
        var watch: DescriptorWatch?
    }
    /// A larger frame would hold the lock for too long.
    private static let largestDirectFrame = 16 << 10
    private let state = Mutex(State())
    private let executor = ThreadExecutor(label: "apus-datapath")
    private let descriptor: Int32
    private let onChange: @Sendable (DataPathStatus) -> Void

    init(_ path: String, onChange: @escaping @Sendable (DataPathStatus) -> Void) throws(DataPathError) {
        self.onChange = onChange
        descriptor = try Self.connect(path)
        let watch = executor.watch(
            descriptor, onReadable: { [weak self] in self?.receive() }, onEnd: { [descriptor] in Foundation.close(descriptor) })
        state.withLock { $0.watch = watch }
    }

    private static func connect(_ path: String) throws(DataPathError) -> Int32 {
        let descriptor: Int32
        do { descriptor = try UnixSocket.open(path) } catch { throw .socket(path: path, problem: "\(error)") }
        // A data path that takes nothing for so long hangs.
        var limit = timeval(tv_sec: 5, tv_usec: 0)
        setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
        return descriptor
    }

    var status: DataPathStatus? { state.withLock { $0.status } }
    var loss: String? { state.withLock { $0.loss } }

    func ask(_ request: DataPathRequest, data: [UInt8], within limit: Duration) async -> Outcome {
        let number = state.withLock { state in
            state.lastNumber += 1
            return state.lastNumber
        }
        defer { state.withLock { $0.waiting[number] = nil } }
        let outcome: Outcome? = await firstResult(within: limit) { finish in
            let loss = state.withLock { state in
                state.waiting[number] = finish
                return state.loss
            }
            if let loss { return finish(.lost(loss)) }
            if !Task.isCancelled { send(request, data, number) }
        }
        return outcome ?? (Task.isCancelled ? .cancelled : .late)
    }

    /// Sends a small frame on the caller's thread if the socket accepts it without blocking. The executor's thread sends the rest, in order.
    private func send(_ request: DataPathRequest, _ data: [UInt8], _ number: UInt64) {
        guard let bytes = try? DataPathFrame.bytes(number, request, data: data) else { return lose("a message cannot be encoded") }
        state.withLock { state in
            // The descriptor is closed only after the loss, which has also failed this request.
            guard state.loss == nil else { return }
            let isDirect = state.queuedFrames == 0 && bytes.count <= Self.largestDirectFrame
            // The executor's thread meets an error again, and reports it.
            let sent = isDirect ? max(Foundation.send(descriptor, bytes, bytes.count, Int32(MSG_NOSIGNAL | MSG_DONTWAIT)), 0) : 0
            guard sent < bytes.count else { return }
            state.queuedFrames += 1
            executor.run { self.send(bytes, from: sent) }
        }
    }

    /// On the executor's thread, as all below.
    private func send(_ bytes: [UInt8], from start: Int) {
        defer { state.withLock { $0.queuedFrames -= 1 } }
        guard loss == nil else { return }
        var sent = start
        while sent < bytes.count {
            let count = bytes.withUnsafeBytes {
                Foundation.send(descriptor, $0.baseAddress.map { $0 + sent }, bytes.count - sent, Int32(MSG_NOSIGNAL))
            }
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { return lose("sending a message failed: \(String(cString: strerror(errno)))") }
            sent += count
        }
    }

    private func receive() {
        let hasEnded = state.withLock { state in
            while true {
                let count = state.buffer.withUnsafeMutableBytes { recv(descriptor, $0.baseAddress, $0.count, Int32(MSG_DONTWAIT)) }
                guard count > 0 else { return count == 0 || errno != EAGAIN && errno != EINTR }
                state.received += state.buffer[..<count]
                if count < state.buffer.count { return false }
            }
        }
        do {
            while let frame = try state.withLock({ try DataPathFrame.next(from: &$0.received) }) {
                let reply = try frame.decoded(as: DataPathReply.self)
                if frame.number != 0 {
                    state.withLock { $0.waiting[frame.number] }?(.answered(reply, frame.data))
                } else if case .status(let status) = reply {
                    state.withLock { $0.status = status }
                    onChange(status)
                }
            }
        } catch { lose("it sent an invalid message: \(error)") }
        if hasEnded { lose("the process exited") }
    }

    private func lose(_ reason: String) {
        let (waiting, watch) = state.withLock { state in
            state.loss = state.loss ?? "the data path (apus-diskd) of this node is unavailable: \(reason)"
            defer { (state.waiting, state.watch) = ([:], nil) }
            return (state.waiting, state.watch)
        }
        watch?.end()
        for finish in waiting.values { finish(.lost(reason)) }
    }

    func close() { executor.run { [self] in lose("the connection was closed") } }
}

import Executors
import Glibc
import StreamCompression
import Synchronization
import UnixSockets

/// A sending relay that runs and waits for its destination.
///
/// The relay exits if this value is released, or the node service exits, before ``connect(to:port:)`` is called.
public struct SendingRelay: Sendable {
    /// Whether the relay was started for multifd channels.
    public let isMultifd: Bool
    let socket: String
    let control: Connection
    let program: String
    let process: ProcessIdentity
    let log: String

    /// The connection of the node service to the relay.
    final class Connection: Sendable {
        let descriptor: Int32
        let totals = Mutex(StreamTotals())

        init(to path: String) throws(MachineProcessError) {
            do { descriptor = try UnixSocket.open(path, isBlocking: false) } catch {
                throw .file(path: path, operation: "connecting to it", errno: error.code)
            }
        }

        deinit { close(descriptor) }
    }

    /// Connects the relay to the receiving relay, and returns when that has accepted it. Call it only once.
    ///
    /// - Returns: The path of the socket that QEMU connects to.
    public func connect(to address: String, port: Int) async throws(MachineProcessError) -> String {
        try await onOwnThread("connect \(socket)") { () throws(MachineProcessError) in
            try request("\(address) \(port)\n")
            return socket
        }
    }

    private func request(_ line: String) throws(MachineProcessError) {
        func words() -> String { lastWords(in: MachineFolder.tail(of: log), program: program) }
        var deadline = ProgressDeadline(for: process.processID, timeout: .seconds(10))
        var isOpen = send(control.descriptor, line, line.utf8.count, Int32(MSG_NOSIGNAL)) == line.utf8.count
        while isOpen {
            var waiting = pollfd(fd: control.descriptor, events: Int16(POLLIN), revents: 0)
            poll(&waiting, 1, 1_000)
            var reply: UInt8 = 0
            let count = read(control.descriptor, &reply, 1)
            if count == 1 { return }
            isOpen = count < 0 && (errno == EAGAIN || errno == EINTR)
            if isOpen, deadline.hasExpired() { throw .notReady(program: program, seconds: deadline.elapsedSeconds, words: words()) }
        }
        // The relay closes the connection first, and then logs the reason and exits.
        _ = ProcessHandle(process)?.waitBlocking(milliseconds: 5_000)
        throw .endedAtStart(program: program, words: words())
    }
}

/// Available after ``SendingRelay/connect(to:port:)``.
extension SendingRelay: StreamControl {
    public func limit(to bytesPerSecond: UInt64?) {
        var message = bytesPerSecond.map { max($0, 1) } ?? 0
        // This fails only if the relay has exited, and QEMU reports that as a failed transfer.
        _ = send(control.descriptor, &message, MemoryLayout<UInt64>.size, Int32(MSG_NOSIGNAL))
    }

    /// The latest report of the relay, which is at most 20 ms old.
    public var totals: StreamTotals {
        control.totals.withLock { totals in
            var report: [UInt64] = [0, 0]
            while recv(control.descriptor, &report, 16, Int32(MSG_DONTWAIT)) == 16 {
                // Two threads of the relay report, so the last report need not be the latest.
                if report[0] > totals.uncompressedBytes { totals = StreamTotals(uncompressedBytes: report[0], sentBytes: report[1]) }
            }
            return totals
        }
    }
}

import Executors
import Foundation
import Processes
import SourceHosts

/// The standard input and output of an ssh(1) process. Reads and writes block a dedicated thread.
actor AgentChannel {
    /// The process has closed the channel. Its result has the reason.
    struct Closed: Error {}

    private static let timeoutSeconds = 300
    private static let maximumLineLength = 1 << 20

    private let executor = ThreadExecutor(label: "source-agent")
    private let local: Int32
    private let remote: Int32

    nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

    init() throws {
        var ends: [Int32] = [0, 0]
        guard socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &ends) == 0 else {
            throw SourceError(.failed, "Cannot create a socket for SSH: \(String(cString: strerror(errno))).")
        }
        var timeout = timeval(tv_sec: Self.timeoutSeconds, tv_usec: 0)
        for option in [SO_RCVTIMEO, SO_SNDTIMEO] {
            setsockopt(ends[0], SOL_SOCKET, option, &timeout, socklen_t(MemoryLayout<timeval>.size))
        }
        local = ends[0]
        remote = ends[1]
    }

    deinit {
        close(local)
        close(remote)
    }

    /// Runs the process until it exits or the task is canceled. Pending reads and writes then end.
    nonisolated func run(_ process: ChildProcess) async throws -> ProgramResult {
        defer { shutdown(remote, Int32(SHUT_RDWR)) }
        return try await process.runBufferingErrors(input: .shared(remote), output: .shared(remote))
    }

    func write(_ bytes: [UInt8]) throws {
        var done = 0
        while done < bytes.count {
            let rest = Array(bytes[done...])
            done += try Self.count(of: send(local, rest, rest.count, Int32(MSG_NOSIGNAL)))
        }
    }

    /// Writes one line of JSON.
    func write(json value: some Encodable & Sendable) throws { try write([UInt8](JSONEncoder().encode(value)) + [10]) }

    func read(count: Int) throws -> [UInt8] {
        try [UInt8](unsafeUninitializedCapacity: count) { buffer, done in
            guard let start = buffer.baseAddress else { return }
            while done < count { done += try Self.count(of: recv(local, start + done, count - done, Int32(MSG_WAITALL))) }
        }
    }

    /// Reads a line, and returns it without the line feed.
    func readLine() throws -> [UInt8] {
        var line: [UInt8] = []
        var preview = [UInt8](repeating: 0, count: 256)
        while line.count < Self.maximumLineLength {
            let available = try Self.count(of: recv(local, &preview, 256, Int32(MSG_PEEK)))
            let end = preview[..<available].firstIndex(of: 10)
            line += try read(count: end.map { $0 + 1 } ?? available)
            if end != nil { return Array(line.dropLast()) }
        }
        throw SourceError(.failed, "The source host sent an invalid message. Check that its login shell prints nothing.")
    }

    /// Interprets the result of send(2) or recv(2).
    private static func count(of result: Int) throws -> Int {
        if result > 0 { return result }
        if result < 0, errno == EINTR { return 0 }
        guard result < 0, errno == EAGAIN else { throw Closed() }
        throw SourceError(.connectionLost, "The source host did not respond for \(timeoutSeconds) seconds.")
    }
}

import Foundation
import QMP
import Testing

/// Sockets that are late, missing, busy or not sockets.
@Suite(.timeLimit(.minutes(1)))
struct ConnectingTests {
    private func connectError(_ path: String, within deadline: Duration) async throws -> QMPError {
        try await failure { () async throws(QMPError) in try await QMPClient.connect(to: path, within: deadline, logger: quiet) }
    }

    @Test("A socket that is missing until the deadline")
    func missing() async throws {
        let clock = ContinuousClock()
        let start = clock.now
        let error = try await connectError("/tmp/apus-qmp-nothing-here.sock", within: .milliseconds(150))
        #expect(
            error
                == .cannotConnect(
                    socketPath: "/tmp/apus-qmp-nothing-here.sock", .noListener(within: .milliseconds(150), errno: ENOENT)))
        #expect(clock.now - start >= .milliseconds(50))
        #expect(error.description.contains("No such file or directory") && error.description.contains("Check that QEMU is running"))
    }

    @Test("A socket that appears while it is awaited")
    func late() async throws {
        let path = "/tmp/apus-qmp-late-\(getpid()).sock"
        defer { unlink(path) }
        async let connecting = QMPClient.connect(to: path, logger: quiet)
        try await Task.sleep(for: .milliseconds(100))
        let late = try FakeMonitor.afterNegotiation { peer in
            peer.untilClosed()
        }
        try #require(symlink(late.path, path) == 0)
        #expect(try await connecting.greeting.version.major == 7)
    }

    @Test("Final failures are reported at once, not after the deadline")
    func final() async throws {
        // The timeout exceeds the time limit of the test.
        let long = "/tmp/" + String(repeating: "x", count: 200)
        #expect(try await connectError(long, within: .seconds(600)) == .cannotConnect(socketPath: long, .system(errno: ENAMETOOLONG)))
        #expect(try await connectError("", within: .seconds(600)) == .cannotConnect(socketPath: "", .system(errno: ENAMETOOLONG)))
        let inFile = "/etc/passwd/x"
        #expect(try await connectError(inFile, within: .seconds(600)) == .cannotConnect(socketPath: inFile, .system(errno: ENOTDIR)))
    }

    @Test("A monitor that serves somebody else: no greeting, and the error says so")
    func busy() async throws {
        let server = try FakeMonitor { peer, _ in peer.untilClosed() }
        let error = try await connectError(server.path, within: .milliseconds(200))
        #expect(error == .cannotConnect(socketPath: server.path, .noGreeting(within: .milliseconds(200))))
        #expect(error.description.contains("QEMU serves one client at a time"))
    }

    @Test("A monitor whose queue is full: the error says so")
    func queueFull() async throws {
        let path = "/tmp/apus-qmp-full-\(getpid()).sock"
        let listener = try FakeMonitor.listen(at: path, backlog: 0)
        defer {
            close(listener)
            unlink(path)
        }
        // The first fills the queue of a listener that accepts nobody.
        let first = try await connectError(path, within: .milliseconds(50))
        #expect(first == .cannotConnect(socketPath: path, .noGreeting(within: .milliseconds(50))))
        let second = try await connectError(path, within: .milliseconds(50))
        #expect(second == .cannotConnect(socketPath: path, .noListener(within: .milliseconds(50), errno: EAGAIN)))
        #expect(second.description.contains("Disconnect the other clients"))
    }

    @Test("Cancelled while it waits for a listener or for the greeting", arguments: [true, false])
    func cancelled(listens: Bool) async throws {
        let server = try FakeMonitor { peer, _ in peer.untilClosed() }
        let path = listens ? server.path : "/tmp/apus-qmp-nothing-here.sock"
        let task = Task { try await connectError(path, within: .seconds(600)) }
        try await Task.sleep(for: .milliseconds(50))
        task.cancel()
        #expect(try await task.value == .cancelled(command: "connecting to \(path)"))
    }

    @Test("A starting QEMU that sends its greeting twice is accepted")
    func repeatedGreeting() async throws {
        let server = try FakeMonitor { peer, _ in
            try peer.line(greetingLine)
            try peer.welcome()
            peer.untilClosed()
        }
        let client = try await QMPClient.connect(to: server.path, logger: quiet)
        await client.close()
        #expect(try await client.whenClosed(within: .seconds(5)) == .closedByClient)
    }

    @Test("The negotiation is refused: the error says why, and the connection is closed")
    func negotiationRefused() async throws {
        let server = try FakeMonitor { peer, _ in
            try peer.line(greetingLine)
            let id = try peer.command().id
            try peer.line(#"{"error": {"class": "GenericError", "desc": "no"}, "id": "\#(id)"}"#)
            peer.untilClosed()
        }
        #expect(
            try await connectError(server.path, within: .seconds(5))
                == .refused(class: "GenericError", text: "no", command: "qmp_capabilities"))
    }

    @Test("A process that this one starts does not inherit the connection")
    func notInherited() async throws {
        let server = try FakeMonitor.afterNegotiation { peer in
            peer.untilClosed()
        }
        let client = try await QMPClient.connect(to: server.path, logger: quiet)
        let ours = try FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd").compactMap { CInt($0) }
            .filter { peerPath(of: $0) == server.path }
        #expect(ours.count == 1)
        #expect(ours.allSatisfy { fcntl($0, F_GETFD) & FD_CLOEXEC != 0 })
        await client.close()
    }

    /// The path of the listener that a socket is connected to.
    private func peerPath(of descriptor: CInt) -> String? {
        var address = sockaddr_un()
        var length = socklen_t(MemoryLayout<sockaddr_un>.size)
        let found = withUnsafeMutablePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { getpeername(descriptor, $0, &length) }
        }
        guard found == 0, address.sun_family == sa_family_t(AF_UNIX) else { return nil }
        return withUnsafeBytes(of: address.sun_path) { String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self) }
    }
}

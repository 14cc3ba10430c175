import ClusterModel
import Executors
import Foundation
import Glibc
import Synchronization
import TestSupport
import UnixSockets

@testable import QEMU

/// A QEMU without a guest: a shell stands in for the process, and a thread serves its monitor.
final class MemoryQEMU: Sendable {
    struct Failure: Error { var reason: String }

    /// Handles a command before the built-in simulation does, and returns its reply; nil if it does not handle the command.
    typealias Handler = @Sendable (_ command: String, MemoryQEMU) -> String?

    static let success = #""return": {}"#
    static func failure(_ reason: String) -> String { #""error": {"class": "GenericError", "desc": "\#(reason)"}"# }

    private struct State {
        var runState = "prelaunch"
        var resumeCount = 0
        var failingCommand: String?
        var ignoresPowerButton = false
        var devices = ["disk0"]
        var isStopped = false
        var connection: Int32?
    }

    let process: MachineProcess
    /// The shell exits when this pipe closes, so it cannot outlive the tests.
    private let input = Pipe()
    private let listener: Int32
    private let handler: Handler?
    private let state = Mutex(State())

    /// The run state that the monitor reports.
    var runState: String {
        get { state.withLock { $0.runState } }
        set { state.withLock { $0.runState = newValue } }
    }
    /// A command that returns an error.
    var failingCommand: String? {
        get { state.withLock { $0.failingCommand } }
        set { state.withLock { $0.failingCommand = newValue } }
    }
    /// Whether the guest keeps running after a shutdown request.
    var ignoresPowerButton: Bool {
        get { state.withLock { $0.ignoresPowerButton } }
        set { state.withLock { $0.ignoresPowerButton = newValue } }
    }
    /// The IDs of the devices.
    var devices: [String] {
        get { state.withLock { $0.devices } }
        set { state.withLock { $0.devices = newValue } }
    }
    /// Whether the process behaves as after SIGSTOP: its commands wait.
    var isStopped: Bool {
        get { state.withLock { $0.isStopped } }
        set { state.withLock { $0.isStopped = newValue } }
    }
    /// How often the guest was told to run.
    var resumeCount: Int { state.withLock { $0.resumeCount } }
    var isRunning: Bool { runState == "running" && !process.hasEnded }

    init(machine: UUID, in folder: MachineFolder, handler: Handler? = nil) async throws {
        self.handler = handler
        try FileManager.default.createDirectory(atPath: folder.path, withIntermediateDirectories: true)
        let shell = try startProgram(["/bin/sh", "-c", "read line", "qemu", "-uuid", machine.uuidString], input: input)
        guard let identity = ProcessIdentity.current(shell.processIdentifier) else { throw Failure(reason: "The shell has exited.") }
        try "\(identity.processID) \(identity.startTicks)\n".write(toFile: folder.processRecord, atomically: true, encoding: .utf8)
        // The arguments of a new process appear in /proc a moment after it has started.
        let found = try await waitForValue(within: 60, every: 2) { MachineProcess.adopt(folder: folder) }
        guard let found else { throw Failure(reason: "The shell was not found.") }
        process = found
        unlink(folder.controlSocket)
        listener = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard UnixSocket.bind(listener, to: folder.controlSocket), listen(listener, 4) == 0 else {
            throw Failure(reason: "Cannot listen at \(folder.controlSocket): error \(errno).")
        }
        Thread.detachNewThread { [self] in
            while case let connection = accept(listener, nil, nil), connection >= 0 {
                state.withLock { $0.connection = connection }
                serve(connection)
                state.withLock { $0.connection = nil }
                close(connection)
            }
            close(listener)
        }
    }

    /// Ends the process and the thread.
    func destroy() async throws {
        shutdown(listener, Int32(SHUT_RDWR))
        try await process.kill()
    }

    /// Kills the process without waiting for its end.
    func exit() { if !process.hasEnded { Glibc.kill(process.processID, SIGKILL) } }

    func resume() { state.withLock { ($0.runState, $0.resumeCount) = ("running", $0.resumeCount + 1) } }

    /// Sends an event to the client of the monitor, if there is one.
    func emit(_ event: String, data: String = "{}") {
        let time = Int(Date().timeIntervalSince1970 * 1e6)
        write(
            #"{"timestamp": {"seconds": \#(time / 1_000_000), "microseconds": \#(time % 1_000_000)}, "event": "\#(event)", "data": \#(data)}"#
        )
    }

    private func write(_ line: String) {
        state.withLock { state in
            if let connection = state.connection { _ = send(connection, line + "\r\n", line.utf8.count + 2, Int32(MSG_NOSIGNAL)) }
        }
    }

    private struct Request: Decodable {
        var id: String
        var execute, outOfBand: String?
        var withdrawn: Bool?

        enum CodingKeys: String, CodingKey {
            case id, execute, withdrawn
            case outOfBand = "exec-oob"
        }
    }

    private func serve(_ connection: Int32) {
        write(#"{"QMP": {"version": {"qemu": {"micro": 0, "minor": 2, "major": 7}, "package": ""}, "capabilities": ["oob"]}}"#)
        var (received, buffer) = (Data(), [UInt8](repeating: 0, count: 1_024))
        while case let count = recv(connection, &buffer, 1_024, 0), count > 0 {
            received.append(buffer, count: count)
            while let end = received.firstIndex(of: UInt8(ascii: "\n")) {
                let canRun = pollBlocking(until: .now + .seconds(600), every: .milliseconds(50)) { () -> Bool? in
                    process.hasEnded ? false : isStopped ? nil : true
                }
                guard canRun == true, let request = try? JSONDecoder().decode(Request.self, from: received[..<end]),
                    let command = request.execute ?? request.outOfBand
                else { return }
                received = Data(received[(end + 1)...])
                write(#"{\#(request.withdrawn == true ? Self.failure("withdrawn") : reply(to: command)), "id": "\#(request.id)"}"#)
                if command == "quit" { return exit() }
            }
        }
    }

    private func reply(to command: String) -> String {
        if command == failingCommand { return Self.failure("injected failure") }
        if let reply = handler?(command, self) { return reply }
        switch command {
        case "cont": resume()
        // A migration that was canceled at the switchover, and that only `migrate-continue` ends.
        case "query-migrate" where runState == "finish-migrate": return #""return": {"status": "cancelling"}"#
        case "migrate-continue": runState = "paused"
        case "stop": runState = "paused"
        case "system_powerdown": if !ignoresPowerButton { runState = "shutdown" }
        case "qom-list":
            let children = devices.map { #"{"name": "\#($0)", "type": "child<device>"}"# }
            return #""return": [\#(children.joined(separator: ", "))]"#
        case "query-status": return #""return": {"status": "\#(runState)", "running": \#(runState == "running")}"#
        case "query-chardev", "query-jobs", "query-named-block-nodes", "query-block": return #""return": []"#
        case "qmp_capabilities", "query-migrate", "migrate_cancel", "quit": break
        default: return #""error": {"class": "CommandNotFound", "desc": "\#(command) is not simulated"}"#
        }
        return Self.success
    }
}

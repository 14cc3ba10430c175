import ClusterModel
import Foundation
import Glibc
import Synchronization
import TestSupport
import UnixSockets

@testable import QEMU

/// A QEMU without a guest: a shell stands in for the process, and a thread serves its monitor.
final class MemoryQEMU: Sendable {
    struct Failure: Error { var reason: String }

    private struct State {
        var runState = "prelaunch"
        var resumeCount = 0
        var failingCommand: String?
        var ignoresPowerButton = false
        var devices = ["disk0"]
    }

    let process: MachineProcess
    /// The shell exits when this pipe closes, so it cannot outlive the tests.
    private let input = Pipe()
    private let listener: Int32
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
    /// How often the guest was told to run.
    var resumeCount: Int { state.withLock { $0.resumeCount } }
    var isRunning: Bool { runState == "running" && !process.hasEnded }

    init(machine: UUID, in folder: MachineFolder) async throws {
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
                serve(connection)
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

    private func serve(_ connection: Int32) {
        func write(_ line: String) { _ = send(connection, line + "\r\n", line.utf8.count + 2, Int32(MSG_NOSIGNAL)) }
        write(#"{"QMP": {"version": {"qemu": {"micro": 0, "minor": 2, "major": 7}, "package": ""}, "capabilities": ["oob"]}}"#)
        var line: [UInt8] = []
        var byte: UInt8 = 0
        while recv(connection, &byte, 1, 0) == 1 {
            line.append(byte)
            guard byte == UInt8(ascii: "\n") else { continue }
            struct Request: Decodable { var execute, id: String }
            guard !process.hasEnded, let request = try? JSONDecoder().decode(Request.self, from: Data(line)) else { return }
            line = []
            write(#"{\#(reply(to: request.execute)), "id": "\#(request.id)"}"#)
            if request.execute == "quit" {
                Glibc.kill(process.processID, SIGKILL)
                return
            }
        }
    }

    private func reply(to command: String) -> String {
        if command == failingCommand { return #""error": {"class": "GenericError", "desc": "injected failure"}"# }
        switch command {
        case "cont": state.withLock { ($0.runState, $0.resumeCount) = ("running", $0.resumeCount + 1) }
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
        return #""return": {}"#
    }
}

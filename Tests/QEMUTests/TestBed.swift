import ClusterModel
import Executors
import Foundation
import Logging
import Processes
import TestSupport
import Testing
import UnixSockets

@testable import QEMU
@testable import VMProcess

/// A folder of the test's own, the machine user, and small helpers. The folder is removed with the last copy of this value.
struct TestBed {
    private let directory: TemporaryPath
    var folder: String { directory.path }
    let user: MachineUser

    /// - Throws: when not run as root: these tests start real machines as another user.
    init() async throws {
        try #require(geteuid() == 0, "run these tests as root: they start QEMU as an unprivileged user")
        if getpwnam("apus-qemu") == nil {
            let added = try await runProgram(["useradd", "--system", "--no-create-home", "--shell", "/usr/sbin/nologin", "apus-qemu"])
            try #require(getpwnam("apus-qemu") != nil, "useradd: \(added.errors)")
        }
        user = try MachineUser(named: "apus-qemu")
        directory = try TemporaryPath.directory("qemu", in: "/tmp")
        chmod(folder, 0o755)
    }

    func machineFolder(_ name: String) -> MachineFolder { MachineFolder(path: folder + "/machines/" + name) }

    /// Starts the sample machine without disks, ends it again whatever `body` does.
    func withMachine<Result>(
        _ definition: VMDefinition = Sample.definition(disks: 0), _ body: (MachineProcess) async throws -> Result
    ) async throws -> Result {
        let machineFolder = machineFolder(definition.name.rawValue)
        let commandLine = try QEMUCommandLine(Sample.machine(definition), on: Sample.settings(for: definition, folder: machineFolder.path))
        let process = try await MachineProcess.start(commandLine, folder: machineFolder, user: user)
        return try await withCleanup({ try await body(process) }, cleanup: { try await process.kill() })
    }

    /// Starts a VM whose disks are NBD exports, and attaches to it without running its guest. `body` must end it unless it throws.
    func withLocalMachine(
        _ machine: VirtualMachine, named name: String = "web1", disks: [String: DiskAttachment],
        _ body: (LocalMachine, MachineProcess) async throws -> Void
    ) async throws {
        let settings = Sample.settings(for: machine.definition, folder: machineFolder(name).path) { disks[$0.name]! }
        try await withProcess(QEMUCommandLine(machine, on: settings), named: name) { process in
            try await body(LocalMachine.attach(to: process, machine: machine, state: .starting, logger: Logger(label: "test")), process)
        }
    }

    /// Starts QEMU, and kills it if `body` throws.
    func withProcess(_ line: QEMUCommandLine, named name: String = "web1", _ body: (MachineProcess) async throws -> Void) async throws {
        let process = try await MachineProcess.start(line, folder: machineFolder(name), user: user)
        do { try await body(process) } catch {
            try await process.kill()
            throw error
        }
    }

    /// Starts QEMU's NBD server, in place of the data-path process, and waits until the VM's user can connect to `socket`.
    func startStorageDaemon(at socket: String, _ arguments: [String]) async throws -> SpawnedProgram {
        // The daemon writes its PID file when all exports exist.
        let options = ["--nbd-server", "addr.type=unix,addr.path=\(socket)", "--pidfile", socket + ".pid"]
        unlink(socket + ".pid")
        let daemon = try SpawnedProgram("/usr/bin/qemu-storage-daemon", options + arguments, output: socket + ".log")
        let isReady = try await eventually(within: 40, every: 10) { access(socket + ".pid", F_OK) == 0 }
        if !isReady { daemon.end() }
        try #require(isReady && chown(socket, user.userID, user.groupID) == 0, "\(socket): \(systemMessage(errno))")
        return daemon
    }
}

extension QEMUCommandLine {
    /// Arguments for a program that is no QEMU.
    static func plain(_ arguments: [String]) -> QEMUCommandLine {
        let definition = Sample.definition(disks: 0)
        guard var commandLine = try? Sample.commandLine(definition) else { preconditionFailure("the sample has all it needs") }
        commandLine.arguments = arguments
        return commandLine
    }
}

/// A few words of QMP, blocking, for looking at machines in tests.
struct TestMonitor: ~Copyable {
    private let file: FileHandle

    init(_ path: String) throws {
        let descriptor = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue), 0)
        file = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
        var limit = timeval(tv_sec: 20, tv_usec: 0)
        setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
        try #require(UnixSocket.connect(descriptor, to: path), "\(path): \(systemMessage(errno))")
        _ = try execute("qmp_capabilities")
    }

    /// - Returns: the `return` member.
    func execute(_ command: String, _ arguments: [String: Any] = [:]) throws -> Any {
        let request = try JSONSerialization.data(withJSONObject: ["execute": command, "arguments": arguments, "id": command])
        try file.write(contentsOf: request)
        var received = Data()
        while true {
            var chunk = [UInt8](repeating: 0, count: 65_536)
            let count = read(file.fileDescriptor, &chunk, chunk.count)
            try #require(count > 0, "no answer to \(command): \(count == 0 ? "closed" : systemMessage(errno))")
            received += chunk.prefix(count)
            for line in received.split(separator: UInt8(ascii: "\n")) {
                guard let answer = try? JSONSerialization.jsonObject(with: line) as? [String: Any], answer["id"] as? String == command
                else { continue }
                return try #require(answer["return"], "\(answer)")
            }
        }
    }

    func human(_ line: String) throws -> String {
        try #require(try execute("human-monitor-command", ["command-line": line]) as? String)
    }
}

/// Runs work on a thread that has network and mount namespaces of its own, in which /dev/net/tun has the permissions it has on a
/// production host. They disappear with the last process in them.
func inOwnNamespaces<Success: Sendable>(_ bed: TestBed, _ work: @escaping @Sendable () throws -> Success) async throws -> Success {
    try await onOwnThread("namespaces") { () throws(any Error) in
        // unshare(2), which the Swift overlay of glibc does not show; CLONE_NEWNET | CLONE_NEWNS (linux/sched.h).
        let symbol = try #require(dlsym(nil, "unshare"))
        let unshare = unsafeBitCast(symbol, to: (@convention(c) (Int32) -> Int32).self)
        try #require(unshare(0x4000_0000 | 0x0002_0000) == 0, "unshare: \(systemMessage(errno))")
        try #require(mount("none", "/", nil, UInt(MS_REC | MS_PRIVATE), nil) == 0, "mount: \(systemMessage(errno))")
        let node = bed.folder + "/tun-\(UUID().uuidString)"
        try #require(mknod(node, S_IFCHR | 0o666, 10 << 8 | 200) == 0, "mknod: \(systemMessage(errno))")
        try #require(chmod(node, 0o666) == 0)
        try #require(mount(node, "/dev/net/tun", nil, UInt(MS_BIND), nil) == 0, "mount tun: \(systemMessage(errno))")
        return try work()
    }
}

/// A program started from this thread, so in its namespaces. (Foundation's `Process` passes descriptors on to whatever starts at the
/// same time on another thread, and then waits for that too.)
struct SpawnedProgram {
    let processID: pid_t

    init(_ program: String, _ arguments: [String], output: String) throws {
        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        posix_spawn_file_actions_addopen(&actions, 1, output, O_WRONLY | O_CREAT | O_TRUNC, 0o600)
        posix_spawn_file_actions_adddup2(&actions, 1, 2)
        var pointers: [UnsafeMutablePointer<CChar>?] = ([program] + arguments).map { strdup($0) } + [nil]
        defer { for pointer in pointers { free(pointer) } }
        var processID: pid_t = 0
        let error = posix_spawn(&processID, program, &actions, nil, &pointers, environ)
        try #require(error == 0, "\(program): \(systemMessage(error))")
        self.processID = processID
    }

    /// Kills the program and waits for its end.
    func end() {
        kill(processID, SIGKILL)
        wait()
    }

    /// - Returns: the wait status.
    @discardableResult
    func wait() -> Int32 {
        var status: Int32 = 0
        while waitpid(processID, &status, 0) < 0, errno == EINTR {}
        return status
    }
}

/// Runs a program from this thread and waits for its end.
func runHere(_ program: String, _ arguments: String...) throws -> String {
    let output = "/tmp/machines-test-output-\(UUID().uuidString)"
    defer { unlink(output) }
    let status = try SpawnedProgram(program, arguments, output: output).wait()
    let text = try String(contentsOfFile: output, encoding: .utf8)
    try #require(status == 0, "\(program) \(arguments.joined(separator: " ")): \(text)")
    return text
}

import CProcess
import Glibc

/// A program that outlives the node service: no child of ours, in a session of its own, found again by the record that it writes itself.
public struct DetachedProgram: Hashable, Sendable {
    public let identity: ProcessIdentity

    /// Starts a program as root.
    ///
    /// - Parameters:
    ///   - log: Gets what it says, after what is there.
    ///   - record: Where it says who it is; see ``running(record:)``.
    @discardableResult
    public static func start(
        _ program: String, _ arguments: [String], log: String, record: String
    ) throws(MachineProcessError) -> DetachedProgram {
        let logDescriptor = try open(log, O_APPEND)
        defer { close(logDescriptor) }
        let recordDescriptor = try open(record, O_TRUNC)
        defer { close(recordDescriptor) }
        return DetachedProgram(
            identity: try spawn(program, arguments, log: logDescriptor, record: recordDescriptor, user: 0, group: 0, groups: []))
    }

    private static func open(_ path: String, _ flag: Int32) throws(MachineProcessError) -> Int32 {
        let descriptor = Glibc.open(path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC | flag, 0o640)
        guard descriptor >= 0 else { throw .file(path: path, operation: "opening it", errno: errno) }
        return descriptor
    }

    /// The program that wrote the record, if it runs still.
    public static func running(record: String) -> DetachedProgram? {
        var facts = stat()
        // In a machine's folder QEMU can make files, too, and must not name whom this service ends.
        guard lstat(record, &facts) == 0, facts.st_uid == geteuid(),
            let identity = MachineFolder.tail(of: record, byteCount: 64).flatMap(ProcessIdentity.init(record:)),
            ProcessIdentity.current(identity.processID) == identity
        else { return nil }
        return DetachedProgram(identity: identity)
    }

    /// Its file was replaced since it was started, as an upgrade does (proc(5), `exe`).
    public var isOutdated: Bool { Self.file(of: "\(identity.processID)")?.hasSuffix(" (deleted)") == true }

    /// Programs of ours lie beside the service itself, wherever that is installed.
    public static func path(besideThisOne name: String) throws(MachineProcessError) -> String {
        guard let own = file(of: "self"), let slash = own.lastIndex(of: "/") else {
            throw .file(path: "/proc/self/exe", operation: "reading it", errno: errno)
        }
        return own[...slash] + name
    }

    private static func file(of process: String) -> String? {
        var path = [CChar](repeating: 0, count: 4_096)
        let count = readlink("/proc/\(process)/exe", &path, path.count)
        return count > 0 ? String(decoding: path[..<count].map { UInt8(bitPattern: $0) }, as: UTF8.self) : nil
    }

    /// What it was started with, its own name first.
    public var arguments: [String] { ProcessIdentity.arguments(of: identity.processID) }

    /// SIGKILL, and waits until it is gone.
    public func end() async { await ProcessHandle(identity)?.end() }

    /// Like ``end()``, on the calling thread, which waits for at most two seconds.
    func endBlocking() {
        guard let handle = ProcessHandle(identity) else { return }
        handle.kill()
        _ = handle.waitBlocking(milliseconds: 2_000)
    }

    static func spawn(
        _ program: String, _ arguments: [String], input: Int32 = -1, log: Int32, record: Int32, user: UInt32, group: UInt32,
        groups: [UInt32], avoidsHugePages: Bool = false, lockedMemoryBytes: UInt64? = nil
    ) throws(MachineProcessError) -> ProcessIdentity {
        // Nothing of the node service's own environment reaches it.
        let environment = ["PATH=/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/", "LC_ALL=C"]
        let result: (code: Int32, cprocess_spawn_result) = withCStrings([program] + arguments) { arguments in
            withCStrings(environment) { environment in
                groups.withUnsafeBufferPointer { groups in
                    var request = cprocess_spawn_request(
                        path: arguments[0], arguments: arguments, environment: environment, user: user, group: group,
                        groups: groups.baseAddress, group_count: groups.count, input_descriptor: input, log_descriptor: log,
                        record_descriptor: record, deadline_milliseconds: 10_000, avoids_huge_pages: avoidsHugePages ? 1 : 0,
                        locked_memory_bytes: lockedMemoryBytes ?? 0)
                    var result = cprocess_spawn_result()
                    let code = cprocess_spawn_detached(&request, &result)
                    return (code, result)
                }
            }
        }
        guard result.code == 0 else {
            // It never ran the program, but is perhaps not quite gone: it must not be taken for the program. One that did not answer in
            // time may have run it, and stays on record until it is gone.
            if result.1.stage != Int32(bitPattern: CPROCESS_STAGE_DEADLINE.rawValue) { ftruncate(record, 0) }
            throw .spawn(program: program, stage: stageName(result.1.stage), errno: result.1.error)
        }
        return ProcessIdentity(processID: result.1.pid, startTicks: result.1.start_ticks)
    }

    /// Blocks until a program that was just started is ready, for ten seconds at most.
    static func awaitStart(
        of program: String, as identity: ProcessIdentity, log: String, isReady: () -> Bool
    ) throws(MachineProcessError) {
        func words() -> String { lastWords(in: MachineFolder.tail(of: log), program: program) }
        guard let handle = ProcessHandle(identity) else { throw .endedAtStart(program: program, words: words()) }
        var deadline = ProgressDeadline(for: identity.processID, timeout: .seconds(10))
        while !isReady() {
            if handle.waitBlocking(milliseconds: 2) { throw .endedAtStart(program: program, words: words()) }
            if deadline.hasExpired() { throw .notReady(program: program, seconds: deadline.elapsedSeconds, words: words()) }
        }
    }

    private static func stageName(_ stage: Int32) -> String {
        switch cprocess_stage(UInt32(bitPattern: stage)) {
        case CPROCESS_STAGE_PIPE: "creating a pipe"
        case CPROCESS_STAGE_FORK: "fork"
        case CPROCESS_STAGE_IDENTITY: "reading /proc/self/stat"
        case CPROCESS_STAGE_RECORD: "writing the process record"
        case CPROCESS_STAGE_DESCRIPTORS: "setting up its file descriptors"
        case CPROCESS_STAGE_GROUPS: "setting the groups of the QEMU user"
        case CPROCESS_STAGE_USER: "switching to the QEMU user"
        case CPROCESS_STAGE_NO_NEW_PRIVILEGES: "dropping privileges"
        case CPROCESS_STAGE_HUGE_PAGES: "disabling transparent huge pages"
        case CPROCESS_STAGE_EXECUTE: "running the program"
        default: "waiting for it to run"
        }
    }
}

/// C strings for the time of a call, ended by a null pointer as execve(2) wants them.
private func withCStrings<Result>(_ texts: [String], _ body: (UnsafePointer<UnsafeMutablePointer<CChar>?>) -> Result) -> Result {
    var pointers: [UnsafeMutablePointer<CChar>?] = texts.map { strdup($0) }
    defer { for pointer in pointers { free(pointer) } }
    pointers.append(nil)
    return pointers.withUnsafeBufferPointer { buffer in
        guard let base = buffer.baseAddress else { preconditionFailure("\(texts.count) texts and a null make no empty array") }
        return body(base)
    }
}

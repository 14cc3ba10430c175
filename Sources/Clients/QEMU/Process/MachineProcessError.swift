public import ClusterModel
import Glibc

/// Why a machine's process could not be started, found or ended.
public enum MachineProcessError: Error, Hashable, Sendable, CustomStringConvertible {
    case noSuchUser(String)
    case privilegedUser(String)
    /// Every user that machines may have is somebody.
    case noUserLeft(UserIDRange)
    /// `errno` of a file operation.
    case file(path: String, operation: String, errno: Int32)
    /// The program did not get as far as running. `stage` says what was being done.
    case spawn(program: String, stage: String, errno: Int32)
    /// QEMU ran and ended before it was ready; its last words.
    case endedAtStart(program: String, words: String)
    /// QEMU runs but is not ready in time; it was killed. Its last words.
    case notReady(program: String, seconds: Double, words: String)
    /// A process with the machine's record runs already.
    case alreadyRunning(folder: String, processID: Int32)
    /// SIGKILL was sent and the process is still there, usually in a system call that waits for a device.
    case unkillable(processID: Int32, seconds: Double)

    public var description: String {
        switch self {
        case .noSuchUser(let name):
            "There is no user \(name) on this node. Create it: useradd --system --no-create-home --shell /usr/sbin/nologin \(name)"
        case .privilegedUser(let name): "QEMU would run as \(name), which has root privileges. Set machineUser to an unprivileged user."
        case .noUserLeft(let range):
            "No user ID is free for the VM: all IDs in \(range) are in use by processes or VM directories. Extend the range in node.yaml: "
                + "machineIDs"
        case .file(let path, let operation, let error): "\(path): \(operation) failed: \(systemMessage(error))."
        case .spawn(let program, let stage, let error):
            "\(program) did not start: \(stage) failed: \(systemMessage(error))."
                + (error == ENOENT ? " Install the Debian package \(program.hasSuffix("swtpm") ? "swtpm" : "qemu-system-x86")." : "")
        case .endedAtStart(let program, let words):
            (words.isEmpty ? "\(program) exited immediately without an error message." : "\(program) failed to start: \(words)")
                + Self.advice(on: words)
        case .notReady(let program, let seconds, let words):
            "\(program) was not ready within \(seconds) s and was killed." + (words.isEmpty ? "" : " Last output: \(words)")
        case .alreadyRunning(let folder, let processID):
            "The VM in \(folder) is already running as process \(processID). Adopt or stop that process first."
        case .unkillable(let processID, let seconds):
            "Process \(processID) still exists \(seconds) s after SIGKILL. It is blocked in the kernel, usually on disk I/O. Do not start "
                + "its VM on another node until the process has exited."
        }
    }
}

extension MachineProcessError {
    /// QEMU ends so with `enforce` when the host lacks a feature of the CPU model (target/i386/cpu.c, x86_cpu_filter_features).
    fileprivate static func advice(on words: String) -> String {
        guard words.contains("doesn't support requested features") else { return "" }
        let end = words.last == "." ? "" : "."
        return end + " This node does not support the VM's CPU model. Set another model in the VM definition. Nehalem runs on all hosts."
    }
}

/// strerror(3), in the form that threads may use.
func systemMessage(_ error: Int32) -> String {
    var buffer = [CChar](repeating: 0, count: 256)
    guard strerror_r(error, &buffer, buffer.count) == 0 else { return "error \(error)" }
    return String(decoding: buffer.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
}

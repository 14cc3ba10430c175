import Glibc

/// Why a monitor connection ended.
public enum QMPDisconnection: Hashable, Sendable, CustomStringConvertible {
    /// ``QMPClient/close()``, or the last reference to the client was dropped.
    case closedByClient
    /// QEMU ended, or was killed.
    case closedByQEMU
    /// The operating system ended it; the text is its message.
    case failed(String)
    /// QEMU, or whoever answers at the socket, sent something that QMP does not allow. Nothing after it could be trusted.
    case protocolViolation(String)

    public var description: String {
        switch self {
        case .closedByClient: "the connection was closed by Apus"
        case .closedByQEMU: "QEMU closed the connection"
        case .failed(let text): "the connection failed: \(text)"
        case .protocolViolation(let text): "QEMU violated the protocol: \(text)"
        }
    }
}

/// Why a monitor could not be reached or a command has no reply.
///
/// After ``timeout(command:deadline:)``, ``disconnected(_:command:)`` and ``cancelled(command:)`` the command may still be, or
/// have been, carried out: ask for the state before deciding anything.
public enum QMPError: Error, Hashable, Sendable, CustomStringConvertible {
    /// QEMU's own refusal: its error class ("GenericError", "CommandNotFound", "DeviceNotActive", "DeviceNotFound",
    /// "KVMMissingCap"; qapi/error.json) and its text.
    case refused(class: String, text: String, command: String)
    case timeout(command: String, deadline: Duration)
    case disconnected(QMPDisconnection, command: String)
    /// The reply of one command does not have the documented shape; the connection goes on.
    case protocolViolation(String, command: String)
    /// So many commands are without a reply that no more are sent.
    case tooManyUnanswered(Int, command: String)
    /// The command could not be written as JSON, for instance because a number is not finite.
    case unencodable(String, command: String)
    case cannotConnect(socketPath: String, ConnectFailure)
    /// The task was cancelled.
    case cancelled(command: String)

    public enum ConnectFailure: Hashable, Sendable {
        /// No socket, or nobody listening, until the deadline.
        case noListener(within: Duration, errno: CInt)
        /// Connected, but no greeting until the deadline.
        case noGreeting(within: Duration)
        /// The operating system refused for good, for instance for want of permission.
        case system(errno: CInt)
        /// The connection ended before the greeting.
        case ended(QMPDisconnection)
    }

    /// QEMU answered, and did not do it.
    public var isRefusal: Bool { if case .refused = self { true } else { false } }

    /// Whether QEMU said nothing in time: it is stopped or overloaded, or its main loop waits for something.
    public var isSilence: Bool {
        switch self {
        case .timeout, .tooManyUnanswered: true
        default: false
        }
    }

    public var description: String {
        switch self {
        case .refused("CommandNotFound", let text, let command):
            "QEMU does not support \(command): \(text). Apus requires QEMU 7.2 or newer."
        case .refused(let kind, let text, let command):
            "QEMU rejected \(command): \(text) (\(kind))."
        case .timeout(let command, let deadline):
            "QEMU did not respond to \(command) within \(deadline). It may be stopped or overloaded, and may still run the command. Check "
                + "the process and query its state before you retry."
        case .disconnected(let reason, let command):
            "The monitor connection was closed before QEMU responded to \(command): \(reason). The command may or may not have run. Check "
                + "the QEMU log of the VM."
        case .protocolViolation(let text, let command):
            "QEMU sent an unexpected reply to \(command): \(text). Check the QEMU version."
        case .tooManyUnanswered(let count, let command):
            "\(command) was not sent: QEMU has not replied to \(count) earlier commands. It is probably stopped. Check the QEMU process."
        case .unencodable(let text, let command):
            "\(command) cannot be encoded as JSON: \(text)."
        case .cannotConnect(let path, let failure):
            "Cannot connect to the QEMU monitor at \(path): \(failure)"
        case .cancelled(let command):
            "\(command) was abandoned because its task was canceled. QEMU may still run the command."
        }
    }
}

extension QMPError.ConnectFailure: CustomStringConvertible {
    public var description: String {
        switch self {
        case .noListener(let deadline, EAGAIN):
            "the connection queue stayed full for \(deadline). QEMU serves one client at a time. Disconnect the other clients of this "
                + "monitor."
        case .noListener(let deadline, let code):
            "no process was listening within \(deadline) (\(String(cString: strerror(code)))). Check that QEMU is running, and check its "
                + "log for startup errors."
        case .noGreeting(let deadline):
            "QEMU accepted the connection but sent no greeting within \(deadline). QEMU serves one client at a time, and another client "
                + "is probably connected. Disconnect it, or use the VM's second monitor. If no other client is connected, QEMU is "
                + "unresponsive."
        case .system(ENAMETOOLONG):
            "the path is empty or exceeds the limit of 107 bytes for a Unix socket. Use a shorter directory."
        case .system(let code):
            "\(String(cString: strerror(code))). Check the path and its permissions."
        case .ended(let reason):
            "\(reason) before the QMP greeting. Check which process listens on the socket, and check the QEMU log of the VM."
        }
    }
}

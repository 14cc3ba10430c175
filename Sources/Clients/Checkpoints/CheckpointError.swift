import Glibc

/// Why a request to a checkpoint relay, or a step of the relay, failed.
public enum CheckpointError: Error, Hashable, Sendable, Codable, CustomStringConvertible {
    /// The relay does not run, or did not reply in time. The request may have taken effect.
    case unavailable(String)
    /// The request does not fit the state of the relay, and has changed nothing.
    case rejected(String)
    /// The other end sent data that this version does not understand.
    case invalidData(String)
    /// The other end closed the connection.
    case closed
    /// The other end sent or accepted no data in time.
    case timedOut
    /// A system call or a disk request failed.
    case io(operation: String, reason: String)

    /// The error of the last system call on this thread.
    public static func system(_ operation: String) -> CheckpointError {
        .io(operation: operation, reason: String(cString: strerror(errno)))
    }

    /// The cause, without a final period.
    public var description: String {
        switch self {
        case .unavailable(let reason): "the checkpoint relay (apus-checkpoint) is unavailable: \(reason)"
        case .rejected(let reason): "the checkpoint relay rejected the request: \(reason)"
        case .invalidData(let reason): "invalid data: \(reason)"
        case .closed: "the connection was closed"
        case .timedOut: "the connection timed out"
        case .io(let operation, let reason): "\(operation) failed: \(reason)"
        }
    }
}

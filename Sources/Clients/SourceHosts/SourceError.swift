/// Why an operation on a source host failed.
public struct SourceError: Error, Hashable, CustomStringConvertible {
    /// The cause, for callers that react to it.
    public enum Kind: String, Sendable, Decodable {
        case invalidAddress
        /// The host key is unknown or has changed.
        case hostKey
        case authentication
        case connectionLost
        /// The host has no such VM.
        case notFound
        /// Another operation on the source host, such as a backup or a restart of the VM, is in the way.
        case busy
        case shutdownTimeout
        case failed
    }

    public var kind: Kind
    /// The cause and the remedy.
    public var description: String

    /// Whether the same call can succeed later without an action of the administrator.
    public var isTransient: Bool { kind == .connectionLost || kind == .busy }

    public init(_ kind: Kind, _ description: String) {
        self.kind = kind
        self.description = description
    }

    /// Classifies a failure of ssh(1), which has one exit code for all of its own errors.
    ///
    /// - Parameter description: A message that includes the standard error of ssh(1).
    public init(_ description: String, sshExitCode: Int32) {
        self.description = description
        if sshExitCode != 255 {
            kind = .failed
        } else if description.contains("Host key verification failed") {
            kind = .hostKey
        } else if description.contains("Permission denied (") || description.contains("Too many authentication failures") {
            kind = .authentication
        } else {
            kind = .connectionLost
        }
    }
}

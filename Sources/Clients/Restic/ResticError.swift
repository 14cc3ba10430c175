import ClusterModel
import Foundation

/// A failure of restic, with the cause and the remedy.
public struct ResticError: Error, Hashable, CustomStringConvertible {
    /// The failures that callers handle.
    public enum Kind: Hashable, Sendable {
        /// restic finds no repository. For a server, that includes a server that is not reachable.
        case noRepository
        /// The repository has another key.
        case wrongKey
        /// Any other failure.
        case other
    }

    public var description: String
    /// The class of the failure.
    public var kind = Kind.other
    /// The ID of a snapshot that was saved although files are missing from it.
    var incompleteBackup: String?
    /// restic's standard error.
    var errors = ""

    init(_ description: String, _ kind: Kind = .other) {
        self.description = description
        self.kind = kind
    }

    /// Classifies a failure.
    ///
    /// - Parameter status: The exit code; nil if restic was stopped because it could not open the repository.
    init(_ status: Int32?, output: String, errors: String, location: String, proxy: String? = nil) {
        let diagnostics = ResticDiagnostics(errors)
        let lines = diagnostics.lines
        let cause = status == nil || status == 0 ? diagnostics.lastRequestError : diagnostics.fatalError
        let words = cause ?? lines.last ?? "no error message (exit code \(status ?? 1))"
        let isOpening =
            (status == nil && !diagnostics.cannotWriteLock) || errors.contains("Is there a repository at the following location")
        let backend = RepositoryLocation(location).kind
        let badLogins = ["401 Unauthorized", "(401)", "Access Key Id you provided", "request signature we calculated"]
        if status == 127 {
            self.init("restic is not installed. Install it on every node: apt install restic fuse3")
        } else if let proxy, let message = Self.proxyFailure(words, proxy: proxy) {
            self.init(message)
        } else if backend == .s3, Self.addressingErrors.contains(where: { words.contains($0) }) {
            self.init("The server \(location) rejected the request. Check --region and --bucket-lookup. Cause: \(words)")
        } else if badLogins.contains(where: { errors.contains($0) }) || isOpening && words.contains("Access Denied") {
            self.init("The server \(location) rejected the login. Set the login with --user and --password-file.")
        } else if errors.contains("403 Forbidden") || errors.contains("(403)") || words.contains("Access Denied") {
            self.init(
                "The server \(location) denied access. If it does not permit deletions, change the plan with --append-only. "
                    + "Otherwise, check the permissions of the login.")
        } else if errors.contains("unable to start the sftp session") {
            // restic can exit before it has relayed the message of `ssh`.
            let reason = lines.last { $0.hasPrefix("subprocess ssh: ") }.map {
                " " + $0.dropFirst(16).trimmingCharacters(in: .whitespacesAndNewlines)
            }
            self.init("The SSH connection to \(location) failed.\(reason ?? "") Check the server, and the node's SSH key and known hosts.")
        } else if isOpening {
            let text =
                backend == .directory
                ? "There is no restic repository in \(location) on this node. If it is a share, mount it there."
                : "There is no restic repository at \(location), or the server is not reachable: \(words)"
            self.init(text, .noRepository)
        } else if errors.contains("wrong password or no key found") {
            self.init("The repository in \(location) uses a different key. Specify its key with --key-file.", .wrongKey)
        } else if errors.contains("already locked") {
            self.init("The repository in \(location) is locked by another process: \(words)")
        } else if words.contains("no space left on device") || words.contains("disk quota exceeded") {
            self.init("restic ran out of space for the repository \(location): \(words). Free space on that file system.")
        } else if diagnostics.cannotWriteLock {
            self.init("restic cannot write to the repository \(location): \(words). Check its free space and permissions.")
        } else {
            self.init("restic failed for the repository \(location): \(words)")
        }
        self.errors = errors
        if status == 3 { incompleteBackup = try? ResticSnapshot.id(inSummary: output) }
    }

    /// Responses to a wrong region or bucket lookup. restic 0.14 reports only the HTTP status.
    private static let addressingErrors = ["400 Bad Request", "301 Moved Permanently", "authorization header is malformed"]

    private static func proxyFailure(_ cause: String, proxy: String) -> String? {
        let remedy = "Set the proxy login with --proxy-user and --proxy-password-file."
        if cause.contains("proxyconnect") { return "The proxy \(proxy) is not reachable. Check the proxy and --proxy. Cause: \(cause)" }
        if cause.contains("Proxy Authentication Required") { return "The proxy \(proxy) requires a valid login. \(remedy)" }
        // Some proxies respond to a wrong password with 401 instead of 407.
        guard cause.contains("Unauthorized") else { return nil }
        return "The proxy \(proxy) or the server rejected the login. \(remedy) Set the server login with --user and --password-file."
    }
}

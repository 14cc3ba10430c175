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

    init(_ status: Int32, output: String, errors: String, location: String) {
        let lines = errors.split(whereSeparator: \.isNewline).map(String.init).filter { !$0.allSatisfy(\.isWhitespace) }
        let words =
            lines.first { $0.hasPrefix("Fatal: ") }.map { String($0.dropFirst(7)) } ?? lines.last
            ?? "no error message (exit code \(status))"
        let backend = RepositoryLocation(location).kind
        let badLogins = ["401 Unauthorized", "(401)", "Access Key Id you provided", "request signature we calculated"]
        if status == 127 {
            self.init("restic is not installed. Install it on every node: apt install restic fuse3")
        } else if badLogins.contains(where: { errors.contains($0) }) {
            self.init("The server \(location) rejected the login. Set the login with --user and --password-file.")
        } else if errors.contains("403 Forbidden") || errors.contains("(403)") {
            self.init(
                "The server \(location) denied access. If it does not permit deletions, change the plan with --append-only. "
                    + "Otherwise, check the permissions of the login.")
        } else if errors.contains("unable to start the sftp session") {
            // restic can exit before it has relayed the message of `ssh`.
            let reason = lines.last { $0.hasPrefix("subprocess ssh: ") }.map {
                " " + $0.dropFirst(16).trimmingCharacters(in: .whitespacesAndNewlines)
            }
            self.init("The SSH connection to \(location) failed.\(reason ?? "") Check the server, and the node's SSH key and known hosts.")
        } else if errors.contains("Is there a repository at the following location") {
            let text =
                backend == .directory
                ? "There is no restic repository in \(location) on this node. If it is a share, mount it there."
                : "There is no restic repository at \(location), or the server is not reachable: \(words)"
            self.init(text, .noRepository)
        } else if errors.contains("wrong password or no key found") {
            self.init("The repository in \(location) uses a different key. Specify its key with --key-file.", .wrongKey)
        } else if errors.contains("already locked") {
            self.init("The repository in \(location) is locked by another process: \(words)")
        } else {
            self.init("restic failed for the repository \(location): \(words)")
        }
        self.errors = errors
        if status == 3 { incompleteBackup = try? ResticSnapshot.id(inSummary: output) }
    }
}

import ClusterModel

/// A failed mount of a share, with its cause and remedy.
public struct MountFailure: Error, Hashable, Sendable {
    public let message: String
    /// How long the node waits before the next attempt.
    public let retryDelay: Duration

    public init(_ message: String, retryDelay: Duration = .seconds(15)) { (self.message, self.retryDelay) = (message, retryDelay) }

    /// Explains the output of mount.nfs(8), mount.cifs(8) and systemd.
    public init(of share: FileShare, output: String) {
        let text = output.lowercased()
        func mentions(_ phrases: String...) -> Bool { phrases.contains { text.contains($0) } }
        let server = share.server
        if mentions("access denied", "permission denied", "operation not permitted", "key has expired") {
            if share.kind == .nfs {
                self.init("\(server) denied access to \(share.path). Check the path, and export it to the address of every node.")
            } else {
                // Frequent attempts with a wrong password would lock the account.
                self.init(
                    "\(server) denied access. Check the user, the password and the permissions, and save the share again.",
                    retryDelay: .seconds(900))
            }
        } else if mentions("resolve") {
            self.init("The name \(server) cannot be resolved. Check the name and the node's DNS settings, or use an IP address.")
        } else if mentions("no such file or directory") {
            self.init("\(server) has no share \(share.path). Check the path.")
        } else if mentions("connection refused") {
            self.init("\(server) refused the connection. Enable \(share.kind.rawValue.uppercased()) on the server.")
        } else if mentions("timed out", "no route to host", "unreachable", "could not connect", "host is down", "now in progress") {
            self.init("\(server) does not respond. Check the server, the network and the firewall.")
        } else {
            let line = output.split(separator: "\n").first.map { ": \($0.prefix(200))" } ?? ""
            self.init("Mounting \(share.source) failed\(line)\(line.hasSuffix(".") ? "" : ".") Check the node's system log.")
        }
    }
}

import ClusterAPI
import ClusterModel

/// The consoles of a lab's nodes, for a browser on the machine that the lab is on.
///
/// Its nodes are in namespaces that no browser reaches, so each has a port of loopback that leads to its console.
extension LabNode {
    /// Of loopback; others for labs with other names, as good as always.
    private var consolePort: Int {
        let place = lab.folder.prefix.utf8.reduce(7) { ($0 * 31 + Int($1)) % 500 }
        // Nodes from n17 on use a lower range, because a higher one would reach the ephemeral ports.
        return (number <= 16 ? 17_000 : 9_000) + place * 16 + (number - 1) % 16
    }

    /// nil when nothing leads there: the node is off, or the lab belongs to a test.
    public var consoleURL: String? { member.processes(named: "socat").isEmpty ? nil : forwardedConsoleURL }
    /// The URL of the forwarded console, whether or not the node is running.
    var forwardedConsoleURL: String { "https://127.0.0.1:\(consolePort)/" }

    /// The node of a lab of this machine whose service has this socket; nil when it is none.
    public static func find(apiSocket: String) async -> LabNode? {
        let parts = apiSocket.split(separator: "/")
        let root = LabFolder.root.split(separator: "/")
        guard parts.starts(with: root), parts.count > root.count, let lab = try? await Lab.open(prefix: String(parts[root.count])) else {
            return nil
        }
        return lab.nodes.first { $0.apiSocket == apiSocket }
    }

    /// Opens the way to the console; it ends with the node.
    func startConsoleRelay() async throws(LabError) {
        let inside = "nsenter --target \(try keeper.process()) --net socat STDIO TCP:127.0.0.1:\(ConsoleSettings().port)"
        try await keeper.spawnOutside(["socat", "TCP-LISTEN:\(consolePort),bind=127.0.0.1,reuseaddr,fork", "EXEC:\"\(inside)\""])
    }
}

extension Lab {
    /// Who may sign in at the consoles.
    public static let consoleUser = UserName(unchecked: "lab")
    /// Another one for each lab, which only root can read.
    public var consolePassword: Secret { Secret(record.credentials.secret) }

    /// Makes ``consoleUser`` an administrator. Before a cluster is formed: its first node brings its users along.
    ///
    /// - Parameter onAllNodes: For nodes that stay standalone, each of which has its own users.
    public func makeConsoleUser(onAllNodes: Bool = false) async throws(LabError) {
        for node in nodes.prefix(onAllNodes ? .max : 1) {
            do throws(APIError) {
                try await node.client.call(
                    Endpoints.setUser, Self.consoleUser, body: UserRequest(role: .administrator, password: consolePassword))
            } catch { throw .refused("Cannot create the web console user on \(node.name): \(error.message)") }
        }
    }
}

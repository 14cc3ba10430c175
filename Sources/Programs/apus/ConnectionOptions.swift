import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient

/// Which node is asked, and how its answer is printed: options of every command that asks one.
struct ConnectionOptions: ParsableArguments {
    @Flag(help: "Print JSON instead of text.") var json = false

    @Option(
        help: ArgumentHelp(
            "Connect to this node service socket. (default: $APUS_SOCKET, then /run/apus/apusd.sock, then n1 of the lab)", valueName: "path"
        ),
        completion: .file(extensions: ["sock"]))
    var socket: String?

    @Option(
        help: ArgumentHelp(
            "Connect to the node at this address over TLS. The default port is 7060, or 7061 with an API token.",
            valueName: "address[:port]"))
    var node: String?

    @Option(
        help: ArgumentHelp(
            """
            With --node, authenticate with the credentials in this directory: the certificate and key of a node or an administrator, or an \
            API token from `apus user token`. (default: /etc/apus/identity, then this node's own credentials)
            """,
            valueName: "directory"),
        completion: .directory)
    var identity: String?

    func validate() throws {
        if node != nil, socket != nil { throw ValidationError("Specify --node or --socket, not both.") }
        if node == nil, identity != nil { throw ValidationError("--identity requires --node.") }
        if let node { _ = try Self.parse(address: node) }
    }

    /// How long a command that follows long work waits for an unreachable node service.
    static let reconnectTimeout = Duration.seconds(120)

    func client() async throws -> NodeClient {
        var client = try await connect()
        client.reconnectTimeout = Self.reconnectTimeout
        return client
    }

    private func connect() async throws -> NodeClient {
        guard let node else {
            if let socket { return NodeClient(socketPath: socket) }
            let home = await HomeNode.find()
            home.announce()
            return NodeClient(socketPath: home.socket)
        }
        let folder = try identity ?? Self.usualIdentity()
        let usualPort = TokenFolder.token(in: folder) == nil ? Self.apiPort : ConsoleSettings().port
        let (address, port) = try Self.parse(address: node, usualPort: usualPort)
        return try NodeClient(address: address, port: port, node: nil, identity: folder, connectTimeout: .seconds(5))
    }

    /// The folder of an administrator, or of a node with a list of all nodes; else that of a member, which only root may read.
    static func usualIdentity(_ directories: NodeDirectories = NodeDirectories()) throws -> String {
        let places = [directories.identity, directories.state + "/cluster/identity"]
        if let place = places.first(where: { FileManager.default.fileExists(atPath: $0 + "/ca-cert.pem") }) { return place }
        throw CommandFailure(
            message:
                "--node requires certificates, but none were found in \(places.joined(separator: " or ")). Run this command as root on a "
                + "cluster node, or specify a directory with the credentials of a node or an administrator: --identity DIRECTORY")
    }

    /// A file as the node will open it: relative paths are this command's own, and mean nothing to another host.
    func pathOnNode(_ file: String) throws -> String {
        if file.hasPrefix("/") { return file }
        guard node == nil else {
            throw ValidationError("With --node, \"\(file)\" refers to a file on that node. Specify an absolute path.")
        }
        return URL(fileURLWithPath: file).path
    }

    /// A disk image as the node understands it: a path, or the name of one that the cluster keeps.
    func image(_ text: String) throws -> String {
        let hasExtension = ImageCommand.Add.endings.contains(where: text.lowercased().hasSuffix)
        let isName = !hasExtension && (try? ImageName(text)) != nil && (node != nil || !FileManager.default.fileExists(atPath: text))
        return isName ? text : try pathOnNode(text)
    }

    static let apiPort = 7_060

    /// `10.71.0.2`, `n2.example:7061`, `[fd00::2]:7060` or `fd00::2`.
    static func parse(address text: String, usualPort: Int = apiPort) throws -> (address: String, port: Int) {
        let complaint = ValidationError("\"\(text)\" is not a valid address. Use ADDRESS or ADDRESS:PORT, for example 10.71.0.2:7060.")
        let host: Substring
        let portText: Substring?
        if text.hasPrefix("[") {
            guard let end = text.firstIndex(of: "]") else { throw complaint }
            host = text[text.index(after: text.startIndex)..<end]
            let rest = text[text.index(after: end)...]
            guard rest.isEmpty || rest.hasPrefix(":") else { throw complaint }
            portText = rest.isEmpty ? nil : rest.dropFirst()
        } else if text.count(where: { $0 == ":" }) == 1, let colon = text.firstIndex(of: ":") {
            host = text[..<colon]
            portText = text[text.index(after: colon)...]
        } else {
            host = text[...]
            portText = nil
        }
        let isPlain = host.utf8.allSatisfy { byte in
            (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) || (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte | 0x20)
                || byte == UInt8(ascii: ".") || byte == UInt8(ascii: "-") || byte == UInt8(ascii: ":")
        }
        guard !host.isEmpty, isPlain else { throw complaint }
        guard let portText else { return (String(host), usualPort) }
        guard let port = Int(portText), (1...65_535).contains(port) else { throw complaint }
        return (String(host), port)
    }

    /// An address as given, or a directory as an absolute path. An unknown kind of address is not mistaken for a directory.
    func repositoryLocation(_ text: String) throws -> String { text.prefixMatch(of: /[a-z0-9]+:/) != nil ? text : try pathOnNode(text) }
}

/// A command that asks a node one thing.
protocol RemoteCommand: AsyncParsableCommand {
    var connection: ConnectionOptions { get }
    func run(asking client: NodeClient) async throws
}

extension RemoteCommand {
    func run() async throws {
        let client = try await connection.client()
        do {
            let consent = try (self as? any LossAcceptingCommand)?.losses.consent ?? LossConsent()
            try await Requester.$consent.withValue(consent) { try await run(asking: client) }
        } catch let error as APIError {
            let source = error.node.map { "\($0): " } ?? ""
            throw CommandFailure(message: source + error.message)
        }
    }

    /// Prints the value itself as JSON, or what `text` makes of it.
    func show(_ value: some Encodable, text: () -> String) throws {
        if connection.json { try Console.print(json: value) } else { Console.print(text()) }
    }
}

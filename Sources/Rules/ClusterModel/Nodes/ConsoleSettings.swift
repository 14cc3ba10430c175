/// Where a node serves the console for browsers: `console:` in its node.yaml.
public struct ConsoleSettings: Hashable, Sendable, Codable {
    /// TCP port, the same on every node of a cluster; 0 for no console.
    public var port = 7061
    /// IP address; nil for every address of the host.
    public var address: String?
    /// PEM files of a certificate that browsers trust, with its chain, and of its key; nil for the node's own.
    public var certificate: String?
    public var key: String?
    /// The folder of the pages.
    public var files = "/usr/share/apus/web"

    /// The URLs at which browsers reach the nodes, by node name; nil for their cluster addresses.
    public var urls: [String: String]?

    public init() {}

    /// The URL at which browsers reach a node: the configured one, or the one with this IP address.
    public func url(of node: NodeName, at address: String) -> String {
        if let configured = urls?[node.rawValue] { return configured.hasSuffix("/") ? configured : configured + "/" }
        return "https://\(address.contains(":") ? "[\(address)]" : address):\(port)/"
    }

    /// A file need only say what differs from the defaults.
    public init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        port = try container.decodeIfPresent(Int.self, forKey: .port) ?? port
        address = try container.decodeIfPresent(String.self, forKey: .address)
        certificate = try container.decodeIfPresent(String.self, forKey: .certificate)
        key = try container.decodeIfPresent(String.self, forKey: .key)
        urls = try container.decodeIfPresent([String: String].self, forKey: .urls)
        files = try container.decodeIfPresent(String.self, forKey: .files) ?? files
    }
}

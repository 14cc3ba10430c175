/// The address of a node at another site: a host name or IP address, and a TCP port.
public struct SiteAddress: Hashable, Sendable, WrittenAsText {
    /// The port on which nodes listen. An address has another port only if a router forwards that port.
    public static let standardPort = 7_062

    public let host: String
    public let port: Int

    /// Parses `dr1.example.org`, `192.0.2.1:17062`, `2001:db8::1` or `[2001:db8::1]:17062`.
    public init?(_ text: String) {
        var (host, port) = (text.lowercased(), Self.standardPort)
        if IPNetwork(host) == nil, !host.hasSuffix("]"), let colon = host.lastIndex(of: ":") {
            guard let number = UInt16(host[colon...].dropFirst()), number > 0 else { return nil }
            (host, port) = (String(host[..<colon]), Int(number))
        }
        if host.hasPrefix("["), host.hasSuffix("]") { host = String(host.dropFirst().dropLast()) }
        let isName = (1...253).contains(host.utf8.count) && host.utf8.allSatisfy { $0.isSmallLetterOrDigit || ".-".utf8.contains($0) }
        guard isName || (IPNetwork(host) != nil && !host.contains("/")) else { return nil }
        (self.host, self.port) = (host, port)
    }

    public static var mistake: String { "is not a valid address. Use a host name or an IP address, optionally followed by :PORT." }

    public var description: String {
        port == Self.standardPort ? host : host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
    }
}

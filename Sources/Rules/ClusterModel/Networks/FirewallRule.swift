/// The direction of a packet, as the guest sees it.
public enum FirewallDirection: String, Hashable, Sendable, Codable, CaseIterable {
    case inbound = "in"
    case outbound = "out"
}

/// What the firewall does with a packet.
public enum FirewallAction: String, Hashable, Sendable, Codable, CaseIterable {
    case accept, drop
}

/// The numbers and names of IP protocols.
public enum IPProtocol {
    /// ICMP for IPv4.
    public static let icmp: UInt8 = 1
    /// TCP.
    public static let tcp: UInt8 = 6
    /// UDP.
    public static let udp: UInt8 = 17
    /// ICMP for IPv6.
    public static let icmpv6: UInt8 = 58

    private static let numbers: [String: UInt8] = [
        "icmp": icmp, "igmp": 2, "tcp": tcp, "udp": udp, "gre": 47, "esp": 50, "ah": 51, "icmpv6": icmpv6, "ospf": 89, "vrrp": 112,
        "sctp": 132,
    ]
    private static let names = Dictionary(uniqueKeysWithValues: numbers.map { ($1, $0) })

    /// Parses a name or a decimal number.
    public static func number(_ text: String) -> UInt8? { numbers[text.lowercased()] ?? UInt8(digits: text) }

    /// The name of a protocol, or its number if it has none.
    public static func name(_ number: UInt8) -> String { names[number] ?? String(number) }
}

/// A firewall rule. It matches the first packet of a connection if all its conditions hold. An empty list is no condition.
///
/// Its text is part of the replicated state, so a later version must accept every text that this version accepts.
public struct FirewallRule: Hashable, Sendable, WrittenAsText {
    /// The grammar of a rule.
    public static let syntax =
        "in|out accept|drop [PROTOCOL] [port PORTS] [source-port PORTS] [type N] [from NETWORKS] [to NETWORKS] [# COMMENT]"
    /// The error message for text that cannot be parsed. ``problem(in:)`` is more specific.
    public static let mistake = "is not a valid firewall rule. Use: \(syntax)"
    /// The maximum number of rules of a rule set or a VM.
    public static let countLimit = 2_000
    /// The maximum number of ports or networks in one list.
    public static let listLimit = 64

    /// The maximum number of characters of a comment.
    public static let commentLimit = 200

    /// The direction that the rule applies to.
    public var direction: FirewallDirection
    /// What happens to a matching packet.
    public var action: FirewallAction
    /// The IP protocol; nil for any.
    public var ipProtocol: UInt8?
    /// The ICMP or ICMPv6 type; nil for any.
    public var icmpType: UInt8?
    /// The destination ports. Only for TCP and UDP. Ranges can overlap.
    public var ports: [ClosedRange<UInt16>] = []
    /// The source ports. Only for TCP and UDP. Ranges can overlap.
    public var sourcePorts: [ClosedRange<UInt16>] = []
    /// The source networks, without host bits. All networks of a rule have the same address family.
    public var sources: [IPNetwork] = []
    /// The destination networks, without host bits.
    public var destinations: [IPNetwork] = []
    /// Why the rule exists. It has no effect on packets.
    public var comment: String?

    /// The rule without its comment.
    public var uncommented: FirewallRule {
        var rule = self
        rule.comment = nil
        return rule
    }

    /// Creates a rule that matches every packet in one direction.
    public init(_ direction: FirewallDirection, _ action: FirewallAction) { (self.direction, self.action) = (direction, action) }

    /// Parses a rule. The conditions can have any order.
    public init?(_ text: String) {
        do { try self.init(parsing: text) } catch { return nil }
    }

    /// Decodes the text of a rule.
    public init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        let text = try container.decode(String.self)
        do { try self.init(parsing: text) } catch {
            throw DecodingError.dataCorruptedError(in: container, debugDescription: error.message(about: text))
        }
    }

    /// Why a text is not a rule, as sentences that quote it; nil if it is valid.
    public static func problem(in text: String) -> String? {
        do { _ = try Self(parsing: text) } catch { return error.message(about: text) }
        return nil
    }

    /// The canonical text.
    public var description: String {
        var words = [direction.rawValue, action.rawValue]
        func add(_ keyword: String, _ values: [String]) { if !values.isEmpty { words += [keyword, values.joined(separator: ",")] } }
        func text(_ range: ClosedRange<UInt16>) -> String {
            range.count == 1 ? "\(range.lowerBound)" : "\(range.lowerBound)-\(range.upperBound)"
        }
        if let ipProtocol { words.append(IPProtocol.name(ipProtocol)) }
        add("port", ports.map(text))
        add("source-port", sourcePorts.map(text))
        add("type", icmpType.map { [String($0)] } ?? [])
        add("from", sources.map(\.description))
        add("to", destinations.map(\.description))
        if let comment { words += ["#", comment] }
        return words.joined(separator: " ")
    }

    /// Whether a packet meets all conditions.
    public func matches(_ packet: FirewallPacket) -> Bool {
        func allows(_ ranges: [ClosedRange<UInt16>], _ port: UInt16?) -> Bool {
            ranges.isEmpty || port.map { port in ranges.contains { $0.contains(port) } } == true
        }
        func allows(_ networks: [IPNetwork], _ address: IPNetwork) -> Bool {
            networks.isEmpty || networks.contains { $0.contains(address) }
        }
        return direction == packet.direction && (ipProtocol == nil || ipProtocol == packet.ipProtocol)
            && (icmpType == nil || icmpType == packet.icmpType) && allows(ports, packet.port) && allows(sourcePorts, packet.sourcePort)
            && allows(sources, packet.source) && allows(destinations, packet.destination)
    }
}

extension [FirewallRule] {
    /// Whether the rules need ``ClusterState/safeDefaultsLevel``.
    var hasComments: Bool { contains { $0.comment != nil } }
}

// MARK: Parsing

extension FirewallRule {
    private struct SyntaxError: Error {
        let reason: String
        init(_ reason: String) { self.reason = reason }
        func message(about text: String) -> String { "\"\(text.prefix(200))\" is not a valid firewall rule. \(reason)" }
    }

    private static let keywords = ["port", "source-port", "type", "from", "to"]

    private init(parsing text: String) throws(SyntaxError) {
        let parts = text.unicodeScalars.split(separator: "#", maxSplits: 1, omittingEmptySubsequences: false).map { String($0) }
        var words = parts[0].lowercased().split(separator: " ").map(String.init)[...]
        guard let direction = words.popFirst().flatMap(FirewallDirection.init), let action = words.popFirst().flatMap(FirewallAction.init)
        else { throw SyntaxError("Start with in or out, and then accept or drop. Example: in accept tcp port 22") }
        self.init(direction, action)
        if let word = words.first, !Self.keywords.contains(word) {
            ipProtocol = IPProtocol.number(words.removeFirst())
            guard ipProtocol != nil else { throw SyntaxError("The protocol must be tcp, udp, icmp, icmpv6 or a number from 0 to 255.") }
        }
        var seen: [String] = []
        while let keyword = words.popFirst() {
            guard Self.keywords.contains(keyword) else { throw SyntaxError("Use this form, without spaces in lists: \(Self.syntax)") }
            guard !seen.contains(keyword) else { throw SyntaxError("Use \(keyword) only once, and separate its values with commas.") }
            guard let value = words.popFirst() else { throw SyntaxError("Add a value after \(keyword).") }
            seen.append(keyword)
            switch keyword {
            case "port": ports = try Self.list(value, Self.portRange)
            case "source-port": sourcePorts = try Self.list(value, Self.portRange)
            case "from": sources = try Self.list(value, Self.network)
            case "to": destinations = try Self.list(value, Self.network)
            default:
                icmpType = UInt8(digits: value)
                guard icmpType != nil else { throw SyntaxError("The ICMP type must be a number from 0 to 255.") }
            }
        }
        try checkConditions()
        comment = try parts.dropFirst().first.flatMap(Self.comment)
    }

    private static func comment(_ text: String) throws(SyntaxError) -> String? {
        let scalars = Array(text.unicodeScalars.drop { $0 == " " }.reversed().drop { $0 == " " }.reversed())
        guard scalars.count <= commentLimit, !scalars.contains(where: \.changesLayout) else {
            throw SyntaxError("A comment must be one line of at most \(commentLimit) characters.")
        }
        return scalars.isEmpty ? nil : String(String.UnicodeScalarView(scalars))
    }

    /// Rejects conditions that no packet can meet together.
    private func checkConditions() throws(SyntaxError) {
        guard ports.isEmpty && sourcePorts.isEmpty || ipProtocol == IPProtocol.tcp || ipProtocol == IPProtocol.udp else {
            throw SyntaxError("Ports need the protocol tcp or udp.")
        }
        guard icmpType == nil || ipProtocol == IPProtocol.icmp || ipProtocol == IPProtocol.icmpv6 else {
            throw SyntaxError("A type needs the protocol icmp or icmpv6.")
        }
        let networks = sources + destinations
        guard let isIPv6 = networks.first?.isSix else { return }
        guard networks.allSatisfy({ $0.isSix == isIPv6 }) else { throw SyntaxError("Use separate rules for IPv4 and IPv6 addresses.") }
        guard ipProtocol != (isIPv6 ? IPProtocol.icmp : IPProtocol.icmpv6) else {
            throw SyntaxError("Use icmp with IPv4 addresses, and icmpv6 with IPv6 addresses.")
        }
    }

    private static func list<Value>(_ text: String, _ parse: (String) throws(SyntaxError) -> Value) throws(SyntaxError) -> [Value] {
        let items = text.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
        guard items.count <= listLimit else { throw SyntaxError("A list can have at most \(listLimit) values. Use several rules.") }
        guard !items.contains("") else { throw SyntaxError("A list has an empty value. Separate values with commas and no spaces.") }
        return try items.map(parse)
    }

    private static func portRange(_ text: String) throws(SyntaxError) -> ClosedRange<UInt16> {
        let bounds = text.split(separator: "-", maxSplits: 1, omittingEmptySubsequences: false).map { UInt16(digits: String($0)) }
        guard case let first?? = bounds.first, case let last?? = bounds.last, first <= last else {
            throw SyntaxError("A port must be a number from 0 to 65535, or an ascending range such as 8000-8099.")
        }
        return first...last
    }

    private static func network(_ text: String) throws(SyntaxError) -> IPNetwork {
        guard let network = IPNetwork(text) else { throw SyntaxError("\(text.prefix(64)) \(IPNetwork.mistake)") }
        // A mistyped prefix length would admit many more hosts than intended.
        guard network.bytes == network.bounds.first else {
            throw SyntaxError("Use \(network.addressText) for one address, or \(network.networkText) for its network.")
        }
        return network
    }
}

extension FixedWidthInteger {
    /// Parses decimal digits without a sign.
    fileprivate init?(digits text: String) {
        guard text.first != "+", text.first != "-" else { return nil }
        self.init(text)
    }
}

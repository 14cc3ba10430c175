import ClusterModel

/// The nftables sets that hold the connections of one IP version, and the rules that maintain them.
///
/// A key consists of the guest's address, the remote address and the protocol, and for protocols with ports, the guest's port and the
/// remote port. Both directions use the same key.
struct FlowSet: Hashable, Sendable {
    static let all = [4, 6].flatMap { [FlowSet(version: $0, hasPorts: true), FlowSet(version: $0, hasPorts: false)] }
    static let capacity = 262_144
    /// How long a key stays in ``recent``.
    static let recentTimeout = Duration.seconds(2)

    /// TCP, UDP and SCTP.
    private static let protocolsWithPorts = "{ 6, 17, 132 }"
    private static let (establishedTimeout, closingTimeout, defaultTimeout) = ("5d", "60s", "120s")

    let version: Int
    let hasPorts: Bool

    /// The set of all flows.
    var name: String { (hasPorts ? "flows" : "peers") + "\(version)" }
    /// The set of the flows that have just begun or changed their state, so that a migration need not read all flows during its pause.
    var recent: String { "recent-\(name)" }
    var keyLength: Int { (version == 4 ? 8 : 32) + (hasPorts ? 12 : 4) }
    private var opening: String { "opening\(version)" }
    /// The TCP connections that the guest has acknowledged, and that the next inbound packet establishes.
    private var acknowledged: String { "acknowledged\(version)" }
    private var closing: String { "closing\(version)" }

    var declarations: [String] {
        let address = "ipv\(version)_addr"
        let type = "\(address) . \(address) . inet_proto" + (hasPorts ? " . inet_service . inet_service" : "")
        let sets = [(name, Self.defaultTimeout), (recent, "\(Self.recentTimeout.components.seconds)s")]
        // A key in `acknowledged` must not outlive its flow, which can have the closing timeout.
        let states = [(opening, Self.defaultTimeout), (acknowledged, Self.closingTimeout), (closing, Self.closingTimeout)]
        return (sets + (hasPorts ? states : [])).map { name, timeout in
            "  set \(name) { type \(type); flags dynamic, timeout; timeout \(timeout); size \(Self.capacity); }"
        }
    }

    private func key(for direction: FirewallDirection) -> String {
        let ip = version == 4 ? "ip" : "ip6"
        let (guest, remote) = direction == .inbound ? ("d", "s") : ("s", "d")
        return "\(ip) \(guest)addr . \(ip) \(remote)addr . meta l4proto" + (hasPorts ? " . th \(guest)port . th \(remote)port" : "")
    }

    private var family: String { "meta protocol \(version == 4 ? "ip" : "ip6")" }

    /// Accepts the packets of known flows, and returns for all others.
    func trackingRules(for direction: FirewallDirection, tcpChain: String) -> [String] {
        let key = key(for: direction)
        let refresh = "\(key) @\(name) update @\(name) { \(key) } accept"
        if hasPorts {
            return ["\(family) meta l4proto 6 \(key) @\(name) goto \(tcpChain)", "\(family) meta l4proto { 17, 132 } \(refresh)"]
        }
        // An echo request admits only echo replies.
        let echoReply = version == 4 ? "meta l4proto 1 @th,0,8 0" : "meta l4proto 58 @th,0,8 129"
        return ["\(family) \(echoReply) \(refresh)", "\(family) meta l4proto != { 1, 6, 17, 58, 132 } \(refresh)"]
    }

    /// Accepts a packet of a known TCP connection, and sets the timeout for the connection's state.
    ///
    /// The long timeout requires a packet of the guest. Otherwise, a remote host could fill the set for days with packets that the guest
    /// ignores.
    func tcpRules(for direction: FirewallDirection) -> [String] {
        let key = key(for: direction)
        let (shorten, touch) = ("update @\(name) { \(key) timeout \(Self.closingTimeout) }", "update @\(recent) { \(key) }")
        let close = ["tcp flags & (fin | rst) != 0 update @\(closing) { \(key) } \(touch)", "\(key) @\(closing) \(shorten) accept"]
        let handshake =
            direction == .inbound
            ? ["tcp flags & syn != 0 accept", "\(key) != @\(acknowledged) accept"]
            : ["tcp flags & syn != 0 update @\(acknowledged) { \(key) }", "tcp flags & syn != 0 accept"]
        let establish = [
            "update @\(name) { \(key) timeout \(Self.establishedTimeout) }",
            "\(key) @\(acknowledged) delete @\(acknowledged) { \(key) } \(touch)",
            "\(key) @\(opening) delete @\(opening) { \(key) } \(touch)",
        ]
        return (close + handshake + establish).map { "\(family) \($0)" } + ["accept"]
    }

    /// Accepts the packets that begin no flow.
    static let untrackedRules = [
        "meta protocol != { ip, ip6 } accept", "tcp flags & (fin | rst) != 0 accept", "meta l4proto 1 @th,0,8 != 8 accept",
        "meta l4proto 58 @th,0,8 != 128 accept",
    ]

    /// Adds the flow of a packet and accepts the packet. The rules return if the set is full.
    func creationRules(for direction: FirewallDirection) -> [String] {
        let key = key(for: direction)
        let create = "update @\(name) { \(key) } update @\(recent) { \(key) } accept"
        guard hasPorts else { return ["\(family) meta l4proto != \(Self.protocolsWithPorts) \(create)"] }
        var rules = ["meta l4proto 6 delete @\(closing) { \(key) } update @\(opening) { \(key) }"]
        // The connection is older than the table.
        if direction == .outbound { rules.append("tcp flags & ack != 0 update @\(acknowledged) { \(key) }") }
        return (rules + ["meta l4proto \(Self.protocolsWithPorts) \(create)"]).map { "\(family) \($0)" }
    }
}

import ClusterModel
import QEMU
import SwitchoverFrames

/// The nftables table that records the TCP connections of one adapter, and turns the guest's response to a ``ResetProbe`` into an ACK.
///
/// The table never drops a frame. All calls block.
struct ConnectionTable: Sendable {
    /// The state of a connection, which selects its set.
    enum State: String, CaseIterable {
        /// The guest has the connection.
        case open
        /// The guest had the connection before it rebooted, and no reset has passed since.
        case interrupted
    }

    /// Longer than ``ProbeSchedule/roundLimit``, so that only a reset removes a connection while the probes run.
    private static let interruptedTimeout = Duration.seconds(1_800)
    private static let hour = Duration.seconds(3_600)

    let tap: String
    let mac: MACAddress
    private let table: NetfilterTable

    init(tap: String, mac: MACAddress) {
        (self.tap, self.mac) = (tap, mac)
        table = NetfilterTable(name: Self.name(tap: tap))
    }

    // MARK: Elements

    var exists: Bool {
        get throws(NetfilterError) { try !table.rules(in: "inbound").isEmpty }
    }

    /// Returns the connections that have not ended. Interrupted connections count as open for one more hour.
    func records() throws(NetfilterError) -> ConnectionRecords {
        var hoursLeft: [[UInt8]: UInt8] = [:]
        for element in try elements(.interrupted) { hoursLeft[element.key] = 1 }
        for element in try elements(.open) {
            if let time = element.expiresIn, time >= Self.hour { hoursLeft[element.key] = UInt8(clamping: Int(time / Self.hour)) }
        }
        return ConnectionRecords(hoursLeft: hoursLeft)
    }

    func interruptedConnections() throws(NetfilterError) -> [TCPConnection] {
        try elements(.interrupted).compactMap { TCPConnection(key: $0.key) }
    }

    /// Returns the addresses from which the guest has responded to a probe.
    func respondingAddresses() throws(NetfilterError) -> [[UInt8]] {
        try (table.elements(of: "responding4") + table.elements(of: "responding6")).map(\.key)
    }

    func add(_ records: ConnectionRecords, as state: State) throws(NetfilterError) {
        let elements = records.hoursLeft.map { key, hours in
            SetElement(key: key, expiresIn: state == .open ? Self.hour * Int(hours) : Self.interruptedTimeout)
        }
        try add(elements, as: state)
    }

    /// Lets interrupted connections expire now.
    func abandon(_ connections: [TCPConnection]) throws(NetfilterError) {
        try add(connections.map { SetElement(key: $0.key, expiresIn: .zero) }, as: .interrupted)
    }

    private func add(_ elements: [SetElement], as state: State) throws(NetfilterError) {
        for kind in ConnectionKind.all { try table.add(elements.filter { $0.key.count == kind.keyLength }, to: kind.set(state)) }
    }

    private func elements(_ state: State) throws(NetfilterError) -> [SetElement] {
        var elements: [SetElement] = []
        for kind in ConnectionKind.all { elements += try table.elements(of: kind.set(state)) }
        return elements
    }

    // MARK: Rules

    private static func name(tap: String) -> String { "apus-tcp-\(tap)" }

    /// The input for `nft -f` that removes the table of a tap, if it exists.
    static func removal(tap: String) -> String { "table netdev \(name(tap: tap))\ndelete table netdev \(name(tap: tap))\n" }

    /// The input for `nft -f` that creates an empty table.
    var script: String {
        // A set without a size grows on demand, up to 65,535 elements.
        var sets = [4, 6].map { "set responding\($0) { type ipv\($0)_addr; flags dynamic; }" }
        for kind in ConnectionKind.all {
            sets += State.allCases.map { "set \(kind.set($0)) { typeof \(kind.key(.inbound)); flags dynamic, timeout; timeout 5d; }" }
        }
        let chains = [
            // This chain follows the firewall, and records only frames that the network delivers to the guest's MAC address.
            // Nothing that the guest sends creates a record.
            "inbound": [
                "type filter hook egress device \"\(tap)\" priority 10;",
                // A shortcut for bulk transfers. A segment that is followed by more data is never the only one of a connection.
                "meta length > 1000 tcp flags == ack accept", "ether daddr != \(mac) accept comment \"flooded\"",
                "tcp flags & (syn | rst) != 0 jump inbound-control", "tcp flags & (fin | rst | ack) != ack accept",
                "tcp ackseq \(ResetProbe.marker) accept",
            ] + Self.rules(.inbound) { kind, key in ["add @\(kind.set(.open)) { \(key) } accept"] },
            // A peer that has sent a FIN can still wait for a reply, so only its reset ends the record. A SYN reuses the ports.
            "inbound-control": Self.rules(.inbound) { kind, key in
                [
                    "delete @\(kind.set(.interrupted)) { \(key) }", "tcp flags & rst != 0 \(kind.closing(key))",
                    "tcp flags & rst == 0 \(key) @\(kind.set(.open)) update @\(kind.set(.open)) { \(key) timeout 5d }",
                ]
            },
            // This chain precedes the sender filter and the firewall, so they check the ACK like any other frame of the guest.
            "outbound": [
                "type filter hook ingress device \"\(tap)\" priority -10;", "tcp flags & (fin | rst) != 0 goto outbound-control",
            ],
            "outbound-control": Self.rules(.outbound) { kind, key in
                // The flags RST or RST+ACK become ACK, and the window changes from 0 to a value that keeps the checksum valid.
                // `tcp flags set` would also write the data offset, which Linux 7.3 does not allow.
                [("0x040000", "0x10fff3"), ("0x140000", "0x100004")].map { reset, acknowledgment in
                    "tcp sequence \(ResetProbe.marker) @th,104,24 \(reset) \(key) @\(kind.set(.interrupted)) "
                        + "add @responding\(kind.version) { \(kind.ip) saddr } @th,104,24 set \(acknowledgment) accept"
                } + ["delete @\(kind.set(.interrupted)) { \(key) }", kind.closing(key)]
            },
        ]
        let lines = sets + chains.sorted { $0.key > $1.key }.flatMap { ["chain \($0.key) {"] + $0.value + ["}"] }
        return Self.removal(tap: tap) + "table netdev \(table.name) {\n" + lines.joined(separator: "\n") + "\n}\n"
    }

    private static func rules(_ direction: FirewallDirection, _ rules: (ConnectionKind, _ key: String) -> [String]) -> [String] {
        ConnectionKind.all.flatMap { kind in
            rules(kind, kind.key(direction)).map { "ether type \(kind.isTagged ? "vlan vlan type " : "")\(kind.ip) meta l4proto tcp \($0)" }
        }
    }
}

extension ConnectionKind {
    fileprivate var ip: String { version == 4 ? "ip" : "ip6" }

    fileprivate func set(_ state: ConnectionTable.State) -> String { "\(state)\(version)\(isTagged ? "-tagged" : "")" }

    fileprivate func key(_ direction: FirewallDirection) -> String {
        let (guest, peer) = direction == .inbound ? ("d", "s") : ("s", "d")
        return "\(isTagged ? "vlan id . " : "")\(ip) \(guest)addr . \(ip) \(peer)addr . tcp \(guest)port . tcp \(peer)port"
    }

    /// The element remains for a moment. `add` does not change it, so the peer's last ACK cannot record the connection again.
    fileprivate func closing(_ key: String) -> String { "\(key) @\(set(.open)) update @\(set(.open)) { \(key) timeout 3s }" }
}

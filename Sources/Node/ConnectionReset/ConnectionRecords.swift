import ClusterModel
import Foundation
import SwitchoverFrames

/// The connections of one adapter, and how many hours each remains recorded.
struct ConnectionRecords: Hashable, Sendable {
    /// Limits the size of a list to 460 kB for each adapter.
    static let capacity = 10_000

    /// By ``SwitchoverFrames/TCPConnection/key``.
    let hoursLeft: [[UInt8]: UInt8]

    /// Keeps the newest connections if there are too many.
    init(hoursLeft: [[UInt8]: UInt8]) {
        let isFull = hoursLeft.count > Self.capacity
        self.hoursLeft =
            isFull ? hoursLeft.sorted { $0.value > $1.value }.prefix(Self.capacity).reduce(into: [:]) { $0[$1.key] = $1.value } : hoursLeft
    }

    /// Parses ``data``. It skips records of an unknown length, and ignores an incomplete last record.
    init(_ data: Data) {
        var (rest, hoursLeft) = ([UInt8](data)[...], [[UInt8]: UInt8]())
        while let length = rest.popFirst().map(Int.init), let hours = rest.popFirst(), rest.count >= length {
            if ConnectionKind(keyLength: length) != nil { hoursLeft[Array(rest.prefix(length))] = hours }
            rest = rest.dropFirst(length)
        }
        self.init(hoursLeft: hoursLeft)
    }

    /// For each connection, the length of its key, its hours and its key.
    var data: Data { Data(hoursLeft.reduce(into: [UInt8]()) { $0 += [UInt8($1.key.count), $1.value] + $1.key }) }
}

/// An IP version, with or without a VLAN tag. Each kind has its own nftables sets.
struct ConnectionKind: Hashable, Sendable {
    static let all = [4, 6].flatMap { [ConnectionKind(version: $0, isTagged: false), ConnectionKind(version: $0, isTagged: true)] }

    let version: Int
    let isTagged: Bool

    var addressLength: Int { version == 4 ? 4 : 16 }
    var keyLength: Int { (isTagged ? 4 : 0) + 2 * addressLength + 8 }
}

extension ConnectionKind {
    init?(keyLength: Int) {
        guard let kind = Self.all.first(where: { $0.keyLength == keyLength }) else { return nil }
        self = kind
    }
}

extension TCPConnection {
    /// Parses ``key``.
    init?(key: [UInt8]) {
        guard let kind = ConnectionKind(keyLength: key.count) else { return nil }
        func number(at offset: Int) -> UInt16 { UInt16(key[offset]) << 8 | UInt16(key[offset + 1]) }
        let addresses = key.dropLast(8).suffix(2 * kind.addressLength)
        self.init(
            vlan: kind.isTagged ? number(at: 0) : nil, guestAddress: Array(addresses.prefix(kind.addressLength)),
            peerAddress: Array(addresses.suffix(kind.addressLength)), guestPort: number(at: key.count - 8),
            peerPort: number(at: key.count - 4))
    }

    /// The key in an nftables set: the VLAN ID if there is one, both addresses and both ports. The guest comes first.
    var key: [UInt8] { (vlan.map(Self.field) ?? []) + guestAddress + peerAddress + Self.field(guestPort) + Self.field(peerPort) }

    /// nftables pads each field of a key to 4 bytes.
    private static func field(_ number: UInt16) -> [UInt8] { [UInt8(number >> 8), UInt8(number & 0xff), 0, 0] }
}

extension FlowBatch {
    /// The flows that let the packets of connections pass a firewall for five minutes.
    static func admitting(_ connections: [TCPConnection], adapter: String) -> [FlowBatch] {
        Dictionary(grouping: connections) { $0.guestAddress.count == 4 ? "flows4" : "flows6" }.map { set, connections in
            var records = Data()
            for connection in connections {
                // The addresses, the protocol, the ports and 300 seconds.
                records += connection.guestAddress + connection.peerAddress + [6, 0, 0, 0]
                records += Array(connection.key.suffix(8)) + [0, 0, 1, 44]
            }
            return FlowBatch(adapter: adapter, set: set, records: records)
        }
    }
}

/// Sends ACKs to a guest through its tap, to make it respond with resets (decision 0122).
///
/// Only that guest receives the frames. They never reach the bridge. Needs `CAP_NET_RAW`.
public struct ResetProbe: Sendable {
    /// The acknowledgment number of every probe, and thus the sequence number of the guest's response.
    public static let marker: UInt32 = 0x4150_5553

    private let socket: GuestPortProbe.Socket
    private let mac: [UInt8]

    /// Opens the tap of the adapter with the address `mac`.
    public init(tap: String, mac: [UInt8]) throws(FrameError) {
        // The EtherType is reserved, so the socket receives nothing.
        socket = try GuestPortProbe.Socket(tap, type: 0xffff)
        self.mac = mac
    }

    /// Sends one ACK that appears to come from the peer of a connection.
    public func send(for connection: TCPConnection) throws(FrameError) {
        try socket.send(Self.frame(for: connection, from: socket.mac, to: mac))
    }

    static func frame(for connection: TCPConnection, from source: [UInt8], to guest: [UInt8]) -> [UInt8] {
        TCPProbePacket(
            source: .init(mac: source, address: connection.peerAddress, port: connection.peerPort),
            guest: .init(mac: guest, address: connection.guestAddress, port: connection.guestPort), sequence: 0, vlan: connection.vlan
        ).acknowledgment(of: marker)
    }
}

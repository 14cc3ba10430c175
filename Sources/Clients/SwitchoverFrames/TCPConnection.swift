/// A TCP connection of a guest, as its tap sees it.
public struct TCPConnection: Hashable, Sendable {
    /// The VLAN ID, if the guest uses tagged frames.
    public let vlan: UInt16?
    /// The addresses, with 4 bytes each for IPv4 and 16 for IPv6.
    public let guestAddress, peerAddress: [UInt8]
    /// The ports.
    public let guestPort, peerPort: UInt16

    /// Describes a connection. Both addresses must have the same IP version.
    public init(vlan: UInt16?, guestAddress: [UInt8], peerAddress: [UInt8], guestPort: UInt16, peerPort: UInt16) {
        (self.vlan, self.guestAddress, self.peerAddress) = (vlan, guestAddress, peerAddress)
        (self.guestPort, self.peerPort) = (guestPort, peerPort)
    }
}

/// The frames that ``GuestPortProbe`` and ``ResetProbe`` send to one TCP port from one source address (RFC 9293).
struct TCPProbePacket: Hashable, Sendable {
    struct Endpoint: Hashable, Sendable {
        var mac: [UInt8]
        var address: [UInt8]
        var port: UInt16
    }

    private static let (syn, reset, ack): (UInt8, UInt8, UInt8) = (0x02, 0x04, 0x10)

    var source: Endpoint
    var guest: Endpoint
    var sequence: UInt32
    var vlan: UInt16?

    /// Asks for a connection.
    var request: [UInt8] { frame(flags: Self.syn, sequence: sequence) }
    /// Ends the half-open connection, so that the service never sees it.
    var abort: [UInt8] { frame(flags: Self.reset, sequence: sequence &+ 1) }

    /// An ACK. A guest that has no such connection responds with a reset, whose sequence number is `number`.
    func acknowledgment(of number: UInt32) -> [UInt8] { frame(flags: Self.ack, sequence: sequence, acknowledgment: number, window: 0) }

    /// Interprets an IPv4 frame from the guest. Returns nil if it is no response to ``request``.
    func result(of frame: [UInt8]) -> GuestPortProbe.Result? {
        guard frame.count >= 54, frame[23] == 6, frame[26..<30].elementsEqual(guest.address), frame[30..<34].elementsEqual(source.address)
        else { return nil }
        let tcp = Array(frame.dropFirst(14 + Int(frame[14] & 0x0f) * 4))
        guard tcp.count >= 20, tcp[0..<4].elementsEqual(Self.bytes(guest.port) + Self.bytes(source.port)),
            tcp[8..<12].elementsEqual(Self.bytes(sequence &+ 1))
        else { return nil }
        return tcp[13] & (Self.syn | Self.reset | Self.ack) == Self.syn | Self.ack ? .open : .closed
    }

    private func frame(flags: UInt8, sequence: UInt32, acknowledgment: UInt32 = 0, window: UInt16 = 8_192) -> [UInt8] {
        let addresses = source.address + guest.address
        var tcp = Self.bytes(source.port) + Self.bytes(guest.port) + Self.bytes(sequence) + Self.bytes(acknowledgment)
        tcp += [0x50, flags] + Self.bytes(window) + [0, 0, 0, 0]
        // The pseudo-headers of both IP versions have the same sum.
        tcp.replaceSubrange(16..<18, with: Self.checksum(addresses + [0, 6, 0, 20] + tcp))
        let tag = vlan.map { [0x81, 0] + Self.bytes($0) } ?? []
        let parts: [[UInt8]] = [guest.mac, source.mac, tag, Self.ipHeader(addresses), tcp, Array(repeating: 0, count: 6)]
        return Array(parts.joined())
    }

    /// The EtherType and the IP header for 20 bytes of TCP, with a hop limit of 64 (RFC 791, RFC 8200).
    private static func ipHeader(_ addresses: [UInt8]) -> [UInt8] {
        guard addresses.count == 8 else { return [0x86, 0xdd, 0x60, 0, 0, 0, 0, 20, 6, 64] + addresses }
        var header: [UInt8] = [0x45, 0, 0, 40, 0, 0, 0x40, 0, 64, 6, 0, 0] + addresses
        header.replaceSubrange(10..<12, with: checksum(header))
        return [0x08, 0] + header
    }

    private static func bytes(_ value: some FixedWidthInteger) -> [UInt8] { withUnsafeBytes(of: value.bigEndian) { Array($0) } }

    /// The Internet checksum of an even number of bytes (RFC 1071).
    private static func checksum(_ data: [UInt8]) -> [UInt8] {
        var sum = 0
        for index in stride(from: 0, to: data.count, by: 2) { sum += Int(data[index]) << 8 | Int(data[index + 1]) }
        while sum > 0xffff { sum = (sum & 0xffff) + (sum >> 16) }
        return bytes(~UInt16(sum))
    }
}

import CPacketSocket
import Executors
import Glibc

/// Tests a guest's TCP port through its tap, so the host needs no address in the guest's network and no route to it.
///
/// Only that guest receives the frames. Decision 0049 explains the source addresses. Needs `CAP_NET_RAW`.
public struct GuestPortProbe: Hashable, Sendable {
    /// How the guest responded.
    public enum Result: Hashable, Sendable {
        case open, closed, noResponse
    }

    /// An address that is reserved for documentation (RFC 5737). The guest sends its response toward its default gateway.
    private static let remoteSource: [UInt8] = [203, 0, 113, 254]

    private let tap: String
    private let guest: TCPProbePacket.Endpoint
    private let sources: [[UInt8]]

    /// - Parameters:
    ///   - address: The guest's IPv4 address.
    ///   - subnet: The lowest address of its subnet, which no host uses. It is the source for a guest without a default gateway.
    public init(tap: String, mac: [UInt8], address: [UInt8], subnet: [UInt8]?, port: UInt16) {
        self.tap = tap
        guest = .init(mac: mac, address: address, port: port)
        sources = [Self.remoteSource, subnet].compactMap(\.self)
    }

    /// Asks for a connection, and waits up to a second for the response.
    public func run() async throws -> Result {
        let ip = try Socket(tap, type: 0x0800)
        let arp = try Socket(tap, type: 0x0806)
        let packets = sources.map {
            TCPProbePacket(
                source: .init(mac: ip.mac, address: $0, port: .random(in: 49_152 ... .max)), guest: guest, sequence: .random(in: 0 ... .max)
            )
        }
        for packet in packets { try ip.send(packet.request) }
        var result = Result.noResponse
        try await poll(within: .seconds(1), every: .milliseconds(50)) {
            for query in arp.receive().compactMap({ ARPPacket($0) }) where query.operation == .request && sources.contains(query.target) {
                var reply = ARPPacket.request(for: query.sender, to: guest.mac, sender: query.target, from: ip.mac)
                reply.operation = .reply
                // A query from another sender, or for duplicate address detection, is not caused by this probe.
                if query.sender == guest.address { try arp.send(reply.bytes) }
            }
            let results = ip.receive().flatMap { frame in packets.compactMap { $0.result(of: frame) } }
            result = results.contains(.open) ? .open : results.first ?? .noResponse
            return result != .noResponse
        }
        for packet in packets { try ip.send(packet.abort) }
        try Task.checkCancellation()
        return result
    }

    /// A non-blocking packet socket for one EtherType.
    final class Socket: Sendable {
        let mac: [UInt8]
        private let tap: String
        private let descriptor: Int32

        init(_ tap: String, type: UInt16) throws(FrameError) {
            var mac = [UInt8](repeating: 0, count: 6)
            let descriptor = cpacket_open_type(tap, type, &mac)
            guard descriptor >= 0 else { throw .cannotOpen(interface: tap, reason: reason(descriptor)) }
            self.mac = mac
            self.tap = tap
            self.descriptor = descriptor
        }

        deinit { close(descriptor) }

        func send(_ frame: [UInt8]) throws(FrameError) {
            guard Glibc.send(descriptor, frame, frame.count, 0) < 0 else { return }
            throw .cannotPrepare(interface: tap, step: "send a frame on", reason: reason(-errno))
        }

        /// The headers of the waiting frames. Their number is limited, because a busy guest never lets the queue run empty.
        func receive() -> [[UInt8]] {
            var frames: [[UInt8]] = []
            var buffer = [UInt8](repeating: 0, count: 128)
            while frames.count < 4_096, case let count = recv(descriptor, &buffer, buffer.count, 0), count >= 0 {
                frames.append(Array(buffer.prefix(count)))
            }
            return frames
        }
    }
}

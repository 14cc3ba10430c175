import Testing

@testable import SwitchoverFrames

@Suite("Frames of the port check")
struct TCPProbePacketTests {
    @Test("Only a complete response to the request counts, and no frame from a guest can trap")
    func responses() {
        let host = TCPProbePacket.Endpoint(mac: [2, 0, 0, 0, 0, 1], address: [192, 0, 2, 0], port: 50_000)
        let guest = TCPProbePacket.Endpoint(mac: [2, 0, 0, 0, 0, 2], address: [192, 0, 2, 5], port: 389)
        // The acknowledgment number wraps to zero.
        let probe = TCPProbePacket(source: host, guest: guest, sequence: .max)
        var response = TCPProbePacket(source: guest, guest: host, sequence: 7).request
        response[47] = 0x14
        #expect(probe.result(of: response) == .closed)
        response[47] = 0x12
        #expect(probe.result(of: response) == .open)
        #expect(probe.result(of: probe.request) == nil)
        for count in 0..<54 { #expect(probe.result(of: Array(response.prefix(count))) == nil) }
        // The header length, the protocol, the addresses, the ports and the acknowledgment number.
        for index in [14, 23] + Array(26..<38) + Array(42..<46) {
            for mask in UInt8(1)...15 {
                var damaged = response
                damaged[index] ^= mask
                #expect(probe.result(of: damaged) == nil)
            }
        }
    }
}

import SeededRandom
import Testing

@testable import NodeServer

@Suite("The preview of a screen")
struct ViewOnlyFilterTests {
    private static let handshake = Array("RFB 003.008\n".utf8) + [1, 1]

    @Test("Input never reaches QEMU, however the stream is split", arguments: UInt64(0)..<20)
    func input(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        let update: [UInt8] = [3, 1, 0, 0, 0, 0, 4, 0, 5, 0]
        let messages: [(sent: [UInt8], allowed: [UInt8])] = [
            (update, update), ([4, 1, 0, 0, 0, 0, 0xff, 0x0d], []), ([5, 1, 0, 3, 0, 3], []),
            ([2, 0, 0, 2, 0, 0, 0, 7, 0xc0, 0xa1, 0xe5, 0xce], [2, 0, 0, 2, 0, 0, 0, 7, 0, 0, 0, 0]),
        ]
        let chosen = (0..<30).map { _ in messages[random.below(messages.count)] }
        var rest = (Self.handshake + chosen.flatMap(\.sent))[...]
        var (filter, received) = (ViewOnlyFilter(), [UInt8]())
        while !rest.isEmpty {
            let count = 1 + random.below(25)
            let allowed = filter.allowed(of: Array(rest.prefix(count)))
            received += try #require(allowed)
            rest = rest.dropFirst(count)
        }
        #expect(received == Self.handshake + chosen.flatMap(\.allowed))
    }

    @Test("Another protocol version, an exclusive session, the clipboard and QEMU's extended keys are rejected")
    func rejections() {
        let streams: [[UInt8]] = [
            Array("RFB 003.003\n".utf8), Self.handshake.dropLast() + [0], Self.handshake + [6, 0, 0, 0], Self.handshake + [255, 0, 0, 1],
        ]
        for stream in streams {
            var filter = ViewOnlyFilter()
            let allowed = filter.allowed(of: stream)
            #expect(allowed == nil, "\(stream)")
        }
    }
}

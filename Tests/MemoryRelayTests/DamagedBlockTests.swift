import Foundation
import SeededRandom
import TestSupport
import Testing

@testable import MemoryRelay
@testable import StreamCompression

/// Goal: the destination's QEMU receives nothing of a damaged block, and the source sees the stream fail, so that the VM stays there.
@Suite("A relay that receives damaged blocks", .timeLimit(.minutes(1)))
struct DamagedBlockTests {
    enum Damage: CaseIterable {
        case oversized, empty, expandsBeyondLimit, changedByte, shortenedFrame, garbage, cutOff
    }

    private func frame(_ payload: some Collection<UInt8>, isCompressed: Bool, declaring count: Int? = nil) -> [UInt8] {
        var header = [UInt8](repeating: 0, count: BlockHeader.byteCount)
        header.withUnsafeMutableBytes(BlockHeader(payloadBytes: count ?? payload.count, isCompressed: isCompressed).write)
        return header + payload
    }

    private func compress(_ data: [UInt8]) throws -> [UInt8] {
        var output = [UInt8](repeating: 0, count: data.count)
        let count = data.withUnsafeBytes { input in output.withUnsafeMutableBytes { BlockCompressor().compress(input, into: $0, level: 1) }
        }
        return Array(output.prefix(try #require(count)))
    }

    private func damagedFrame(_ damage: Damage, using random: inout SeededGenerator) throws -> [UInt8] {
        let limit = BlockHeader.maxBlockBytes
        var payload = try compress(SampleData.compressible(16 << 10, seed: random.next()))
        switch damage {
        case .oversized:
            return frame(payload, isCompressed: .random(using: &random), declaring: .random(in: limit + 1..<1 << 31, using: &random))
        case .empty: return frame([], isCompressed: .random(using: &random))
        case .expandsBeyondLimit:
            payload = try compress([UInt8](repeating: 7, count: limit + .random(in: 1...4 << 20, using: &random)))
        case .changedByte: payload[.random(in: payload.indices, using: &random)] ^= 0xFF
        case .shortenedFrame: payload.removeLast(.random(in: 1..<payload.count, using: &random))
        case .garbage: payload = SampleData.random(.random(in: 8...limit, using: &random), seed: random.next())
        case .cutOff: return frame(payload, isCompressed: true).dropLast(.random(in: 1...payload.count + 3, using: &random))
        }
        return frame(payload, isCompressed: true)
    }

    @Test("The decoder rejects every damaged block, and then still decodes", arguments: Damage.allCases)
    func decoder(damage: Damage) throws {
        let decoder = BlockDecoder()
        let data = SampleData.compressible(4_096, seed: 0)
        for seed in UInt64(0)..<40 {
            var random = SeededGenerator(seed: seed)
            let message = try damagedFrame(damage, using: &random)
            #expect(throws: BlockError.self, "seed \(seed)") { try decoder.decode(message: message) }
            #expect(try decoder.decode(message: frame(compress(data), isCompressed: true)) == data)
        }
    }

    @Test("QEMU receives exactly the blocks before the damage", arguments: UInt64(0)..<21)
    func receiver(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        let damage = Damage.allCases[Int(seed) % Damage.allCases.count]
        var (stream, intact) = ([UInt8](), [UInt8]())
        for _ in 0..<Int.random(in: 0...3, using: &random) {
            let data = SampleData.compressible(4_096 * .random(in: 1...4, using: &random), seed: random.next())
            stream += try Bool.random(using: &random) ? frame(compress(data), isCompressed: true) : frame(data, isCompressed: false)
            intact += data
        }
        stream += try damagedFrame(damage, using: &random)
        if damage != .cutOff { stream += frame([1, 2, 3], isCompressed: false) }

        let stand = try RelayStand()
        let receiver = try stand.receive()
        let (control, lane) = try stand.connectAsSender()
        let destination = try #require(try stand.arrival())
        defer { close(destination) }
        for start in stride(from: 0, to: stream.count, by: 64 << 10) {
            while case .blocked = stream[start...].prefix(64 << 10).withUnsafeBytes(lane.write) {
                try #require(isReady(lane.socket, for: POLLOUT, until: .now + .seconds(10)))
            }
        }
        lane.finish(within: .seconds(10))
        #expect(receiveAll(intact.count + 1, from: destination) == intact, "\(damage)")
        // The source's QEMU waits for an acknowledgement on this connection.
        #expect(throws: RelayError.refused(peer: "n2", "the peer closed the connection")) { try control.hear(until: .now + .seconds(10)) }
        control.finish(within: .zero)
        #expect(try #require(receiver.result()).get().problem?.hasPrefix("received a") == true, "\(damage)")
    }
}

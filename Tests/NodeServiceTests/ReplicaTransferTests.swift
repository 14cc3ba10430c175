import ClusterAPI
import Testing

@testable import VMReplication

@Suite("Transfer and fencing of replica data")
struct ReplicaTransferTests {
    @Test("A payload never grows, and decodes only to its declared size")
    func payloads() throws {
        let (noise, text) = ((0..<65_536).map { _ in UInt8.random(in: 0...255) }, [UInt8](repeating: 7, count: 65_536))
        #expect(BlockPayload.encode(noise).count == noise.count)
        #expect(BlockPayload.encode(noise + text).count < 70_000)
        for bytes in [noise, text, noise + text, [1]] {
            #expect(try BlockPayload.decode(BlockPayload.encode(bytes), count: bytes.count) == bytes)
        }
        for count in [65_535, 65_537] {
            #expect(throws: APIError.self) { try BlockPayload.decode(BlockPayload.encode(text), count: count) }
        }
    }

    @Test("Zero blocks are separated from data, and data is split at the message limit")
    func runs() {
        let bytes = [UInt8](repeating: 0, count: 2 << 20) + [UInt8](repeating: 1, count: (1 << 20) + 512)
        let runs = ReplicaUpload.runs(in: bytes)
        #expect(runs.map(\.range.upperBound) == [2 << 20, 3 << 20, bytes.count])
        #expect(runs.map(\.isZero) == [true, false, false])
    }

    @Test("The fence reports a write of an earlier epoch until it ends, and rejects the next one")
    func fence() async throws {
        let fence = WriteFence()
        try await fence.write(under: 1) {
            #expect(fence.raise(to: 1))
            #expect(!fence.raise(to: 2))
        }
        #expect(fence.raise(to: 2))
        await #expect(throws: APIError.self) { try await fence.write(under: 1) {} }
        try await fence.write(under: 2) {}
    }
}

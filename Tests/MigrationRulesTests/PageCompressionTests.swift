import ClusterModel
import MigrationRules
import Testing

@Suite("Whether pages are compressed")
struct PageCompressionTests {
    private func compression(_ mebibytes: UInt64, _ kind: MigrationKind = .live, cap: UInt64? = nil, wish: Bool? = nil) -> PageCompression {
        var order = order(kind)
        (order.bandwidthBitsPerSecond, order.compression) = (cap, wish)
        return PageCompression(of: order, memoryBytes: mebibytes << 20)
    }

    @Test("Only a guest whose migration takes long is watched first")
    func watched() {
        #expect(compression(4_096).needsDirtyRate && compression(200, cap: 64_000_000).needsDirtyRate)
        for other in [compression(512), compression(4_096, .quick), compression(4_096, wish: true), compression(4_096, wish: false)] {
            #expect(!other.needsDirtyRate)
        }
    }

    @Test("The measured link speed decides between compression and multifd")
    func measured() {
        func on(_ speed: UInt64, cap: UInt64? = nil, postCopy: Bool = false) -> PageCompression {
            var order = order(postCopy: postCopy)
            order.bandwidthBitsPerSecond = cap
            return PageCompression(of: order, memoryBytes: 64 << 30, measuredBytesPerSecond: speed)
        }
        #expect(on(12 << 20).cacheBytes(dirtyBytesPerSecond: 7 << 20) != nil)
        for fast in [on(1 << 30), on(.max)] { #expect(!fast.needsDirtyRate && fast.allowsMultifd) }
        for slow in [on(12 << 20), on(1 << 30, cap: 64_000_000)] { #expect(slow.needsDirtyRate && !slow.allowsMultifd) }
        #expect(!on(1 << 30, postCopy: true).allowsMultifd && !compression(512, wish: true).allowsMultifd)
    }

    @Test("One that changes half of what the link carries is compressed, unless the operator says otherwise; the cache has a limit")
    func chosen() {
        #expect(compression(4_096).cacheBytes(dirtyBytesPerSecond: 70 << 20) == 512 << 20)
        #expect(compression(200, cap: 64_000_000).cacheBytes(dirtyBytesPerSecond: 5 << 20) == 256 << 20)
        #expect(compression(200, wish: true).cacheBytes(dirtyBytesPerSecond: nil) == 256 << 20)
        #expect(compression(4_096).cacheBytes(dirtyBytesPerSecond: 50 << 20) == nil)
        #expect(compression(4_096).cacheBytes(dirtyBytesPerSecond: nil) == nil)
        #expect(compression(4_096, wish: false).cacheBytes(dirtyBytesPerSecond: .max) == nil)
        #expect(compression(4_096, .quick, wish: true).cacheBytes(dirtyBytesPerSecond: .max) == nil)
    }
}

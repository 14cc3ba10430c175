/// A disk with another size: either its beginning, or the disk followed by read-only zeros.
struct ResizedBytes: ImageBytes {
    private let base: any ImageBytes
    let byteCount: UInt64

    init(_ base: any ImageBytes, to byteCount: UInt64) { (self.base, self.byteCount) = (base, byteCount) }

    var blockByteCount: Int { base.blockByteCount }

    func read(at offset: UInt64, count: Int) async throws -> [UInt8] {
        let stored = (offset..<offset + UInt64(count)).clamped(to: 0..<base.byteCount)
        let bytes = stored.isEmpty ? [] : try await base.read(at: offset, count: stored.count)
        return stored.count == count ? bytes : bytes + [UInt8](repeating: 0, count: count - stored.count)
    }

    func write(_ bytes: [UInt8], at offset: UInt64) async throws { try await base.write(bytes, at: offset) }
    func zero(at offset: UInt64, count: UInt64) async throws { try await base.zero(at: offset, count: count) }
    func synchronize() async throws { try await base.synchronize() }

    func run(at offset: UInt64) async -> ImageRun {
        guard offset < base.byteCount else { return ImageRun(isZero: true, end: byteCount) }
        let run = await base.run(at: offset)
        return ImageRun(isZero: run.isZero, end: min(run.end, byteCount))
    }
}

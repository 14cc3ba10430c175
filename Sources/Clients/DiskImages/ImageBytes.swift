/// A disk as a run of bytes: what is read from and written to, wherever it lies.
public protocol ImageBytes: Sendable {
    /// A multiple of ``blockByteCount``.
    var byteCount: UInt64 { get }
    /// Offsets and lengths are multiples of it.
    var blockByteCount: Int { get }
    /// The most efficient size of a sequential read; a multiple of 1 MiB.
    var sequentialReadSize: Int { get }
    /// How long one read may take before a conversion of this disk counts as stalled.
    var readTimeout: Duration { get }

    func read(at offset: UInt64, count: Int) async throws -> [UInt8]
    func write(_ bytes: [UInt8], at offset: UInt64) async throws
    /// Makes a run read as zeros.
    func zero(at offset: UInt64, count: UInt64) async throws
    /// Like ``zero(at:count:)``, and reports the bytes that are done.
    func zero(at offset: UInt64, count: UInt64, progress: @escaping @Sendable (UInt64) -> Void) async throws
    /// All that was written before is durable.
    func synchronize() async throws
    /// What begins at `offset`, as far as that is known without reading: nothing but zeros, or perhaps data.
    func run(at offset: UInt64) async -> ImageRun
}

public struct ImageRun: Hashable, Sendable {
    public var isZero: Bool
    /// Behind its last byte.
    public var end: UInt64
    public init(isZero: Bool, end: UInt64) {
        self.isZero = isZero
        self.end = end
    }
}

extension ImageBytes {
    /// 1 MiB.
    public var sequentialReadSize: Int { 1 << 20 }
    /// 60 seconds.
    public var readTimeout: Duration { ImageTool.silence }
    public func run(at offset: UInt64) async -> ImageRun { ImageRun(isZero: false, end: byteCount) }
    public func zero(at offset: UInt64, count: UInt64, progress: @escaping @Sendable (UInt64) -> Void) async throws {
        try await zero(at: offset, count: count)
        progress(count)
    }

    /// Writes all of another disk to the beginning of this one, durably.
    ///
    /// - Parameters:
    ///   - isBlank: This one has only zeros there, so those of the other are left out.
    ///   - progress: Bytes of the other one that are done.
    public func copy(
        _ source: any ImageBytes, isBlank: Bool, progress: @escaping @Sendable (UInt64) -> Void = { _ in }
    ) async throws {
        let (total, block) = (source.byteCount, UInt64(blockByteCount))
        precondition(total <= byteCount, "\(total) bytes for a disk of \(byteCount)")
        try await withThrowingTaskGroup(of: Void.self) { group in
            var (next, underWay) = (0 as UInt64, 0)
            while next < total {
                try Task.checkCancellation()
                let run = await source.run(at: next)
                if run.isZero {
                    // What shares a block with data goes with that.
                    let end = run.end >= total ? total : run.end / block * block
                    if end > next {
                        if !isBlank { try await zero(at: next, count: min((end + block - 1) / block * block, byteCount) - next) }
                        next = end
                        progress(next)
                        continue
                    }
                }
                if underWay == 8 {
                    try await group.next()
                    underWay -= 1
                }
                let (start, count) = (next, Int(min(UInt64(source.sequentialReadSize), total - next)))
                next += UInt64(count)
                underWay += 1
                group.addTask { try await self.copy(source, at: start, count: count, isBlank: isBlank) }
                progress(start)
            }
            try await group.waitForAll()
        }
        try await synchronize()
        progress(total)
    }

    private func copy(_ source: any ImageBytes, at offset: UInt64, count: Int, isBlank: Bool) async throws {
        var bytes = try await source.read(at: offset, count: count)
        let odd = count % blockByteCount
        if odd > 0 { bytes += [UInt8](repeating: 0, count: blockByteCount - odd) }
        for start in stride(from: 0, to: bytes.count, by: 1 << 20) {
            let part = bytes.count <= 1 << 20 ? bytes : Array(bytes[start..<min(start + 1 << 20, bytes.count)])
            if !(isBlank && part.isAllZero) { try await write(part, at: offset + UInt64(start)) }
        }
    }
}

/// Memory that a request and the commands for it share: the connection may have it longer than the machine waits.
final class DiskMemory {
    let bytes: UnsafeMutableRawBufferPointer
    private var origin: (pool: BufferPool, buffer: BufferPool.Buffer)?

    /// Large buffers are aligned to pages, so that direct I/O needs no copy.
    init(byteCount: Int) { bytes = .allocate(byteCount: max(byteCount, 1), alignment: byteCount >= 64 << 10 ? 4_096 : 16) }
    init(_ content: [UInt8]) {
        bytes = .allocate(byteCount: content.count, alignment: 16)
        bytes.copyBytes(from: content)
    }

    /// Borrows page-aligned memory for guest data. It contains only zeros and earlier data of the same owner.
    init(byteCount: Int, for owner: BufferPool.Owner) {
        let buffer = owner.pool.take(byteCount: byteCount, for: owner)
        bytes = UnsafeMutableRawBufferPointer(rebasing: buffer.bytes[..<byteCount])
        origin = (owner.pool, buffer)
    }

    deinit { if let origin { origin.pool.recycle(origin.buffer) } else { bytes.deallocate() } }
}

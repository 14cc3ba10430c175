import Glibc

/// Reuses the buffers for guest data, which saves a page fault for each page of a large request (decision 0106).
///
/// A buffer is zeroed when it is created and when its owner changes. A target that reports success without sending data therefore
/// cannot expose the data of one VM to another.
final class BufferPool {
    /// A user of the pool that may see its own earlier data, such as one NBD connection.
    struct Owner {
        let pool: BufferPool
        /// Unlike an address, the number is never reused.
        fileprivate let number: UInt64
    }

    struct Buffer {
        let bytes: UnsafeMutableRawBufferPointer
        fileprivate var owner: UInt64?
        /// Whether the buffer was unused at the last call of `trim`.
        fileprivate var isStale = false
    }

    static let trimInterval = Duration.seconds(5)
    private static let pageShift = 12
    private static let hugePageByteCount = 2 << 20
    /// From this size on, a request in normal pages can exceed the segment limit of a disk, and the kernel must split it.
    private static let largeByteCount = 512 << 10
    private let idleByteLimit: Int
    /// The unused buffers, oldest first. The buffers at index `n` have 2^n pages.
    private var idle: [[Buffer]] = []
    private(set) var idleByteCount = 0
    private var ownerCount: UInt64 = 0
    private var nextTrim: ContinuousClock.Instant?

    /// - Parameter idleByteLimit: The maximum total size of the unused buffers.
    init(idleByteLimit: Int = 64 << 20) { self.idleByteLimit = idleByteLimit }
    deinit { for buffer in idle.joined() { release(buffer) } }

    func makeOwner() -> Owner {
        ownerCount += 1
        return Owner(pool: self, number: ownerCount)
    }

    /// Returns a buffer of at least `byteCount` bytes. ``DiskMemory`` returns it to the pool after its last use.
    func take(byteCount: Int, for owner: Owner) -> Buffer {
        let index = Self.index(for: byteCount)
        while idle.count <= index { idle.append([]) }
        guard let reused = idle[index].popLast() else { return Buffer(bytes: allocate(1 << (Self.pageShift + index)), owner: owner.number) }
        idleByteCount -= reused.bytes.count
        if reused.owner != owner.number, let start = reused.bytes.baseAddress { memset(start, 0, reused.bytes.count) }
        return Buffer(bytes: reused.bytes, owner: owner.number)
    }

    func recycle(_ buffer: Buffer) {
        idle[Self.index(for: buffer.bytes.count)].append(buffer)
        idleByteCount += buffer.bytes.count
        // The size that occupies the most memory gives way, so that large requests cannot displace the small buffers.
        while idleByteCount > idleByteLimit, let index = idle.indices.max(by: { idle[$0].count << $0 < idle[$1].count << $1 }) {
            release(idle[index].removeFirst())
        }
    }

    /// Frees the buffers that were not used for a whole interval.
    func trim(at now: ContinuousClock.Instant) {
        guard nextTrim.map({ now >= $0 }) ?? true else { return }
        nextTrim = now + Self.trimInterval
        for index in idle.indices {
            for buffer in idle[index] where buffer.isStale { release(buffer) }
            idle[index].removeAll(where: \.isStale)
            for position in idle[index].indices { idle[index][position].isStale = true }
        }
    }

    /// Returns zeroed memory. Large buffers are parts of huge pages, whose other parts become unused buffers.
    private func allocate(_ byteCount: Int) -> UnsafeMutableRawBufferPointer {
        guard byteCount >= Self.largeByteCount else {
            let start = UnsafeMutableRawPointer.allocate(byteCount: byteCount, alignment: 1 << Self.pageShift)
            return .init(start: memset(start, 0, byteCount), count: byteCount)
        }
        let (alignment, length) = (Self.hugePageByteCount, max(byteCount, Self.hugePageByteCount))
        guard let mapping = mmap(nil, length + alignment, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0), mapping != MAP_FAILED
        else { fatalError("cannot allocate \(length) bytes: error \(errno)") }
        let padding = -Int(bitPattern: mapping) & (alignment - 1)
        let start = mapping + padding
        if padding > 0 { munmap(mapping, padding) }
        munmap(start + length, alignment - padding)
        // A kernel without transparent huge pages rejects the advice, and provides normal pages.
        madvise(start, length, MADV_HUGEPAGE)
        for offset in stride(from: byteCount, to: length, by: byteCount) {
            recycle(Buffer(bytes: .init(start: start + offset, count: byteCount)))
        }
        return .init(start: start, count: byteCount)
    }

    private func release(_ buffer: Buffer) {
        let bytes = buffer.bytes
        idleByteCount -= bytes.count
        if bytes.count >= Self.largeByteCount { munmap(bytes.baseAddress, bytes.count) } else { bytes.deallocate() }
    }

    private static func index(for byteCount: Int) -> Int { Int.bitWidth - (max(byteCount - 1, 0) >> pageShift).leadingZeroBitCount }
}

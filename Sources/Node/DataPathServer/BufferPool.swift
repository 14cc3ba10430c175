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
        let reused = idle[index].popLast()
        idleByteCount -= reused?.bytes.count ?? 0
        let bytes = reused?.bytes ?? .allocate(byteCount: 1 << (Self.pageShift + index), alignment: 1 << Self.pageShift)
        if reused?.owner != owner.number { bytes.initializeMemory(as: UInt8.self, repeating: 0) }
        return Buffer(bytes: bytes, owner: owner.number)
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

    private func release(_ buffer: Buffer) {
        idleByteCount -= buffer.bytes.count
        buffer.bytes.deallocate()
    }

    private static func index(for byteCount: Int) -> Int { Int.bitWidth - (max(byteCount - 1, 0) >> pageShift).leadingZeroBitCount }
}

import Synchronization

/// A range of a reference-counted buffer. Checkpoints and disk writes pass between threads in this form, without copies.
///
/// The creator fills a range before it shares it, and no thread changes it afterward.
public struct SharedBytes: Sendable {
    /// The size of the buffers that are reused, so that a paused guest does not wait for page faults.
    public static let chunkByteCount = 1 << 20

    private let storage: Storage
    private let offset: Int
    /// The length of the range.
    public let count: Int

    /// Allocates an uninitialized buffer that is aligned for direct I/O.
    public init(count: Int) { self.init(Storage(count: count), offset: 0, count: count) }

    /// Copies an array.
    public init(_ bytes: [UInt8]) {
        self.init(count: bytes.count)
        withBuffer { $0.copyBytes(from: bytes) }
    }

    private init(_ storage: Storage, offset: Int, count: Int) { (self.storage, self.offset, self.count) = (storage, offset, count) }

    /// A part of the range, which shares the buffer.
    public subscript(range: Range<Int>) -> SharedBytes {
        precondition(range.lowerBound >= 0 && range.upperBound <= count, "\(range) is outside of \(count) bytes")
        return SharedBytes(storage, offset: offset + range.lowerBound, count: range.count)
    }

    /// Gives access to the bytes.
    public func withBuffer<Value, Failure>(_ body: (UnsafeMutableRawBufferPointer) throws(Failure) -> Value) throws(Failure) -> Value {
        defer { withExtendedLifetime(storage) {} }
        return try body(UnsafeMutableRawBufferPointer(start: start, count: count))
    }

    /// Copies another range to the start of this one.
    public func copy(from other: SharedBytes) {
        withBuffer { target in other.withBuffer { target.copyMemory(from: UnsafeRawBufferPointer($0)) } }
    }

    /// The first byte. The pointer is valid only while this value exists.
    public var start: UnsafeMutableRawPointer { storage.start + offset }

    // Sendable because shared ranges do not change.
    private final class Storage: @unchecked Sendable {
        private static let freeChunks = Mutex<[UInt]>([])
        private static let freeChunkLimit = 64

        let start: UnsafeMutableRawPointer
        private let isChunk: Bool

        init(count: Int) {
            let isChunk = count == SharedBytes.chunkByteCount
            let free = isChunk ? Self.freeChunks.withLock { $0.popLast() } : nil
            // Direct I/O needs at most the alignment of the block size, which divides the count.
            let alignment = count >= 4_096 ? 4_096 : 512
            start = free.flatMap { UnsafeMutableRawPointer(bitPattern: $0) } ?? .allocate(byteCount: max(count, 1), alignment: alignment)
            self.isChunk = isChunk
        }

        deinit {
            let (address, isChunk) = (UInt(bitPattern: start), isChunk)
            let isKept = Self.freeChunks.withLock { chunks in
                guard isChunk, chunks.count < Self.freeChunkLimit else { return false }
                chunks.append(address)
                return true
            }
            if !isKept { start.deallocate() }
        }
    }
}

extension UnsafeRawBufferPointer {
    func bigEndian<Number: FixedWidthInteger & BitwiseCopyable>(_ type: Number.Type, at offset: Int) -> Number {
        Number(bigEndian: loadUnaligned(fromByteOffset: offset, as: type))
    }
}

extension [UInt8] {
    mutating func append(bigEndian number: some FixedWidthInteger) {
        Swift.withUnsafeBytes(of: number.bigEndian) { append(contentsOf: $0) }
    }
}

import CNBD
import Executors
import Glibc

/// Reads and writes the default export of an NBD server. Requests run one at a time on a dedicated thread.
public actor NBDDisk {
    private static let largestRequest = 16 << 20

    private let executor = ThreadExecutor(label: "nbd-disk")
    private var connection: Connection?
    /// The end of the last query, if its entire range was zero.
    private var holeEnd: UInt64?

    /// The thread on which libnbd blocks.
    public nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

    /// Creates a client that is not connected.
    public init() {}

    /// Connects to a Unix socket on which `user` listens, and returns the size of the export.
    ///
    /// - Parameter timeoutSeconds: How long the server may be unresponsive.
    public func connect(to path: String, user: uid_t, timeoutSeconds: Int) throws(NBDReaderError) -> UInt64 {
        let opened = try Connection(timeoutSeconds: timeoutSeconds)
        try opened.open("", at: path, user: user, context: "base:allocation")
        connection = opened
        return UInt64(try opened.call { nbd_get_size($0) })
    }

    /// Closes the connection. Later requests fail.
    public func disconnect() { connection = nil }

    /// Reads a range of any length.
    public func read(at offset: UInt64, count: Int) throws -> [UInt8] {
        try [UInt8](unsafeUninitializedCapacity: count) { buffer, initializedCount in
            guard let start = buffer.baseAddress else { return }
            try send(count) { nbd_aio_pread($0, start + $1, $2, offset + UInt64($1), nbd_completion_callback(), 0) }
            initializedCount = count
        }
    }

    /// Writes a range of any length.
    public func write(_ bytes: [UInt8], at offset: UInt64) throws {
        try bytes.withUnsafeBytes { buffer in
            guard let start = buffer.baseAddress else { return }
            try send(bytes.count) { nbd_aio_pwrite($0, start + $1, $2, offset + UInt64($1), nbd_completion_callback(), 0) }
        }
    }

    /// Makes a range read as zeros. A qcow2 image keeps the clusters of the range, so writing to them again needs no space.
    public func zero(at offset: UInt64, count: UInt64) throws {
        try send(Int(count)) {
            nbd_aio_zero($0, UInt64($2), offset + UInt64($1), nbd_completion_callback(), UInt32(LIBNBD_CMD_FLAG_NO_HOLE))
        }
    }

    /// Returns the first extent of a range, or a part of it, and whether the server knows that it contains only zeros.
    public func firstExtent(at offset: UInt64, count: UInt64) throws -> (length: UInt64, isZero: Bool) {
        // A long query is cheap in a hole, but reads many tables in allocated space.
        let count = min(count, offset == holeEnd ? Connection.largestQuery : 1 << 30)
        var extent: [UInt32] = [0, 0]
        try extent.withUnsafeMutableBytes { result in
            var receiver = nbd_extent_callback()
            receiver.user_data = result.baseAddress
            receiver.callback = { result, _, _, entries, entryCount, _ in
                guard let result, let entries, entryCount >= 2 else { return -1 }
                result.copyMemory(from: entries, byteCount: 8)
                return 0
            }
            try complete { nbd_aio_block_status($0, count, offset, receiver, nbd_completion_callback(), UInt32(LIBNBD_CMD_FLAG_REQ_ONE)) }
        }
        let (length, isZero) = (min(UInt64(extent[0]), count), extent[1] & UInt32(LIBNBD_STATE_ZERO) != 0)
        holeEnd = isZero && length == count ? offset + length : nil
        return (length, isZero)
    }

    /// Discards a range of any length.
    public func discard(_ range: Range<UInt64>) throws {
        for offset in stride(from: range.lowerBound, to: range.upperBound, by: 1 << 30) {
            try complete { nbd_aio_trim($0, min(range.upperBound - offset, 1 << 30), offset, nbd_completion_callback(), 0) }
        }
    }

    /// Makes all completed writes durable.
    public func flush() throws { try complete { nbd_aio_flush($0, nbd_completion_callback(), 0) } }

    private func send(_ count: Int, _ request: (OpaquePointer, _ start: Int, _ count: Int) -> Int64) throws {
        for start in stride(from: 0, to: count, by: Self.largestRequest) {
            try complete { request($0, start, min(Self.largestRequest, count - start)) }
        }
    }

    private func complete(_ request: (OpaquePointer) -> Int64) throws {
        guard let connection else { throw NBDReaderError("the disk is closed") }
        try connection.complete(request)
    }
}

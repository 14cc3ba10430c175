import CNBD
import Glibc
import Synchronization
import UnixSockets

/// Reads an NBD export at a Unix socket, with libnbd. Calls block and run one at a time. They fail if the server is silent for a minute.
public final class NBDReader: Sendable {
    /// The size of the export.
    public let byteCount: UInt64
    /// Whether the export has the requested dirty bitmap. See ``changes()``.
    public let knowsChanges: Bool
    private let connection: Mutex<Connection>
    private let bitmapContext: String?
    private let knowsZeros: Bool
    private let releases = Mutex(Releases())
    private static let allocationContext = "base:allocation"

    private struct Releases {
        var handler: (@Sendable (Range<UInt64>) -> Void)?
        var ranges = RangeSet<UInt64>()
    }

    /// Connects to an export.
    ///
    /// - Parameters:
    ///   - path: The Unix socket of the server.
    ///   - export: The name of the export.
    ///   - user: The user that the server must run as.
    ///   - bitmap: The name of a QEMU dirty bitmap.
    ///   - reportsZeros: Enables ``zeroRanges(in:)``.
    ///   - timeoutSeconds: How long the server may be silent.
    public init(
        path: String, export: String = "", user: uid_t, bitmap: String? = nil, reportsZeros: Bool = false, timeoutSeconds: Int = 60
    ) throws(NBDReaderError) {
        let context = bitmap.map { "qemu:dirty-bitmap:" + $0 }
        let connection = try Connection(timeoutSeconds: timeoutSeconds)
        if reportsZeros { try connection.call { nbd_add_meta_context($0, Self.allocationContext) } }
        try connection.open(export, at: path, user: user, context: context)
        bitmapContext = context
        knowsZeros = if reportsZeros { try connection.call { nbd_can_meta_context($0, Self.allocationContext) } == 1 } else { false }
        byteCount = UInt64(try connection.call { nbd_get_size($0) })
        knowsChanges = if let context { try connection.call { nbd_can_meta_context($0, context) } == 1 } else { false }
        self.connection = Mutex(connection)
    }

    /// Fills a buffer of at most 32 MiB.
    public func read(at offset: UInt64, into buffer: UnsafeMutableRawBufferPointer) throws(NBDReaderError) {
        guard let start = buffer.baseAddress, !buffer.isEmpty else { return }
        try requireUnreleased(offset..<offset + UInt64(buffer.count))
        try connection.withLock { (connection) throws(NBDReaderError) in
            try connection.complete { nbd_aio_pread($0, start, buffer.count, offset, nbd_completion_callback(), 0) }
        }
    }

    /// Reads nonempty ranges of at most 32 MiB each with concurrent requests, and returns their content. A failure ends the connection.
    public func read(_ ranges: [Range<UInt64>]) throws(NBDReaderError) -> [[UInt8]] {
        for range in ranges { try requireUnreleased(range) }
        let buffers = ranges.map { UnsafeMutableRawBufferPointer.allocate(byteCount: $0.count, alignment: 16) }
        defer { for buffer in buffers { buffer.deallocate() } }
        try connection.withLock { (connection) throws(NBDReaderError) in
            try connection.complete(count: ranges.count) {
                guard let start = buffers[$1].baseAddress else { return -1 }
                return nbd_aio_pread($0, start, buffers[$1].count, ranges[$1].lowerBound, nbd_completion_callback(), 0)
            }
        }
        return buffers.map { [UInt8]($0) }
    }

    /// Enables ``release(_:)``. The handler must not block.
    public func onRelease(_ handler: @escaping @Sendable (Range<UInt64>) -> Void) { releases.withLock { $0.handler = handler } }

    /// Declares that the content and the block status of a range are no longer needed. Without a handler, this has no effect.
    ///
    /// Later reads of the range throw ``NBDReaderError/released``.
    public func release(_ range: Range<UInt64>) {
        releases.withLock { releases in
            guard let handler = releases.handler, !range.isEmpty else { return }
            releases.ranges.insert(contentsOf: range)
            handler(range)
        }
    }

    /// Discards a range of any length on the server. The export must be writable.
    public func discard(_ range: Range<UInt64>) throws(NBDReaderError) {
        try connection.withLock { (connection) throws(NBDReaderError) in
            for start in stride(from: range.lowerBound, to: range.upperBound, by: 1 << 30) {
                try connection.complete { nbd_aio_trim($0, min(range.upperBound - start, 1 << 30), start, nbd_completion_callback(), 0) }
            }
        }
    }

    private func requireUnreleased(_ range: Range<UInt64>) throws(NBDReaderError) {
        let isReleased = releases.withLock { releases in
            // A binary search, because a large disk has many ranges.
            var candidates = releases.ranges.ranges[...]
            while !candidates.isEmpty {
                let middle = candidates.startIndex + candidates.count / 2
                if candidates[middle].overlaps(range) { return true }
                candidates = range.lowerBound < candidates[middle].lowerBound ? candidates[..<middle] : candidates[(middle + 1)...]
            }
            return false
        }
        if isReleased { throw .released }
    }

    /// Returns the ranges that the dirty bitmap marks as written, in ascending order.
    ///
    /// - Precondition: ``knowsChanges``
    public func changes() throws(NBDReaderError) -> [Range<UInt64>] {
        precondition(knowsChanges, "the export has no dirty bitmap")
        return try ranges(in: 0..<byteCount, context: bitmapContext ?? "", flag: 1)
    }

    /// Returns the parts of a range that the server knows to contain only zeros, in ascending order.
    public func zeroRanges(in range: Range<UInt64>) throws(NBDReaderError) -> [Range<UInt64>] {
        knowsZeros ? try ranges(in: range, context: Self.allocationContext, flag: 2) : []
    }

    private func ranges(in range: Range<UInt64>, context: String, flag: UInt32) throws(NBDReaderError) -> [Range<UInt64>] {
        try connection.withLock { (connection) throws(NBDReaderError) in
            var found: [Range<UInt64>] = []
            var pending = stride(from: range.lowerBound, to: range.upperBound, by: Int(Connection.largestQuery)).map {
                $0..<min($0 + Connection.largestQuery, range.upperBound)
            }
            while !pending.isEmpty {
                // A large disk needs thousands of queries, so several share a round trip.
                let parts = Array(pending.suffix(8))
                pending.removeLast(parts.count)
                for (part, extents) in zip(parts, try connection.extents(of: context, in: parts)) {
                    var offset = part.lowerBound
                    for extent in extents {
                        let end = min(offset + UInt64(extent.length), part.upperBound)
                        if extent.flags & flag != 0, offset < end { found.append(offset..<end) }
                        offset = end
                    }
                    guard offset > part.lowerBound else { throw NBDReaderError("the NBD server of the disk reported no block status") }
                    if offset < part.upperBound { pending.append(offset..<part.upperBound) }
                }
            }
            found.sort { $0.lowerBound < $1.lowerBound }
            return found
        }
    }
}

/// A libnbd handle. It uses the asynchronous calls, because the synchronous ones have no timeout.
///
/// ``NBDReader`` and ``NBDDisk`` serialize access to it.
final class Connection: @unchecked Sendable {
    /// The range of one block status query. Its length field has 32 bits.
    static let largestQuery: UInt64 = 4_092 << 20

    /// nil after a timeout.
    private var handle: OpaquePointer?
    private let timeoutSeconds: Int
    /// By context and offset.
    private var receivedExtents: [String: [UInt64: [(length: UInt32, flags: UInt32)]]] = [:]

    init(timeoutSeconds: Int) throws(NBDReaderError) {
        self.timeoutSeconds = timeoutSeconds
        handle = nbd_create()
        guard handle != nil else { throw .last }
    }

    deinit { nbd_close(handle) }

    func open(_ export: String, at path: String, user: uid_t, context: String?) throws(NBDReaderError) {
        try call { nbd_set_export_name($0, export) }
        // QEMU accepts unaligned reads only from a client that did not ask for its block size.
        try call { nbd_set_request_block_size($0, false) }
        if let context { try call { nbd_add_meta_context($0, context) } }
        let socket: Int32
        do { socket = try UnixSocket.open(path, timeoutSeconds: timeoutSeconds) } catch { throw NBDReaderError("\(path): \(error)") }
        guard UnixSocket.peer(of: socket)?.user == user else {
            close(socket)
            throw NBDReaderError("a process of another user is listening on \(path)")
        }
        // The handle owns the socket from here on.
        try call { nbd_aio_connect_socket($0, socket) }
        while try call({ nbd_aio_is_connecting($0) }) == 1 { try poll() }
    }

    /// Calls a libnbd function that returns -1 on failure.
    @discardableResult
    func call<Result: SignedInteger>(_ function: (OpaquePointer) -> Result) throws(NBDReaderError) -> Result {
        guard let handle else { throw .timeout }
        let result = function(handle)
        guard result >= 0 else { throw .last }
        return result
    }

    /// Sends a command and waits for its reply.
    func complete(_ send: (OpaquePointer) -> Int64) throws(NBDReaderError) {
        let cookie = UInt64(try call(send))
        while try call({ nbd_aio_command_completed($0, cookie) }) == 0 { try poll() }
    }

    /// Sends several commands, and then waits for all replies.
    func complete(count: Int, _ send: (OpaquePointer, _ index: Int) -> Int64) throws(NBDReaderError) {
        try closingOnFailure { () throws(NBDReaderError) in
            var cookies: [Int64] = []
            for index in 0..<count { cookies.append(try call { send($0, index) }) }
            for cookie in cookies { try complete { _ in cookie } }
        }
    }

    /// Returns the first extents of each range. A failure ends the connection.
    func extents(of context: String, in ranges: [Range<UInt64>]) throws(NBDReaderError) -> [[(length: UInt32, flags: UInt32)]] {
        var receiver = nbd_extent_callback()
        receiver.user_data = Unmanaged.passUnretained(self).toOpaque()
        receiver.callback = { connection, context, offset, entries, entryCount, _ in
            guard let connection, let context, let entries else { return -1 }
            // Each extent is a length and a word of flags.
            Unmanaged<Connection>.fromOpaque(connection).takeUnretainedValue().receivedExtents[String(cString: context), default: [:]][
                offset] =
                (0..<entryCount / 2).map { (entries[2 * $0], entries[2 * $0 + 1]) }
            return 0
        }
        receivedExtents = [:]
        try complete(count: ranges.count) {
            nbd_aio_block_status($0, UInt64(ranges[$1].count), ranges[$1].lowerBound, receiver, nbd_completion_callback(), 0)
        }
        return ranges.map { receivedExtents[context]?[$0.lowerBound] ?? [] }
    }

    private func poll() throws(NBDReaderError) {
        try closingOnFailure { () throws(NBDReaderError) in
            guard try call({ nbd_poll($0, Int32(timeoutSeconds * 1_000)) }) > 0 else { throw .timeout }
        }
    }

    /// Closes the handle after a failure, because a command in flight still points to the caller's buffer.
    private func closingOnFailure(_ body: () throws(NBDReaderError) -> Void) throws(NBDReaderError) {
        do { try body() } catch {
            nbd_close(handle)
            handle = nil
            throw error
        }
    }
}

/// Why a disk cannot be read.
public struct NBDReaderError: Error, Hashable, CustomStringConvertible {
    /// The cause, without a final period.
    public var description: String

    init(_ description: String) { self.description = description }
    /// A read of a range after ``NBDReader/release(_:)``.
    public static let released = NBDReaderError("a block was read after its removal from the snapshot")
    static let timeout = NBDReaderError("the NBD server of the disk exited or does not respond")
    /// The error of the last libnbd call on this thread.
    static var last: NBDReaderError {
        NBDReaderError("the disk cannot be accessed: \(nbd_get_error().map { String(cString: $0) } ?? "libnbd gave no reason")")
    }
}

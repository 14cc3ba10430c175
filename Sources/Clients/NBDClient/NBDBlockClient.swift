import CNBD
import Glibc

/// Reads and writes an NBD export with concurrent requests and without copies. Its calls block, and one thread uses it at a time.
public final class NBDBlockClient: Sendable {
    /// A request. A buffer has 1 byte to 32 MiB, and a range is shorter than 4 GiB.
    public enum Request {
        case read(offset: UInt64, into: UnsafeMutableRawPointer, count: Int)
        case write(offset: UInt64, from: UnsafeRawPointer, count: Int)
        case zero(Range<UInt64>, keepsSpace: Bool)
        case discard(Range<UInt64>)
        case flush
    }

    /// The size of the export.
    public let byteCount: UInt64
    /// Offsets and lengths must be multiples of this size.
    public let blockByteCount: UInt32
    private let connection: Connection
    private static let queueDepth = 64

    /// Connects to an export at a Unix socket on which `user` listens.
    ///
    /// - Parameter timeoutSeconds: How long the server may be unresponsive. After a timeout, it can still execute the requests.
    public init(path: String, export: String, user: uid_t, timeoutSeconds: Int) throws(NBDReaderError) {
        let connection = try Connection(timeoutSeconds: timeoutSeconds)
        try connection.open(export, at: path, user: user, context: nil)
        byteCount = UInt64(try connection.call { nbd_get_size($0) })
        blockByteCount = max(UInt32(try connection.call { nbd_get_block_size($0, LIBNBD_SIZE_MINIMUM) }), 512)
        self.connection = connection
    }

    /// Whether the connection still exists.
    public var isConnected: Bool { (try? connection.call { nbd_aio_is_dead($0) + nbd_aio_is_closed($0) }) == 0 }

    /// Executes requests in any order. After an error, it still waits for the other replies, so that no write can overtake a retry.
    public func perform(_ requests: [Request]) throws(NBDReaderError) {
        for start in stride(from: 0, to: requests.count, by: Self.queueDepth) {
            var cookies: [Int64] = []
            var failure: NBDReaderError?
            for request in requests[start...].prefix(Self.queueDepth) {
                do throws(NBDReaderError) { cookies.append(try connection.call { Self.send(request, $0) }) } catch {
                    failure = failure ?? error
                }
            }
            for cookie in cookies {
                do throws(NBDReaderError) { try connection.complete { _ in cookie } } catch { failure = failure ?? error }
            }
            if let failure { throw failure }
        }
    }

    private static func send(_ request: Request, _ handle: OpaquePointer) -> Int64 {
        let none = nbd_completion_callback()
        switch request {
        case .read(let offset, let buffer, let count): return nbd_aio_pread(handle, buffer, count, offset, none, 0)
        case .write(let offset, let buffer, let count): return nbd_aio_pwrite(handle, buffer, count, offset, none, 0)
        case .zero(let range, let keepsSpace):
            return nbd_aio_zero(handle, UInt64(range.count), range.lowerBound, none, keepsSpace ? UInt32(LIBNBD_CMD_FLAG_NO_HOLE) : 0)
        case .discard(let range): return nbd_aio_trim(handle, UInt64(range.count), range.lowerBound, none, 0)
        case .flush: return nbd_aio_flush(handle, none, 0)
        }
    }
}

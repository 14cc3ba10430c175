import CNBD
import Glibc
import Synchronization

/// Makes QEMU copy ranges of an exported image from its backing node, with `NBD_CMD_CACHE`. Clusters that the image has stay unchanged.
public final class NBDPrefetcher: Sendable {
    private let connection: Mutex<Connection>

    /// Connects to an export at a Unix socket on which `user` listens. The export may be read-only.
    public init(path: String, export: String, user: uid_t, timeoutSeconds: Int) throws(NBDReaderError) {
        let connection = try Connection(timeoutSeconds: timeoutSeconds)
        try connection.open(export, at: path, user: user, context: nil)
        self.connection = Mutex(connection)
    }

    /// Copies nonempty ranges of at most 32 MiB each with concurrent requests. The call blocks, and a failure ends the connection.
    public func prefetch(_ ranges: [Range<UInt64>]) throws(NBDReaderError) {
        try connection.withLock { (connection) throws(NBDReaderError) in
            try connection.complete(count: ranges.count) {
                nbd_aio_cache($0, UInt64(ranges[$1].count), ranges[$1].lowerBound, nbd_completion_callback(), 0)
            }
        }
    }
}

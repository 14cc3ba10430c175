import Glibc

/// The capacity and free space of a file system (statvfs(3)).
///
/// The initializers block while a network file system does not respond.
public struct FileSystemSpace: Hashable, Sendable {
    /// The capacity.
    public let totalBytes: UInt64
    /// The free space that a process without privileges can use.
    public let availableBytes: UInt64
    /// The free space, including the blocks that are reserved for root.
    public let freeBytes: UInt64
    /// The number of free inodes; nil if the file system has no inode table.
    public let freeInodes: UInt64?
    /// Whether the file system is mounted read-only.
    public let isReadOnly: Bool

    /// The reason for a failed query.
    public struct Failure: Error, Hashable, CustomStringConvertible {
        /// The value of errno(3).
        public let code: Int32
        public var description: String { String(cString: strerror(code)) }
    }

    /// Queries the file system that contains a path.
    public init(at path: String) throws(Failure) { try self.init { statvfs(path, &$0) } }

    /// Queries the file system that contains an open file.
    public init(descriptor: Int32) throws(Failure) { try self.init { fstatvfs(descriptor, &$0) } }

    private init(query: (inout statvfs) -> Int32) throws(Failure) {
        var status = statvfs()
        guard query(&status) == 0 else { throw Failure(code: errno) }
        // A file server can report any number of blocks.
        func bytes(_ blocks: UInt) throws(Failure) -> UInt64 {
            let (count, overflow) = UInt64(blocks).multipliedReportingOverflow(by: UInt64(status.f_frsize))
            guard !overflow else { throw Failure(code: EOVERFLOW) }
            return count
        }
        totalBytes = try bytes(status.f_blocks)
        availableBytes = try bytes(status.f_bavail)
        freeBytes = try bytes(status.f_bfree)
        freeInodes = status.f_files == 0 ? nil : UInt64(status.f_ffree)
        isReadOnly = status.f_flag & UInt(ST_RDONLY) != 0
    }
}

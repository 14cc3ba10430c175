import Glibc

/// The kernel's list of mounted file systems. Reading it accesses none of them, so a file server that hangs does not block it.
public enum MountTable {
    /// Returns the text of `/proc/self/mountinfo`.
    public static func read() throws(FileSystemSpace.Failure) -> String {
        let file = open("/proc/self/mountinfo", O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { throw FileSystemSpace.Failure(code: errno) }
        defer { close(file) }
        guard let bytes = DurableFile.read(file, limit: 64 << 20) else { throw FileSystemSpace.Failure(code: errno) }
        return String(decoding: bytes, as: UTF8.self)
    }
}

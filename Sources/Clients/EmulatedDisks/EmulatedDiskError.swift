import Foundation

/// A failure to open, create or access a backend disk.
public struct EmulatedDiskError: Error, Hashable, CustomStringConvertible {
    public var description: String
    /// The `errno` of the failed system call, or 0.
    public var code: Int32 = 0

    init(_ description: String, code: Int32 = 0) { (self.description, self.code) = (description, code) }

    /// Describes a failed system call. It reads `errno` before it evaluates `action`.
    init(cannot action: @autoclosure () -> String, code: Int32 = errno) {
        self.code = code
        let remedy =
            switch code {
            case ENOSPC, EDQUOT: " Free space on the file system."
            case ENOENT: " Check that the disk is connected and that its file system is mounted."
            case EBUSY: " The device is mounted, or used by swap, LVM or RAID. Choose an unused device."
            case EFBIG: " Choose a smaller size."
            case EROFS, EACCES, EPERM: " Check that root can write to this location."
            case EIO: " Check the kernel log for disk errors."
            default: ""
            }
        description = "Cannot \(action()): \(String(cString: strerror(code))).\(remedy)"
    }
}

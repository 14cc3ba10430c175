import Foundation

/// Files that are stored nowhere: what a ``ReadOnlyMount`` shows. It is asked by several threads at once, and may block.
protocol MountedFiles: Sendable {
    /// The number of the root. Others are of its own choice.
    static var root: UInt64 { get }
    /// - Throws: ``MountFailure`` when there is no such file, or it cannot be read now.
    func facts(of file: UInt64) throws(MountFailure) -> MountedFacts
    func file(named name: String, in folder: UInt64) throws(MountFailure) -> UInt64
    /// What a folder has at a position of its list; nil behind the last one.
    func entry(_ position: Int, of folder: UInt64) -> (name: String, file: UInt64, isFolder: Bool)?
    /// Fills a buffer, which does not reach behind the end of the file.
    func read(_ file: UInt64, at offset: UInt64, into buffer: UnsafeMutableRawBufferPointer) throws(MountFailure)
}

struct MountedFacts: Hashable, Sendable {
    var isFolder: Bool
    var byteCount: UInt64 = 0
    /// When it was changed.
    var time: PieceTime
}

enum MountFailure: Error {
    case missing, unreadable
}

/// A file system of this process, for root alone: the kernel's own protocol (`linux/fuse.h`, version 7.31), without a library.
///
/// It ends with the process, and whoever reads it then gets an error.
final class ReadOnlyMount: Sendable {
    private let path: String
    private let device: DeviceOwner
    private static let threadCount = 4

    private final class DeviceOwner: Sendable {
        let number: Int32
        init(_ number: Int32) { self.number = number }
        deinit { close(number) }
    }

    /// - Parameter path: A folder, made if it is not there. A mount that a process left there is ended.
    init(_ files: some MountedFiles, at path: String) throws {
        self.path = path
        Self.unmount(path)
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
        let opened = open("/dev/fuse", O_RDWR | O_CLOEXEC)
        guard opened >= 0 else {
            throw MountRefusal("/dev/fuse cannot be opened: \(String(cString: strerror(errno))). Load the module: modprobe fuse")
        }
        device = DeviceOwner(opened)
        // Read-only, and neither set-user-ID programs nor devices nor programs at all count there (mount(2)).
        let flags: UInt = 1 | 2 | 4 | 8
        let options = "fd=\(opened),rootmode=40000,user_id=0,group_id=0,max_read=\(FUSEReply.mostBytes)"
        guard mount("apus", path, "fuse", flags, options) == 0 else {
            throw MountRefusal("\(path) cannot be mounted: \(String(cString: strerror(errno)))")
        }
        for _ in 0..<Self.threadCount {
            let thread = Thread { [device] in Self.serve(files, device) }
            thread.name = "apus-pieces"
            thread.start()
        }
    }

    /// Whoever reads it gets an error from now on.
    func end() {
        Self.unmount(path)
        rmdir(path)
    }

    /// Also what is in use, and what a process that has ended left.
    private static func unmount(_ path: String) { umount2(path, Int32(MNT_FORCE) | Int32(MNT_DETACH)) }

    private static func serve(_ files: some MountedFiles, _ device: DeviceOwner) {
        // The kernel wants room for its longest request, which would be a write.
        let request = UnsafeMutableRawBufferPointer.allocate(byteCount: 64 << 10, alignment: 8)
        var reply = FUSEReply()
        defer {
            request.deallocate()
            reply.deallocate()
        }
        while true {
            let count = read(device.number, request.baseAddress, request.count)
            if count < 0 {
                // ENOENT: whoever asked is gone. ENODEV: it is not mounted any more.
                if [EINTR, EAGAIN, ENOENT].contains(errno) { continue }
                return
            }
            guard let question = FUSEQuestion(UnsafeRawBufferPointer(rebasing: request[..<count])) else { return }
            guard reply.answer(question, files) else { continue }
            // Whoever asked may be gone by now.
            _ = write(device.number, reply.bytes.baseAddress, reply.bytes.count)
        }
    }
}

struct MountRefusal: Error, CustomStringConvertible {
    var description: String
    init(_ description: String) { self.description = description }
}

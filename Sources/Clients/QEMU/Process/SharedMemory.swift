import CProcess
import Foundation

/// The boot memory of a guest as a file that two QEMU processes can map (decision 0123).
///
/// The file has no name, so the kernel frees it with the last process, also after a crash of the node service. QEMU gets it as its
/// standard input. A memfd would get huge pages only if the whole host enabled them for shared memory.
public struct SharedMemory: Sendable {
    /// The path at which QEMU opens the file.
    static let pathInQEMU = "/proc/self/fd/0"
    static let hugePageBytes: UInt64 = 2 << 20

    let file: FileHandle

    /// Creates the memory of a new guest. It takes no host memory until it is used.
    public init(mebibytes: Int, for user: MachineUser) throws(MachineProcessError) {
        func failure(_ step: String) -> MachineProcessError { .file(path: "The shared memory", operation: step, errno: errno) }
        // The last huge page can extend beyond the guest's memory.
        let descriptor = cprocess_memory_file("\(mebibytes + Int(Self.hugePageBytes >> 20))m")
        guard descriptor >= 0 else { throw failure("creating it") }
        file = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
        guard ftruncate(descriptor, off_t(mebibytes) << 20) == 0 else { throw failure("setting its size") }
        guard fchown(descriptor, user.userID, user.groupID) == 0 else { throw failure("changing its owner to \(user.name)") }
    }

    /// Refers to the memory of a running QEMU.
    public init(of process: MachineProcess) throws(MachineProcessError) {
        // The process controls its descriptors, so root must not open the file. The successor opens it as the same user.
        let path = Self.path(in: process.processID)
        let descriptor = cprocess_open_reference(path)
        guard descriptor >= 0 else { throw .file(path: path, operation: "opening it", errno: errno) }
        file = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
    }

    /// The host memory that the shared memory of a process occupies, whether or not the process has touched it; nil if it has none.
    public static func allocatedBytes(in processID: Int32) -> UInt64? {
        var facts = stat()
        guard stat(path(in: processID), &facts) == 0, facts.st_mode & S_IFMT == S_IFREG, facts.st_nlink == 0 else { return nil }
        return UInt64(clamping: facts.st_blocks) * 512
    }

    private static func path(in processID: Int32) -> String { "/proc/\(processID)/fd/0" }

    /// The memory backend of the file. A migration stream does not depend on the type of the backend.
    static func backend(id: String, byteCount: UInt64) -> OptionValue {
        [
            "qom-type": "memory-backend-file", "id": .text(id), "size": .number(byteCount), "mem-path": .text(pathInQEMU), "share": true,
            "align": .number(hugePageBytes), "x-use-canonical-path-for-ramblock-id": false,
        ]
    }

    /// Whether a QEMU with these arguments has such a backend.
    static func isUsed(in arguments: [String]) -> Bool {
        zip(arguments, arguments.dropFirst()).contains { $0 == "-object" && $1.hasPrefix("{\"qom-type\":\"memory-backend-file\"") }
    }
}

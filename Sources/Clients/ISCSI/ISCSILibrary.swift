import CISCSI
import Foundation

/// The libiscsi that the host has. Its `scsi_task` is read directly, and has changed under the same name of the library: since 1.20 all behind the
/// sense data lies eight bytes further. So it is looked for, and the same program runs on Debian 12 and 13.
public enum ISCSILibrary {
    /// How many bytes further than in the headers of this program it lies; nil when it is nowhere known.
    private static let shift: Int? = {
        // Any address that nothing else in a new task has.
        let mark = UnsafeMutableRawPointer.allocate(byteCount: 1, alignment: 1)
        defer { mark.deallocate() }
        guard let task = makeTask(answering: 0) else { return nil }
        defer { scsi_free_scsi_task(task) }
        scsi_set_task_private_ptr(task, mark)
        defer { scsi_set_task_private_ptr(task, nil) }
        return [0, 8, -8].first { rest(of: task, at: $0).pointee.ptr == mark }
    }()

    /// Whether the library answers a NOP-In correctly while it sends write data, so that it needs no ``SessionWire``.
    ///
    /// libiscsi reports no version at run time. This function is newer than the fix, and both were released in 1.20.
    static let handlesNOPIn = dlsym(nil, "iscsi_force_reconnect") != nil

    /// What to read the members of a task from that lie behind its sense data: `datain`, `itt`, `cmdsn` and all after them. Read no other ones there,
    /// and not the task as a whole.
    static func rest(of task: UnsafeMutablePointer<scsi_task>) -> UnsafeMutablePointer<scsi_task> { rest(of: task, at: shift ?? 0) }
    private static func rest(of task: UnsafeMutablePointer<scsi_task>, at shift: Int) -> UnsafeMutablePointer<scsi_task> {
        (UnsafeMutableRawPointer(task) + shift).assumingMemoryBound(to: scsi_task.self)
    }

    /// READ CAPACITY (10), whose answer is the number of the last block and the size of each (SBC-4, 5.19).
    private static func makeTask(answering byteCount: Int) -> UnsafeMutablePointer<scsi_task>? {
        var block: [UInt8] = [0x25, 0, 0, 0, 0, 0, 0, 0, 0, 0]
        return scsi_create_task(Int32(block.count), &block, Int32(SCSI_XFER_READ.rawValue), Int32(byteCount))
    }

    /// Has the library fill and read a task, and compares that with what this program sees of the same task.
    ///
    /// - Throws: ``ForeignISCSILibrary``
    public static func check() throws(ForeignISCSILibrary) {
        guard shift != nil else { throw ForeignISCSILibrary(difference: "its response fields have an unknown layout") }
        let answer: [UInt8] = [0x01, 0x02, 0x03, 0x04, 0x00, 0x00, 0x10, 0x00]
        guard let task = makeTask(answering: answer.count),
            // The task frees it.
            let data = malloc(answer.count)?.assumingMemoryBound(to: UInt8.self)
        else { throw ForeignISCSILibrary(difference: "not enough memory to check it") }
        defer { scsi_free_scsi_task(task) }
        data.update(from: answer, count: answer.count)
        rest(of: task).pointee.datain = scsi_data(size: Int32(answer.count), data: data)

        // What lies behind the tag and the number.
        var vector = scsi_iovec()
        let isSameVector = withUnsafeMutablePointer(to: &vector) { vector in
            scsi_task_set_iov_in(task, vector, 1)
            defer { scsi_task_set_iov_in(task, nil, 0) }
            return rest(of: task).pointee.iovector_in.iov == vector && rest(of: task).pointee.iovector_in.niov == 1
        }
        guard isSameVector else { throw ForeignISCSILibrary(difference: "its task tags have an unknown layout") }
        let capacity = scsi_datain_unmarshall(task)?.assumingMemoryBound(to: scsi_readcapacity10.self).pointee
        guard capacity?.lba == 0x0102_0304, capacity?.block_size == 4_096 else {
            throw ForeignISCSILibrary(difference: "it decodes a test response differently")
        }
    }
}

/// The host's libiscsi is another one than this program knows.
public struct ForeignISCSILibrary: Error, Hashable, CustomStringConvertible {
    var difference: String
    public var description: String {
        """
        The version of libiscsi on this host is not supported (\(difference)). Apus would not detect that a disk rejects its commands, \
        for example after fencing. Install the Apus packages that were built for this Debian release.
        """
    }
}

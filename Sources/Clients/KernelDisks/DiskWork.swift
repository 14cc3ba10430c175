import CBlockDevice
import Foundation
import SCSI

/// One command for a disk of the kernel; blocks until it is answered.
struct DiskWork: Sendable {
    let disk: KernelDisk
    let command: SCSICommand
    let limit: Duration
    let devices: OpenDevices

    private var block: [UInt8] { command.descriptorBlock }
    /// Which the kernel gives a command, however long somebody waits for its answer: after that it aborts the command, resets the disk and drops the
    /// connection, with all that others have under way.
    static let milliseconds = UInt32(DiskPatience.change / .milliseconds(1))

    func reply() throws(SCSITransportError) -> SCSIReply {
        switch block[0] {
        case Operation.read16, Operation.write16, Operation.synchronizeCache16, Operation.writeSame16, Operation.unmap:
            devices.use(disk, isReadOnly: block[0] == Operation.read16, data)
        case _ where disk.speaksNVMe: try NVMeWork(disk: disk, command: command, end: .now + limit).reply()
        // REGISTER, RELEASE and REGISTER AND IGNORE EXISTING KEY: each path is a nexus of its own, and one of them holds the reservation.
        case Operation.reserveOut where [0, 2, 6].contains(block[1]): try everyPathNoted(send(_:to:))
        default: try anyPath(send(_:to:))
        }
    }

    /// Sends the command through the paths, even if it transfers data. The kernel does not repeat it.
    func passThrough() throws(SCSITransportError) -> SCSIReply { try anyPath(send(_:to:)) }

    // MARK: Data, through the block device

    private func data(_ descriptor: Int32) -> SCSIReply {
        guard descriptor >= 0 else { return answer(-descriptor) }
        var (size, blockByteCount): (UInt64, UInt32) = (0, 0)
        let problem = cblock_size(descriptor, &size, &blockByteCount)
        guard problem == 0 else { return answer(-problem) }
        let offset = number(at: 2, byteCount: 8) * UInt64(blockByteCount)
        let count = number(at: 10, byteCount: 4) * UInt64(blockByteCount)
        switch block[0] {
        case Operation.read16:
            let memory = AlignedMemory(byteCount: Int(count))
            var done = 0
            while done < Int(count) {
                let part = pread(descriptor, memory.start + done, Int(count) - done, off_t(offset) + off_t(done))
                guard part > 0 else { return answer(part == 0 ? EIO : errno) }
                done += part
            }
            return SCSIReply(status: .good, data: Array(UnsafeRawBufferPointer(start: memory.start, count: done)))
        case Operation.write16:
            guard case .toDevice(let bytes) = command.transfer else { return answer(EINVAL) }
            let memory = AlignedMemory(byteCount: bytes.count)
            bytes.withUnsafeBytes {
                memory.start.copyMemory(from: $0.baseAddress ?? UnsafeRawPointer(memory.start), byteCount: bytes.count)
            }
            let isDurable = block[1] & 0x08 != 0
            var done = 0
            while done < bytes.count {
                let (place, left) = (off_t(offset) + off_t(done), bytes.count - done)
                let part =
                    isDurable
                    ? cblock_write_durably(descriptor, memory.start + done, left, place)
                    : pwrite(descriptor, memory.start + done, left, place)
                guard part > 0 else { return answer(isDurable ? Int32(-part) : errno) }
                done += part
            }
            return SCSIReply(status: .good)
        case Operation.synchronizeCache16: return fdatasync(descriptor) == 0 ? SCSIReply(status: .good) : answer(errno)
        case Operation.writeSame16:
            // Only zeros are ever written so.
            guard case .toDevice(let bytes) = command.transfer, bytes.allSatisfy({ $0 == 0 }) else { return answer(EINVAL) }
            return answer(-cblock_zero(descriptor, offset, count))
        default:
            guard case .toDevice(let list) = command.transfer else { return answer(EINVAL) }
            // Descriptors of 16 bytes after a header of 8 (SBC-3 5.28).
            for start in stride(from: 8, to: list.count - 15, by: 16) {
                let first = Self.number(list[start..<start + 8]) * UInt64(blockByteCount)
                let problem = cblock_discard(descriptor, first, Self.number(list[start + 8..<start + 12]) * UInt64(blockByteCount))
                // A hint: a device that cannot give room back has done all it can.
                if problem != 0, -problem != EOPNOTSUPP { return answer(-problem) }
            }
            return SCSIReply(status: .good)
        }
    }

    private func number(at start: Int, byteCount: Int) -> UInt64 { Self.number(block[start..<start + byteCount]) }
    private static func number(_ bytes: ArraySlice<UInt8>) -> UInt64 { bytes.reduce(0) { $0 << 8 | UInt64($1) } }

    /// What the block layer's word for it says in SCSI (include/linux/blk_types.h).
    private func answer(_ error: Int32) -> SCSIReply {
        switch error {
        case 0: SCSIReply(status: .good)
        case EBADE: SCSIReply(status: .reservationConflict)
        case EINVAL, EOPNOTSUPP, EREMOTEIO: SCSIReply(status: .checkCondition, sense: SCSISense(key: .illegalRequest, code: 0x2400))
        case ENOSPC: SCSIReply(status: .checkCondition, sense: SCSISense(key: .dataProtect, code: 0x2707))
        case ENODATA: SCSIReply(status: .checkCondition, sense: SCSISense(key: .mediumError, code: 0x1100))
        // Its paths may be back in a moment.
        default: SCSIReply(status: .checkCondition, sense: SCSISense(key: .notReady, code: 0x0401))
        }
    }

    // MARK: All else, through the paths

    enum PathOutcome {
        case answered(SCSIReply)
        /// It did not get through, or nobody knows.
        case failed(String)
    }

    /// The first path that takes it. An array's passive controller answers, and has the disk all the same for whoever asks the other one.
    func anyPath(_ send: (SCSICommand, _ path: String) -> PathOutcome) throws(SCSITransportError) -> SCSIReply {
        var (reasons, unmapped): ([String], SCSIReply?) = ([], nil)
        for path in devices.paths(of: disk) {
            switch send(command, path) {
            case .answered(let reply) where isUnmapped(reply): unmapped = reply
            case .answered(let reply) where reply.sense?.isOfPassivePath == true: reasons.append("\(path): it is a standby path")
            case .answered(let reply):
                devices.noteAnswer(of: path, of: disk)
                return reply
            case .failed(let reason): reasons.append("\(path): \(reason)")
            }
        }
        // The disk is gone only if every path says so.
        if let unmapped, reasons.isEmpty { return unmapped }
        throw lost(reasons)
    }

    /// Whether the LUN is not mapped at the target port of a path. INQUIRY succeeds there, with a peripheral qualifier (SPC-4 6.6.2).
    private func isUnmapped(_ reply: SCSIReply) -> Bool {
        reply.sense?.isUnitGone == true || block[0] == Operation.inquiry && reply.status == .good && (reply.data.first ?? 0) >> 5 != 0
    }

    /// A path that is down is left out: it is registered when it comes back.
    func everyPath(_ send: (SCSICommand, _ path: String) -> PathOutcome) throws(SCSITransportError) -> SCSIReply {
        var (reasons, done, refused): ([String], SCSIReply?, SCSIReply?) = ([], nil, nil)
        for path in disk.paths {
            var outcome = send(command, path)
            // News from before the command, which was not begun (SAM-5 5.14). That this host was fenced is for whoever asks.
            for _ in 0..<8 {
                guard case .answered(let reply) = outcome, let sense = reply.sense, sense.key == .unitAttention,
                    !sense.isReservationPreempted
                else { break }
                outcome = send(command, path)
            }
            // Whoever repeats a command that got through some paths finds those as they are to be.
            if case .answered(let reply) = outcome, reply.status == .reservationConflict, let settled { outcome = send(settled, path) }
            switch outcome {
            case .answered(let reply) where reply.status == .good: done = reply
            case .answered(let reply) where reply.status == .reservationConflict: refused = reply
            case .answered(let reply) where reply.sense?.isOfPassivePath == true: reasons.append("\(path): it is a standby path")
            case .answered(let reply) where isUnmapped(reply): reasons.append("\(path): the LUN is not mapped there")
            case .answered(let reply): return reply
            case .failed(let reason): reasons.append("\(path): \(reason)")
            }
        }
        // RELEASE is done when the path that holds the reservation has taken it, a registration when no path has another one.
        if let reply = block[1] == 2 ? done ?? refused : refused ?? done { return reply }
        throw lost(reasons)
    }

    /// The same, and remembers which paths were registered.
    func everyPathNoted(_ send: (SCSICommand, _ path: String) -> PathOutcome) throws(SCSITransportError) -> SCSIReply {
        var through: Set<String> = []
        let isEnd = if case .toDevice(let keys) = command.transfer { keys.dropFirst(8).prefix(8).allSatisfy { $0 == 0 } } else { false }
        defer { if block[1] != 2 { devices.noteRegistration(of: disk, through: isEnd ? [] : through) } }
        return try everyPath { command, path in
            let outcome = send(command, path)
            if case .answered(let reply) = outcome, reply.status == .good { through.insert(path) }
            return outcome
        }
    }

    /// Of a REGISTER the one that changes nothing, and is refused where the new key is not registered already.
    private var settled: SCSICommand? {
        guard block[1] == 0, case .toDevice(var keys) = command.transfer, keys.count >= 16 else { return nil }
        keys.replaceSubrange(0..<8, with: keys[8..<16])
        return SCSICommand(name: command.name, descriptorBlock: block, transfer: .toDevice(keys))
    }

    private func lost(_ reasons: [String]) -> SCSITransportError {
        let why = reasons.isEmpty ? "the device has no paths" : reasons.joined(separator: "; ")
        return SCSITransportError(
            cause: .refused, outcome: .unknown, description: "\(command.name) failed on all paths of \(disk.device): \(why).")
    }

    private func send(_ command: SCSICommand, to path: String) -> PathOutcome {
        // Root may send any command all the same, and udev takes no notice.
        let descriptor = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC)
        guard descriptor >= 0 else { return .failed(String(cString: strerror(errno))) }
        defer { close(descriptor) }
        var (data, direction): ([UInt8], cblock_direction) = ([], CBLOCK_NO_DATA)
        switch command.transfer {
        case .none: break
        case .fromDevice(let byteCount): (data, direction) = ([UInt8](repeating: 0, count: byteCount), CBLOCK_FROM_DEVICE)
        case .toDevice(let bytes): (data, direction) = (bytes, CBLOCK_TO_DEVICE)
        }
        var answer = cblock_answer()
        let problem = data.withUnsafeMutableBytes {
            cblock_scsi(descriptor, block, UInt8(block.count), direction, $0.baseAddress, UInt32($0.count), Self.milliseconds, &answer)
        }
        guard problem == 0 else { return .failed(String(cString: strerror(-problem))) }
        // With a status of its own the device has answered, whatever the kernel makes of that.
        guard answer.transport == 0 || answer.status != 0 else {
            return .failed("the kernel's SCSI layer reported host status \(answer.transport)")
        }
        let sense = withUnsafeBytes(of: answer.sense) { Array($0.prefix(Int(answer.sense_length))) }
        let came = direction == CBLOCK_FROM_DEVICE ? Array(data.prefix(max(0, data.count - Int(answer.missing)))) : []
        return .answered(SCSIReply(status: SCSIStatus(code: answer.status), data: came, sense: try? SCSISense(parsing: sense)))
    }
}

/// For O_DIRECT: begins where a page does.
private final class AlignedMemory {
    let start: UnsafeMutableRawPointer
    init(byteCount: Int) { start = .allocate(byteCount: max(byteCount, 1), alignment: 4_096) }
    deinit { start.deallocate() }
}

extension SCSISense {
    /// Another path has the disk: 04h/0Bh and 04h/0Ch, TARGET PORT IN STANDBY STATE and IN UNAVAILABLE STATE (SPC-4, table 56).
    fileprivate var isOfPassivePath: Bool { key == .notReady && (code == 0x040b || code == 0x040c) }
}

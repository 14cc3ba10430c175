import SCSI

/// A decoded SCSI command. Decoding has no side effects, and no input makes it trap.
enum EmulatedCommand {
    /// A command that the emulation completes without the backend.
    case reply([UInt8])
    /// ILLEGAL REQUEST.
    case reject(Rejection)
    /// `end` is the disk size that the operation needs.
    case submit(BackendOperation, end: UInt64 = 0)

    /// Additional sense codes (SPC-4 annex D).
    enum Rejection: UInt16 {
        case unsupportedCommand = 0x2000
        case outOfRange = 0x2100
        case invalidField = 0x2400
        case unsupportedUnit = 0x2500
        case invalidParameter = 0x2600
    }

    /// The limit for WRITE SAME and UNMAP. A backend that has to write the zeros still completes within the command timeout.
    static let maximumZeroByteCount = 128 << 20

    init(_ block: [UInt8], on lun: LogicalUnitNumber, memory: UnsafeMutableRawBufferPointer, _ disk: BlockProperties) {
        do throws(MalformedData) {
            self = lun == .zero ? try Self.decode(ByteReader(block, subject: "CDB"), memory, disk) : .reject(.unsupportedUnit)
        } catch { self = .reject(.invalidField) }
    }

    private static func decode(
        _ block: ByteReader, _ memory: UnsafeMutableRawBufferPointer, _ disk: BlockProperties
    ) throws(MalformedData) -> Self {
        guard block.count >= 6 else { return .reject(.invalidField) }
        let (code, flags, page) = (block.bytes[0], block.bytes[1], block.bytes[2])
        if let command = BlockCommand(rawValue: code) { return decode(command, block.bytes, memory, disk) }
        switch code {
        case 0x00: return .reply([])  // TEST UNIT READY
        case 0x12:  // INQUIRY
            let data = flags & 1 == 0 ? EmulatedReplies.inquiry(disk) : EmulatedReplies.vitalProductData(page, disk)
            return data.map(Self.reply) ?? .reject(.invalidField)
        case 0x42 where disk.isThin:  // UNMAP
            guard memory.count == 24 else { return .reject(.invalidParameter) }
            let list = ByteReader([UInt8](memory), subject: "UNMAP parameters")
            return zero(at: try list.integer(at: 8), count: try list.integer(at: 16), mayDeallocate: true, disk)
        case 0x5a: return page == 0x08 ? .reply(EmulatedReplies.cachingPage(disk)) : .reject(.invalidField)  // MODE SENSE(10)
        case 0x5e where disk.supportsReservations:  // PERSISTENT RESERVE IN
            switch flags {
            case 0: return .submit(.readKeys)
            case 1: return .submit(.readReservation)
            case 2: return .reply(EmulatedReplies.reservationCapabilities)
            default: return .reject(.invalidField)
            }
        case 0x5f where disk.supportsReservations:  // PERSISTENT RESERVE OUT
            return try reservation(action: flags, type: page, ByteReader([UInt8](memory), subject: "reservation parameters"))
        case 0x9e where flags == 0x10: return .submit(.refreshSize)  // READ CAPACITY(16)
        case 0xa0: return .reply(EmulatedReplies.luns)  // REPORT LUNS
        default: return .reject(.unsupportedCommand)
        }
    }

    private static func decode(
        _ command: BlockCommand, _ block: ArraySlice<UInt8>, _ memory: UnsafeMutableRawBufferPointer, _ disk: BlockProperties
    ) -> Self {
        guard block.count == 16 else { return .reject(.invalidField) }
        let start = block[2..<10].reduce(0 as UInt64) { $0 << 8 | UInt64($1) }
        let count = block[10..<14].reduce(0 as UInt32) { $0 << 8 | UInt32($1) }
        switch command {
        case .synchronizeCache: return .submit(.flush)
        case .writeSame:
            // Apus writes no other pattern. A count of 0 would mean the rest of the disk.
            guard count > 0, memory.count == disk.blockByteCount, memory.allSatisfy({ $0 == 0 }) else { return .reject(.invalidField) }
            return zero(at: start, count: count, mayDeallocate: block[1] & BlockCommand.givesRoomBack != 0, disk)
        case .read, .write:
            guard memory.count == Int(count) * disk.blockByteCount else { return .reject(.invalidField) }
            return access(at: start, count: count, disk) { offset in
                command == .read
                    ? .read(offset: offset, into: memory)
                    : .write(offset: offset, from: UnsafeRawBufferPointer(memory), isDurable: block[1] & BlockCommand.isDurable != 0)
            }
        }
    }

    private static func zero(at start: UInt64, count: UInt32, mayDeallocate: Bool, _ disk: BlockProperties) -> Self {
        let byteCount = Int(count) * disk.blockByteCount
        guard byteCount <= maximumZeroByteCount else { return .reject(.invalidField) }
        return access(at: start, count: count, disk) { .zero(offset: $0, byteCount: UInt64(byteCount), mayDeallocate: mayDeallocate) }
    }

    private static func access(at start: UInt64, count: UInt32, _ disk: BlockProperties, _ operation: (UInt64) -> BackendOperation) -> Self
    {
        let size = UInt64(disk.blockByteCount)
        guard start < UInt64(Int64.max) / size else { return .reject(.outOfRange) }
        return count == 0 ? .reply([]) : .submit(operation(start * size), end: (start + UInt64(count)) * size)
    }

    private static func reservation(action: UInt8, type: UInt8, _ list: ByteReader) throws(MalformedData) -> Self {
        let key = ReservationKey(rawValue: try list.integer(at: 0))
        let other = ReservationKey(rawValue: try list.integer(at: 8))
        let isPersistent = try list.byte(at: 20) & 1 != 0
        let supported = PersistentReservations.type
        switch (action, type == supported.rawValue) {
        case (0, _): return .submit(.reserve(.register(old: key, new: other, persistent: isPersistent)))
        case (1, true): return .submit(.reserve(.reserve(key: key, supported)))
        case (2, true): return .submit(.reserve(.release(key: key, supported)))
        case (3, _): return .submit(.reserve(.clear(key: key)))
        case (4, true): return .submit(.reserve(.preempt(key: key, victim: other, supported)))
        case (6, _): return .submit(.reserve(.registerAndIgnore(new: other, persistent: isPersistent)))
        default: return .reject(.invalidField)
        }
    }
}

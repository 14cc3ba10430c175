/// One SCSI command: its descriptor block and the data that goes with it. Knows nothing of how it is carried.
public struct SCSICommand: Hashable, Sendable {
    /// What travels besides the command itself.
    public enum Transfer: Hashable, Sendable {
        case none
        /// At most this many bytes come back.
        case fromDevice(byteCount: Int)
        case toDevice([UInt8])
    }

    /// As the standard writes it, for messages: "READ CAPACITY(16)".
    public var name: String
    /// The command descriptor block, 6 to 16 bytes.
    public var descriptorBlock: [UInt8]
    public var transfer: Transfer

    public init(name: String, descriptorBlock: [UInt8], transfer: Transfer = .none) {
        precondition([6, 10, 12, 16].contains(descriptorBlock.count), "a descriptor block of \(descriptorBlock.count) bytes")
        self.name = name
        self.descriptorBlock = descriptorBlock
        self.transfer = transfer
    }
}

/// Which logical unit of a target. The number that people know and the address that is sent differ above 255.
public struct LogicalUnitNumber: Hashable, Sendable, Comparable, CustomStringConvertible {
    public static let largest = 16_383
    /// The first two bytes of its address as REPORT LUNS gives them, with the addressing method in the two highest bits (SAM-5 4.7.7).
    /// libiscsi, and so QEMU's iscsi driver, takes this and sends it as it is: 4100h for number 256.
    public let rawValue: UInt16

    /// The logical unit with this number as most targets address it. Nil above ``largest``.
    public init?(_ number: some BinaryInteger) {
        guard let value = UInt16(exactly: number), value <= Self.largest else { return nil }
        rawValue = value < 256 ? value : Self.flat | value
    }

    /// - Parameter address: As REPORT LUNS gives it. Nil for an extended address, which needs more than two bytes or is no disk's.
    public init?(address: UInt16) {
        guard address >> 14 != 3 else { return nil }
        rawValue = address
    }
    private static let flat: UInt16 = 0x4000

    /// Every target has it (SAM-5 4.7.4); REPORT LUNS is sent there.
    public static let zero = LogicalUnitNumber(unchecked: 0)
    private init(unchecked rawValue: UInt16) { self.rawValue = rawValue }

    /// As the storage array shows it. Of an address with a bus, which no array of today has, the whole address.
    public var number: Int { Int(rawValue >> 14 == 1 ? rawValue & ~Self.flat : rawValue) }

    public var description: String { "LUN \(number)" }
    public static func < (left: Self, right: Self) -> Bool { (left.number, left.rawValue) < (right.number, right.rawValue) }
}

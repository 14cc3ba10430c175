/// A request of a client, after the handshake: 28 bytes, and with a write its data.
///
/// As the protocol's own description has it: doc/proto.md of the reference implementation.
public struct NBDRequest: Hashable, Sendable {
    public enum Command: UInt16, Sendable {
        case read, write, disconnect, flush, trim, cache, writeZeroes, blockStatus
    }
    public struct Flags: OptionSet, Hashable, Sendable {
        public let rawValue: UInt16
        public init(rawValue: UInt16) { self.rawValue = rawValue }
        /// Durable before it is answered (FUA).
        public static let isDurable = Flags(rawValue: 1)
        /// Zeros are to be written, not made by giving the room back.
        public static let keepsRoom = Flags(rawValue: 2)
    }
    public static let byteCount = 28
    private static let magic: UInt32 = 0x2560_9513

    public var flags: Flags
    /// Nil for one that is not known here.
    public var command: Command?
    /// The client's name for it, which the reply repeats.
    public var cookie: UInt64
    public var offset: UInt64
    public var length: UInt32

    /// - Returns: Nil when it is no request: then nothing that follows can be understood.
    public init?(_ bytes: UnsafeRawBufferPointer) {
        precondition(bytes.count >= Self.byteCount, "\(bytes.count) bytes for a request")
        guard UInt32(bigEndian: bytes.loadUnaligned(as: UInt32.self)) == Self.magic else { return nil }
        flags = Flags(rawValue: UInt16(bigEndian: bytes.loadUnaligned(fromByteOffset: 4, as: UInt16.self)))
        command = Command(rawValue: UInt16(bigEndian: bytes.loadUnaligned(fromByteOffset: 6, as: UInt16.self)))
        cookie = UInt64(bigEndian: bytes.loadUnaligned(fromByteOffset: 8, as: UInt64.self))
        offset = UInt64(bigEndian: bytes.loadUnaligned(fromByteOffset: 16, as: UInt64.self))
        length = UInt32(bigEndian: bytes.loadUnaligned(fromByteOffset: 24, as: UInt32.self))
    }
}

/// Why a request was not carried out; the numbers are those of Linux.
public enum NBDError: UInt32, Error, Hashable, Sendable {
    case notPermitted = 1
    case failed = 5
    case noMemory = 12
    case invalid = 22
    case noSpace = 28
    case notSupported = 95
}

/// The bytes before the data of a reply.
public enum NBDReply {
    /// For clients that did not ask for structured replies, and for all that has no data.
    public static func simple(_ cookie: UInt64, error: NBDError? = nil) -> [UInt8] {
        var bytes = [UInt8]()
        bytes.reserveCapacity(16)
        bytes.append(number: 0x6744_6698 as UInt32)
        bytes.append(number: error?.rawValue ?? 0)
        bytes.append(number: cookie)
        return bytes
    }

    /// Data that was read, in one piece.
    public static func data(_ cookie: UInt64, offset: UInt64, length: UInt32) -> [UInt8] {
        var bytes = chunk(.offsetData, cookie, length: length + 8)
        bytes.append(number: offset)
        return bytes
    }

    /// An error in place of data.
    public static func structured(_ cookie: UInt64, error: NBDError) -> [UInt8] {
        var bytes = chunk(.error, cookie, length: 6)
        bytes.append(number: error.rawValue)
        bytes.append(number: 0 as UInt16)
        return bytes
    }

    /// What a run holds: data, as far as is known, or nothing but zeros.
    public static func status(_ cookie: UInt64, context: UInt32, length: UInt32, isZero: Bool = false) -> [UInt8] {
        var bytes = chunk(.blockStatus, cookie, length: 12)
        bytes.append(number: context)
        bytes.append(number: length)
        // A hole, and it reads as zeros.
        bytes.append(number: isZero ? 3 as UInt32 : 0)
        return bytes
    }

    private enum Chunk: UInt16 {
        case offsetData = 1
        case blockStatus = 5
        case error = 0x8001
    }
    /// The only chunk of its reply.
    private static func chunk(_ kind: Chunk, _ cookie: UInt64, length: UInt32) -> [UInt8] {
        var bytes = [UInt8]()
        bytes.reserveCapacity(32)
        bytes.append(number: 0x668e_33ef as UInt32)
        bytes.append(number: 1 as UInt16)
        bytes.append(number: kind.rawValue)
        bytes.append(number: cookie)
        bytes.append(number: length)
        return bytes
    }
}

extension [UInt8] {
    /// Big endian, as all of the protocol.
    mutating func append(number: some FixedWidthInteger) {
        Swift.withUnsafeBytes(of: number.bigEndian) { append(contentsOf: $0) }
    }
}

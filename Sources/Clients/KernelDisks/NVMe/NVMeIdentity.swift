import SCSI

/// What an NVMe namespace and its controller say of themselves, and how a SCSI disk would (NVM Express: SCSI Translation Reference 1.5).
///
/// Offsets are those of the Identify data structures: for namespaces in the NVM Command Set Specification 1.1, 4.1.5.1, for controllers in the
/// Base Specification 2.1, 5.1.13.2.1.
struct NVMeIdentity: Hashable, Sendable {
    var model: String
    var serial: String
    var firmware: String
    var hasWriteCache: Bool
    var blockCount: UInt64
    var blockByteCount: UInt32
    /// Gives out room when blocks are written, and blocks that were given back read as zeros.
    var isThin: Bool
    /// Bit 0: registrations survive a loss of power; then one for each type of reservation.
    var reservations: UInt8

    init(controller: [UInt8], namespace: [UInt8]) throws(MalformedData) {
        let reader = ByteReader(controller, subject: "Identify Controller data")
        serial = trimmedASCII(try reader.slice(at: 4, count: 20))
        model = trimmedASCII(try reader.slice(at: 24, count: 40))
        firmware = trimmedASCII(try reader.slice(at: 64, count: 8))
        let commands = try reader.littleEndian(at: 520, as: UInt16.self)
        hasWriteCache = try reader.byte(at: 525) & 1 != 0

        let space = ByteReader(namespace, subject: "Identify Namespace data")
        blockCount = try space.littleEndian(at: 0)
        let format = try space.byte(at: 26)
        // Bits 5 and 6 continue the number where there are more than 16 formats.
        let index = Int(format & 0x0f) | (try space.byte(at: 25) > 15 ? Int(format >> 5 & 3) << 4 : 0)
        let exponent = try space.byte(at: 128 + index * 4 + 2)
        guard (9...16).contains(exponent) else { throw space.malformed("unsupported block size of 2^\(exponent) bytes") }
        blockByteCount = 1 << UInt32(exponent)
        let canWriteZeroes = commands & 1 << 3 != 0
        let (features, deallocation) = (try space.byte(at: 24), try space.byte(at: 33))
        isThin = features & 1 != 0 && deallocation & 7 == 1 && canWriteZeroes
        reservations = commands & 1 << 5 != 0 ? try space.byte(at: 31) : 0
    }

    /// INQUIRY (SPC-4 6.4.2).
    var inquiry: [UInt8] {
        [0, 0, 6, 2, 31, 0, 0, 2] + Self.field("NVMe", 8) + Self.field(model, 16) + Self.field(String(firmware.suffix(4)), 4)
    }

    /// A page of vital product data; nil for one that is not there.
    ///
    /// - Parameters:
    ///   - name: Of the namespace, as the kernel gives it: `uuid.`, `eui.` with 8 or 16 bytes, or, without any of these, one made of its numbers.
    ///   - number: The namespace's in its subsystem.
    func page(_ code: UInt8, name: String, number: Int) -> [UInt8]? {
        let body: [UInt8]
        switch VitalProductPage(rawValue: code) {
        case .supportedPages: body = [0x00, 0x80, 0x83]
        // All namespaces of a subsystem have one serial number.
        case .unitSerialNumber: body = [UInt8]("\(serial)_\(number)".utf8)
        case .deviceIdentification: body = Self.designator(name)
        default: return nil
        }
        return [0, code] + [UInt8](bigEndian: UInt16(body.count)) + body
    }

    /// SPC-5 7.7.6: type 2 is EUI-64, type Ah a UUID (RFC 4122) after two bytes.
    private static func designator(_ name: String) -> [UInt8] {
        let digits = name.drop { $0 != "." }.dropFirst().filter { $0 != "-" }
        let bytes = stride(from: 0, to: digits.count, by: 2).compactMap { UInt8(digits.dropFirst($0).prefix(2), radix: 16) }
        if name.hasPrefix("uuid."), bytes.count == 16 { return [1, 0x0a, 0, 18, 0x10, 0] + bytes }
        if name.hasPrefix("eui."), [8, 16].contains(bytes.count) { return [1, 0x02, 0, UInt8(bytes.count)] + bytes }
        return []
    }

    /// READ CAPACITY(16) (SBC-3 5.16.2).
    var capacity: [UInt8] {
        [UInt8](bigEndian: max(blockCount, 1) - 1) + [UInt8](bigEndian: blockByteCount) + [0, 0, isThin ? 0xc0 : 0, 0]
            + [UInt8](repeating: 0, count: 16)
    }

    /// MODE SENSE(10) of the caching page (SBC-3 6.4.5). Every NVMe disk takes forced writes.
    var cachingPage: [UInt8] { [0, 26, 0, 0x10, 0, 0, 0, 0, 0x08, 18, hasWriteCache ? 0x04 : 0] + [UInt8](repeating: 0, count: 17) }

    /// REPORT CAPABILITIES (SPC-4 6.15.4). A registration always covers all ports.
    func reservationCapabilities(persistsNow: Bool) -> [UInt8] {
        let types = ReservationType.allCases.filter { reservations & 1 << $0.nvmeCode != 0 }
        let mask = types.reduce(into: UInt16(0)) { $0 |= $1 == .exclusiveAccessAllRegistrants ? 1 : 1 << (8 + UInt16($1.rawValue)) }
        return [0, 8, 0x04 | reservations & 1, 0x80 | (persistsNow ? 1 : 0)] + [UInt8](bigEndian: mask) + [0, 0]
    }

    private static func field(_ text: String, _ count: Int) -> [UInt8] {
        let bytes = text.utf8.prefix(count)
        return bytes + [UInt8](repeating: 0x20, count: count - bytes.count)
    }
}

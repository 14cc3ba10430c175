import ClusterModel
import SCSI

/// Encodes the data that an emulated disk returns. The parsers in the SCSI module cite the formats.
enum EmulatedReplies {
    /// A list with only LUN 0.
    static let luns: [UInt8] = [0, 0, 0, 8] + zeros(12)
    /// Registrations persist through a power loss, and the only type is Write Exclusive, Registrants Only.
    static let reservationCapabilities: [UInt8] = [0, 8, 0x01, 0x81, 0x20, 0, 0, 0]

    static func inquiry(_ disk: BlockProperties) -> [UInt8] {
        var data: [UInt8] = [0, 0, 6, 2, 31, 0, 0, 2]
        for (text, width) in [("APUS", 8), (disk.product, 16), ("1", 4)] {
            data += (Array(text.utf8) + repeatElement(0x20, count: width)).prefix(width)
        }
        return data
    }

    /// Returns nil for an unsupported page.
    static func vitalProductData(_ page: UInt8, _ disk: BlockProperties) -> [UInt8]? {
        let digits = disk.id.rawValue.drop { $0 != "." }.compactMap(\.hexDigitValue).map { UInt8($0) }
        let identifier = (0..<digits.count / 2).map { (index: Int) -> UInt8 in digits[2 * index] << 4 | digits[2 * index + 1] }
        var body: [UInt8]
        switch VitalProductPage(rawValue: page) {
        case .supportedPages: body = [0x00, 0x80, 0x83, 0xb0]
        case .unitSerialNumber: body = Array(hexadecimal(identifier).utf8)
        case .deviceIdentification:
            body = disk.id.rawValue.hasPrefix("naa.") ? [1, 3, 0, 16] : [1, 10, 0, 18, 0x10, 0]
            body += identifier
        case .blockLimits:
            let blocks = EmulatedCommand.maximumZeroByteCount / disk.blockByteCount
            body = [1] + zeros(15)
            body.append(bigEndian: UInt32(disk.isThin ? blocks : 0))
            body.append(bigEndian: UInt32(disk.isThin ? 1 : 0))
            body += zeros(8)
            body.append(bigEndian: UInt64(blocks))
            body += zeros(20)
        case .extendedInquiry, nil: return nil
        }
        return [0, page, 0, UInt8(clamping: body.count)] + body
    }

    static func cachingPage(_ disk: BlockProperties) -> [UInt8] {
        [0, 26, 0, 0x10, 0, 0, 0, 0, 0x08, 18, disk.hasWriteCache ? 0x04 : 0] + zeros(17)
    }

    static func capacity(_ byteCount: UInt64, _ disk: BlockProperties) -> [UInt8] {
        var data = [UInt8](bigEndian: max(byteCount / UInt64(disk.blockByteCount), 1) - 1)
        data.append(bigEndian: UInt32(disk.blockByteCount))
        data += [0, 0, disk.isThin ? 0xc0 : 0]
        return data + zeros(17)
    }

    static func keys(_ registered: RegisteredKeys) -> [UInt8] {
        var data = [UInt8](bigEndian: registered.generation)
        data.append(bigEndian: UInt32(registered.keys.count * 8))
        for key in registered.keys { data.append(bigEndian: key.rawValue) }
        return data
    }

    static func reservation(_ current: CurrentReservation) -> [UInt8] {
        var data = [UInt8](bigEndian: current.generation)
        guard let holder = current.holder else { return data + zeros(4) }
        data.append(bigEndian: 16 as UInt32)
        data.append(bigEndian: holder.key.rawValue)
        return data + [0, 0, 0, 0, 0, holder.type.rawValue, 0, 0]
    }

    private static func zeros(_ count: Int) -> [UInt8] { [UInt8](repeating: 0, count: count) }
}

import SCSI

/// Who is registered with a namespace (NVM Express Base Specification 2.1, 7.8), and how PERSISTENT RESERVE IN tells it.
struct NVMeReservationReport: Hashable, Sendable {
    struct Registrant: Hashable, Sendable {
        var key: ReservationKey
        var holdsReservation: Bool
    }
    var generation: UInt32
    /// Nil when the namespace is not reserved.
    var type: ReservationType?
    var persistsThroughPowerLoss: Bool
    /// Those that there was room for.
    var registrants: [Registrant]
    var registrantCount: Int

    static func byteCount(registrants: Int) -> Int { 64 + 64 * registrants }

    /// - Parameter bytes: The extended data structure.
    init(parsing bytes: [UInt8]) throws(MalformedData) {
        let reader = ByteReader(bytes, subject: "Reservation Report data")
        generation = try reader.littleEndian(at: 0)
        let typeCode = try reader.byte(at: 4)
        type = ReservationType(nvmeCode: typeCode)
        // One that is not known must not look like none.
        guard type != nil || typeCode == 0 else { throw reader.malformed("unknown reservation type \(typeCode)") }
        registrantCount = Int(try reader.littleEndian(at: 5, as: UInt16.self))
        persistsThroughPowerLoss = try reader.byte(at: 9) & 1 != 0
        registrants = []
        for index in 0..<min(registrantCount, max(0, bytes.count / 64 - 1)) {
            let start = Self.byteCount(registrants: index)
            registrants.append(
                Registrant(
                    key: ReservationKey(rawValue: try reader.littleEndian(at: start + 8)),
                    holdsReservation: try reader.byte(at: start + 2) & 1 != 0))
        }
    }

    /// READ KEYS (SPC-4 6.15.2).
    var keys: [UInt8] { list(registrants.flatMap { [UInt8](bigEndian: $0.key.rawValue) }) }

    /// READ RESERVATION (SPC-4 6.15.3).
    var reservation: [UInt8] {
        guard let type else { return list([]) }
        // Where all registrants hold it, none is named.
        let isOfAll = type == .writeExclusiveAllRegistrants || type == .exclusiveAccessAllRegistrants
        let holder = isOfAll ? nil : registrants.first { $0.holdsReservation }
        let key = [UInt8](bigEndian: holder?.key.rawValue ?? 0)
        return list(key + [0, 0, 0, 0, 0, type.rawValue, 0, 0])
    }

    private func list(_ body: [UInt8]) -> [UInt8] {
        var data = [UInt8](bigEndian: generation)
        data.append(bigEndian: UInt32(body.count))
        return data + body
    }
}

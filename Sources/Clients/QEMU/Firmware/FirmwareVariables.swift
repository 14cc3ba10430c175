import Foundation

/// Why the variables of a machine's firmware cannot be changed.
public enum FirmwareVariablesError: Error, Hashable, Sendable, CustomStringConvertible {
    case unknownFormat
    /// Bytes that are missing.
    case full(Int)

    public var description: String {
        switch self {
        case .unknownFormat: "The UEFI variable store is not in OVMF format."
        case .full(let missing):
            "The UEFI variable store is full: \(missing) more bytes are needed. Delete variables in the VM's firmware menu."
        }
    }
}

/// The UEFI variables of a machine, as OVMF keeps them in its second flash chip.
///
/// The format is EDK II's (`MdeModulePkg/Include/Guid/VariableFormat.h`): a firmware volume with one record after the other. A variable that changes gets a
/// new record, and the old one a mark. What is done here is done in the firmware's order, so whenever it breaks off there is the old value or the new one.
public struct FirmwareVariables: Hashable, Sendable {
    /// All of the flash chip.
    public private(set) var bytes: [UInt8]
    /// Where records lie.
    private let records: Range<Int>

    /// Bytes that have to be durable before the next ones are written.
    public struct Change: Hashable, Sendable {
        public let offset: Int
        public let bytes: [UInt8]
    }

    private struct Record {
        var start: Int
        var state: UInt8
        /// UTF-16, little endian, with its zero.
        var name: ArraySlice<UInt8>
        var vendor: ArraySlice<UInt8>
        var value: ArraySlice<UInt8>
        var end: Int { (value.endIndex + 3) & ~3 }
    }

    private enum State {
        /// Its header is there, and its value may be.
        static let begun: UInt8 = 0x7f
        static let valid: UInt8 = 0x3f
        /// Good as long as there is no other one.
        static let leaving: UInt8 = 0x3e
        static let deleted: UInt8 = 0x3c
    }

    /// Of a record before its name: `AUTHENTICATED_VARIABLE_HEADER`.
    private static let headerLength = 60
    private static let volumeFormat = GUID.bytes("fff12b8d-7696-4c8b-a985-2747075b4f50")
    private static let storeFormat = GUID.bytes("aaf32c78-947b-439a-a180-2e144ec37792")

    public init(_ bytes: [UInt8]) throws(FirmwareVariablesError) {
        // `EFI_FIRMWARE_VOLUME_HEADER`, whose length stands in it, then `VARIABLE_STORE_HEADER`: format, size, formatted, healthy.
        guard bytes.count > 0x100, Array(bytes[16..<32]) == Self.volumeFormat else { throw .unknownFormat }
        let store = Self.number(bytes[48..<50])
        guard store + 28 < bytes.count, Array(bytes[store..<store + 16]) == Self.storeFormat, bytes[store + 20] == 0x5a,
            bytes[store + 21] == 0xfe
        else { throw .unknownFormat }
        let end = store + Self.number(bytes[store + 16..<store + 20])
        guard end > store + 28, end <= bytes.count else { throw .unknownFormat }
        self.bytes = bytes
        records = store + 28..<end
    }

    /// The value of a variable; nil where there is none.
    func value(of variable: Variable) -> [UInt8]? { record(of: variable).map { Array($0.value) } }

    /// Gives a variable that is there another value.
    ///
    /// - Returns: What to write, in this order; empty where there is no such variable.
    mutating func set(_ variable: Variable, to value: [UInt8]) throws(FirmwareVariablesError) -> [Change] {
        guard let old = record(of: variable) else { return [] }
        // All but state and length as it was: who may change it, and since when.
        var new = Array(bytes[old.start..<old.start + Self.headerLength])
        new.replaceSubrange(40..<44, with: withUnsafeBytes(of: UInt32(value.count).littleEndian, Array.init))
        let added = try append(new + old.name + value)
        let states = [(old.start, State.leaving), (added.offset, State.valid), (old.start, State.deleted)]
        return [added] + states.map { write([$1], at: $0 + 2) }
    }

    /// Adds a variable with the attributes and the value that it has in another store.
    mutating func copy(_ variable: Variable, from other: FirmwareVariables) throws(FirmwareVariablesError) -> [Change] {
        guard let record = other.record(of: variable) else { throw .unknownFormat }
        let added = try append(Array(other.bytes[record.start..<record.value.endIndex]))
        return [added, write([State.valid], at: added.offset + 2)]
    }

    /// Changes a variable of one byte in place, which is atomic and also works in a full store.
    mutating func overwrite(_ variable: Variable, with byte: UInt8) -> [Change] {
        guard let value = record(of: variable)?.value, value.count == 1, value.first != byte else { return [] }
        return [write([byte], at: value.startIndex)]
    }

    /// Adds a record that is not valid yet.
    private mutating func append(_ record: [UInt8]) throws(FirmwareVariablesError) -> Change {
        let start = all().last?.end ?? records.lowerBound
        var new = record + [UInt8](repeating: 0xff, count: (4 - record.count % 4) % 4)
        new[2] = State.begun
        guard start + new.count <= records.upperBound else { throw .full(start + new.count - records.upperBound) }
        return write(new, at: start)
    }

    private mutating func write(_ part: [UInt8], at offset: Int) -> Change {
        bytes.replaceSubrange(offset..<offset + part.count, with: part)
        return Change(offset: offset, bytes: part)
    }

    private func record(of variable: Variable) -> Record? {
        let alike = all().filter { Array($0.vendor) == variable.vendor && Array($0.name) == variable.name }
        return alike.first { $0.state == State.valid } ?? alike.first { $0.state == State.leaving }
    }

    private func all() -> [Record] {
        var found: [Record] = []
        var start = records.lowerBound
        while start + Self.headerLength <= records.upperBound, bytes[start] == 0xaa, bytes[start + 1] == 0x55 {
            let name = start + Self.headerLength
            let value = name + Self.number(bytes[start + 36..<start + 40])
            let end = value + Self.number(bytes[start + 40..<start + 44])
            guard end <= records.upperBound else { break }
            found.append(
                Record(
                    start: start, state: bytes[start + 2], name: bytes[name..<value], vendor: bytes[start + 44..<name],
                    value: bytes[value..<end]))
            start = found[found.count - 1].end
        }
        return found
    }

    private static func number(_ bytes: ArraySlice<UInt8>) -> Int { bytes.reversed().reduce(0) { $0 << 8 | Int($1) } }
}

/// A variable by its name and by who has given it.
struct Variable: Hashable, Sendable {
    let name: [UInt8]
    let vendor: [UInt8]

    private init(_ name: String, _ vendor: String) {
        self.name = (name.utf16 + [0]).flatMap { [UInt8($0 & 255), UInt8($0 >> 8)] }
        self.vendor = GUID.bytes(vendor)
    }

    /// Who may change ``trusted`` (UEFI 2.10, section 32.3).
    static let exchangeKeys = Variable("KEK", "8be4df61-93ca-11d2-aa0d-00e098032b8c")
    /// Whose programs start.
    static let trusted = Variable("db", "d719b2cb-3d3a-4596-a3bc-dad00e67656f")
    /// The revoked signatures.
    static let forbidden = Variable("dbx", "d719b2cb-3d3a-4596-a3bc-dad00e67656f")
    /// The key that authorizes changes to ``exchangeKeys``. The firmware enforces nothing without it.
    static let platformKey = Variable("PK", "8be4df61-93ca-11d2-aa0d-00e098032b8c")
    /// The switch of EDK II: 1 enforces the enrolled keys.
    static let secureBootSwitch = Variable("SecureBootEnable", "f0a30bc7-af08-4556-99c4-001009c93a44")
}

enum GUID {
    /// As UEFI writes it: the first three groups in little endian.
    static func bytes(_ text: String) -> [UInt8] {
        guard let id = UUID(uuidString: text) else { preconditionFailure("\(text) is not a GUID") }
        let bytes = withUnsafeBytes(of: id.uuid, Array.init)
        return bytes[..<4].reversed() + bytes[4..<6].reversed() + bytes[6..<8].reversed() + bytes[8...]
    }
}

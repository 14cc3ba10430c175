import ClusterModel
import Foundation

/// Finds out what a type reads when it is decoded: so its description and its coding are one thing.
///
/// The type is given a value for each member that it asks for, and nothing for those that it can do without.
struct MemberRecorder: Decoder {
    final class Members {
        var found: [Schema.Property] = []
    }
    let notes: [String: Note]
    let members = Members()
    let codingPath: [any CodingKey] = []
    let userInfo: [CodingUserInfoKey: Any] = [:]

    /// - Returns: The members of an object, with what its notes say. A type that is none is a mistake of whoever wrote it.
    static func members(of type: any Described.Type) -> [Schema.Property] {
        let recorder = MemberRecorder(notes: type.notes)
        do { _ = try type.init(from: recorder) } catch { fatalError("\(type) cannot be described by what it reads: \(error)") }
        let found = recorder.members.found
        if let stray = type.notes.keys.first(where: { name in !found.contains { $0.name == name } }) {
            fatalError("\(type) has a note on \(stray), which it does not read.")
        }
        let descriptions = FieldDescriptions.of(type)
        return found.map { .init($0.name, $0.schema, optional: $0.isOptional, $0.note ?? descriptions[$0.name]) }
    }

    func container<Key: CodingKey>(keyedBy type: Key.Type) throws -> KeyedDecodingContainer<Key> {
        KeyedDecodingContainer(Object<Key>(notes: notes, members: members))
    }
    func unkeyedContainer() throws -> any UnkeyedDecodingContainer { throw NotAnObject() }
    func singleValueContainer() throws -> any SingleValueDecodingContainer { throw NotAnObject() }
    struct NotAnObject: Error {}

    private struct Object<Key: CodingKey>: KeyedDecodingContainerProtocol {
        let notes: [String: Note]
        let members: Members
        let codingPath: [any CodingKey] = []
        let allKeys: [Key] = []

        private func note(_ key: Key, _ type: Any.Type, isOptional: Bool) throws -> Schema {
            let name = key.stringValue
            guard let schema = notes[name]?.schema ?? Schema(of: type) else { throw NotDescribed(member: name, type: "\(type)") }
            if !members.found.contains(where: { $0.name == name }) {
                members.found.append(.init(name, schema, optional: isOptional, notes[name]?.text))
            }
            return schema
        }

        func contains(_ key: Key) -> Bool { true }
        func decodeNil(forKey key: Key) throws -> Bool { false }
        func decode<Value: Decodable>(_ type: Value.Type, forKey key: Key) throws -> Value {
            try APICoding.decoder.decode(type, from: JSONEncoder().encode(note(key, type, isOptional: false).example))
        }

        // Each overload is needed: its default implementation calls `decode`, which records a required field.
        private func nothing<Value>(_ type: Value.Type, _ key: Key) throws -> Value? {
            _ = try note(key, type, isOptional: true)
            return nil
        }
        func decodeIfPresent<Value: Decodable>(_ type: Value.Type, forKey key: Key) throws -> Value? { try nothing(type, key) }
        func decodeIfPresent(_ type: Bool.Type, forKey key: Key) throws -> Bool? { try nothing(type, key) }
        func decodeIfPresent(_ type: String.Type, forKey key: Key) throws -> String? { try nothing(type, key) }
        func decodeIfPresent(_ type: Double.Type, forKey key: Key) throws -> Double? { try nothing(type, key) }
        func decodeIfPresent(_ type: Float.Type, forKey key: Key) throws -> Float? { try nothing(type, key) }
        func decodeIfPresent(_ type: Int.Type, forKey key: Key) throws -> Int? { try nothing(type, key) }
        func decodeIfPresent(_ type: Int8.Type, forKey key: Key) throws -> Int8? { try nothing(type, key) }
        func decodeIfPresent(_ type: Int16.Type, forKey key: Key) throws -> Int16? { try nothing(type, key) }
        func decodeIfPresent(_ type: Int32.Type, forKey key: Key) throws -> Int32? { try nothing(type, key) }
        func decodeIfPresent(_ type: Int64.Type, forKey key: Key) throws -> Int64? { try nothing(type, key) }
        func decodeIfPresent(_ type: UInt.Type, forKey key: Key) throws -> UInt? { try nothing(type, key) }
        func decodeIfPresent(_ type: UInt8.Type, forKey key: Key) throws -> UInt8? { try nothing(type, key) }
        func decodeIfPresent(_ type: UInt16.Type, forKey key: Key) throws -> UInt16? { try nothing(type, key) }
        func decodeIfPresent(_ type: UInt32.Type, forKey key: Key) throws -> UInt32? { try nothing(type, key) }
        func decodeIfPresent(_ type: UInt64.Type, forKey key: Key) throws -> UInt64? { try nothing(type, key) }

        func nestedContainer<Nested: CodingKey>(keyedBy type: Nested.Type, forKey key: Key) throws -> KeyedDecodingContainer<Nested> {
            throw NotAnObject()
        }
        func nestedUnkeyedContainer(forKey key: Key) throws -> any UnkeyedDecodingContainer { throw NotAnObject() }
        func superDecoder() throws -> any Decoder { throw NotAnObject() }
        func superDecoder(forKey key: Key) throws -> any Decoder { throw NotAnObject() }
    }

    struct NotDescribed: Error {
        var member: String
        var type: String
    }
}

extension Schema {
    /// Of a type that is described, or is one of Swift's own; nil for others.
    init?(of type: Any.Type) {
        switch type {
        case let type as any Described.Type: self = .reference(type)
        case let list as any ListLike.Type:
            guard let element = Schema(of: list.elementType) else { return nil }
            self = .list(element)
        case let map as any MapLike.Type:
            guard let value = Schema(of: map.valueType) else { return nil }
            self = .map(value)
        case is String.Type, is Secret.Type: self = .text()
        case is Bool.Type: self = .boolean
        case is UUID.Type: self = .uuid
        case is Date.Type: self = .date
        case is Data.Type: self = .secret
        case is WallTime.Type: self = .integer(minimum: nil)
        // What is counted here is never negative, whatever Swift's type allows.
        case is any BinaryInteger.Type: self = .unsigned
        case is any BinaryFloatingPoint.Type: self = .number
        default: return nil
        }
    }

    /// Some value that has this form.
    var example: JSONValue {
        switch self {
        case .text("uuid"?, _): "00000000-0000-4000-8000-000000000000"
        case .text("date-time"?, _): "2025-01-01T00:00:00Z"
        case .text("byte"?, _): ""
        case .text(_, let pattern?):
            .text(Self.exampleTexts.first { $0.range(of: pattern, options: .regularExpression) != nil } ?? "")
        case .text: "a"
        case .choice(let words): .text(words[0])
        case .integer(let minimum): .integer(max(minimum ?? 1, 1))
        case .number: .integer(1)
        case .boolean: false
        case .list: .list([])
        case .map, .anyObject: .object([:])
        case .object(let properties):
            .object(Dictionary(uniqueKeysWithValues: properties.filter { !$0.isOptional }.map { ($0.name, $0.schema.example) }))
        case .oneOf(let choices): choices[0].example
        case .reference(let type): type.schema.example
        }
    }
    /// One for each pattern of the API.
    private static let exampleTexts = [
        "a", "auto", "storage/arbitration", "192.0.2.1", "02:00:00:00:00:00", "fence_a", "http://a", "in drop",
    ]
}

private protocol ListLike { static var elementType: Any.Type { get } }
extension Array: ListLike { static var elementType: Any.Type { Element.self } }
private protocol MapLike { static var valueType: Any.Type { get } }
extension Dictionary: MapLike { static var valueType: Any.Type { Value.self } }

/// A JSON document as a value, for documents whose shape is decided at run time.
public enum JSONValue: Hashable, Sendable, Codable {
    case null
    case boolean(Bool)
    case integer(Int64)
    /// An unsigned 64-bit value, such as a size in QMP. Decoding uses this case only above `Int64.max`.
    case unsigned(UInt64)
    case number(Double)
    case text(String)
    case list([JSONValue])
    case object([String: JSONValue])

    /// Lists and objects in each other. Reading a value takes the longer the deeper it lies, and anybody may send one.
    public static let maximumDepth = 64

    /// The key of an `Int` in a decoder's `userInfo` that replaces ``maximumDepth``.
    public static var maximumDepthKey: CodingUserInfoKey {
        guard let key = CodingUserInfoKey(rawValue: "JSONValue.maximumDepth") else { preconditionFailure("Every string is a valid key.") }
        return key
    }

    /// - Throws: Also for a value that is nested too deeply.
    public init(from decoder: any Decoder) throws {
        let limit = decoder.userInfo[Self.maximumDepthKey] as? Int ?? Self.maximumDepth
        guard decoder.codingPath.count <= limit else {
            throw DecodingError.dataCorrupted(
                .init(codingPath: [], debugDescription: "The value is nested more than \(limit) levels deep."))
        }
        let container = try decoder.singleValueContainer()
        // The order matters: JSON has one kind of number, and whole ones should stay whole.
        if container.decodeNil() {
            self = .null
        } else if let value = try? container.decode(Bool.self) {
            self = .boolean(value)
        } else if let value = try? container.decode(Int64.self) {
            self = .integer(value)
        } else if let value = try? container.decode(UInt64.self) {
            self = .unsigned(value)
        } else if let value = try? container.decode(Double.self) {
            self = .number(value)
        } else if let value = try? container.decode(String.self) {
            self = .text(value)
        } else if let value = try? container.decode([JSONValue].self) {
            self = .list(value)
        } else {
            self = .object(try container.decode([String: JSONValue].self))
        }
    }

    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        switch self {
        case .null: try container.encodeNil()
        case .boolean(let value): try container.encode(value)
        case .integer(let value): try container.encode(value)
        case .unsigned(let value): try container.encode(value)
        case .number(let value): try container.encode(value)
        case .text(let value): try container.encode(value)
        case .list(let value): try container.encode(value)
        case .object(let value): try container.encode(value)
        }
    }

    /// A member of an object; nil for other values.
    public subscript(key: String) -> JSONValue? {
        guard case .object(let members) = self else { return nil }
        return members[key]
    }
}

extension JSONValue: ExpressibleByStringLiteral, ExpressibleByBooleanLiteral, ExpressibleByIntegerLiteral, ExpressibleByArrayLiteral,
    ExpressibleByDictionaryLiteral
{
    public init(stringLiteral value: String) { self = .text(value) }
    public init(booleanLiteral value: Bool) { self = .boolean(value) }
    public init(integerLiteral value: Int64) { self = .integer(value) }
    public init(arrayLiteral elements: JSONValue...) { self = .list(elements) }
    public init(dictionaryLiteral members: (String, JSONValue)...) { self = .object(Dictionary(members) { _, last in last }) }
}

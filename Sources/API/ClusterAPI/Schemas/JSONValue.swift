import Foundation

/// A JSON document as a value, for documents whose shape is decided at run time.
public indirect enum JSONValue: Hashable, Sendable, Codable, ExpressibleByStringLiteral, ExpressibleByBooleanLiteral {
    case null
    case boolean(Bool)
    case integer(Int64)
    case number(Double)
    case text(String)
    case list([JSONValue])
    case object([String: JSONValue])

    public init(stringLiteral value: String) { self = .text(value) }
    public init(booleanLiteral value: Bool) { self = .boolean(value) }

    /// Lists and objects in each other. Reading a value takes the longer the deeper it lies, and anybody may send one.
    public static let maximumDepth = 64

    /// - Throws: Also for what is nested deeper than ``maximumDepth``.
    public init(from decoder: any Decoder) throws {
        guard decoder.codingPath.count <= Self.maximumDepth else {
            throw DecodingError.dataCorrupted(
                .init(codingPath: [], debugDescription: "The value is nested more than \(Self.maximumDepth) levels deep."))
        }
        let container = try decoder.singleValueContainer()
        // The order matters: JSON has one kind of number, and whole ones should stay whole.
        if container.decodeNil() {
            self = .null
        } else if let value = try? container.decode(Bool.self) {
            self = .boolean(value)
        } else if let value = try? container.decode(Int64.self) {
            self = .integer(value)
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

extension JSONValue {
    /// The JSON form of a value.
    public init(encoding value: some Encodable) throws {
        self = try APICoding.decoder.decode(JSONValue.self, from: APICoding.encoder.encode(value))
    }

    /// The value of which this is the JSON form.
    public func decoded<Value: Decodable>(as type: Value.Type) throws -> Value {
        try APICoding.decoder.decode(Value.self, from: APICoding.encoder.encode(self))
    }
}

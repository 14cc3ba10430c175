/// What is one text in JSON, as it is for people.
public protocol WrittenAsText: LosslessStringConvertible, Codable {
    /// What to say of a text that is none: "is not a valid witness. Use auto, none, disk:ID or share:/PATH."
    static var mistake: String { get }
}

extension WrittenAsText {
    public init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        let text = try container.decode(String.self)
        guard let value = Self(text) else {
            throw DecodingError.dataCorruptedError(in: container, debugDescription: "\"\(text)\" \(Self.mistake)")
        }
        self = value
    }
    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(description)
    }
}

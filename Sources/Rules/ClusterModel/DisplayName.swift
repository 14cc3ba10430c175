import Foundation

/// The identifier of an object whose name users can spell freely (decision 0148).
///
/// The identifier is a function of the name. A name therefore finds its object without a lookup, and names that differ only in case
/// collide. Paths, commands and the log use only the identifier.
public protocol DerivedName: OperatorName {}

extension DerivedName {
    /// Derives the identifier from a name as a user has typed it. An identifier stands for itself.
    public init(_ text: String) throws(InvalidName) {
        guard let identifier = DisplayName.identifier(of: text) else {
            throw InvalidName(noun: Self.noun, text: text, rule: DisplayName.rule)
        }
        self.init(unchecked: identifier)
    }
}

/// A name as a user has typed it, if it differs from its identifier.
public struct DisplayName: Hashable, Sendable, Codable, CustomStringConvertible {
    /// The maximum number of Unicode scalars.
    public static let maximumLength = 128
    /// What a name must look like, for error messages.
    public static let rule =
        "use one line of 1 to \(maximumLength) characters with a letter or digit, without a slash, a leading hyphen, "
        + "or spaces at its ends"

    /// The name.
    public let description: String

    /// - Returns: nil if the text is an identifier, or no valid name.
    public init?(_ text: String) {
        guard !text.isDNSLabel, Self.identifier(of: text) != nil else { return nil }
        description = text
    }

    /// Decodes a single value. A field is decoded together with the field `name` beside it.
    public init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        guard let name = Self(try container.decode(String.self)) else {
            throw DecodingError.dataCorruptedError(in: container, debugDescription: "The display name is not valid: \(Self.rule).")
        }
        self = name
    }

    /// Encodes the name as a string.
    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(description)
    }

    /// Whether this name has an identifier.
    public func spells(_ name: some DerivedName) -> Bool { Self.identifier(of: description) == name.rawValue }

    /// Stored identifiers depend on this function, so its results must never change.
    static func identifier(of text: String) -> String? {
        if text.isDNSLabel { return text }
        let scalars = text.unicodeScalars
        guard scalars.count <= maximumLength, let first = scalars.first, let last = scalars.last, first != "-",
            !first.properties.isWhitespace, !last.properties.isWhitespace, !scalars.contains(where: { $0 == "/" || $0.changesLayout }),
            text.contains(where: { $0.isLetter || $0.isNumber })
        else { return nil }
        // Two names must not look the same. Some scripts and emoji need the joiners U+200C and U+200D.
        let invisible = scalars.filter { $0.properties.generalCategory == .format || $0 == "\u{a0}" || $0 == "\u{202f}" }
        guard invisible.allSatisfy({ $0 == "\u{200c}" || $0 == "\u{200d}" }) else { return nil }
        // The detour through uppercase also equates ß with ss, and the two forms of sigma.
        let folded = Array(text.uppercased().lowercased().decomposedStringWithCanonicalMapping.utf8)
        let hyphenated = String(decoding: folded.map { " _.".utf8.contains($0) ? UInt8(ascii: "-") : $0 }, as: UTF8.self)
        if hyphenated.isDNSLabel { return hyphenated }
        // The hash keeps names apart that differ only in the omitted characters. Otherwise, `web*` would select the VM `web`.
        let words = folded.filter { $0 < 0x80 }.split { !$0.isSmallLetterOrDigit }.map { String(decoding: $0, as: UTF8.self) }
        let stem = words.joined(separator: "-").prefix(32).split(separator: "-").joined(separator: "-")
        return (stem.isEmpty ? "id" : stem) + "-" + DifferenceHash.shortText(of: hyphenated)
    }
}

/// An identifier with the spelling that a user has given it.
public struct SpelledName<Name: DerivedName>: Hashable, Sendable, CustomStringConvertible {
    /// The identifier.
    public let name: Name
    /// The spelling; nil if it is the identifier.
    public let displayName: DisplayName?

    /// Parses a name as a user has typed it.
    public init(_ text: String) throws(InvalidName) { (name, displayName) = (try Name(text), DisplayName(text)) }

    /// Combines stored values. A spelling of another identifier is ignored.
    public init(_ name: Name, as displayName: DisplayName?) {
        (self.name, self.displayName) = (name, displayName?.spells(name) == true ? displayName : nil)
    }

    /// The name to show.
    public var description: String { displayName?.description ?? name.rawValue }
}

extension KeyedDecodingContainer {
    /// Decodes a display name, or takes it from the field `name`, in which a client can send the name as typed.
    ///
    /// Synthesized decoders use this overload. A display name that belongs to another identifier is dropped.
    public func decodeIfPresent(_ type: DisplayName.Type, forKey key: Key) throws -> DisplayName? {
        let stored = try decodeIfPresent(String.self, forKey: key).flatMap { DisplayName($0) }
        guard let nameKey = Key(stringValue: "name") else { return stored }
        guard let name = try decodeIfPresent(String.self, forKey: nameKey) else { return nil }
        return DisplayName(name) ?? stored.flatMap { DisplayName.identifier(of: $0.description) == name ? $0 : nil }
    }
}

extension Unicode.Scalar {
    /// Whether the scalar can break a line, move the cursor or reverse the direction of the text around it.
    var changesLayout: Bool {
        switch value {
        case ..<0x20, 0x7f...0x9f, 0x2028...0x202e, 0x2066...0x2069, 0xfeff, 0xfffe, 0xffff: true
        default: false
        }
    }
}

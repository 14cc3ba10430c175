/// A name an operator gives to a node or a virtual machine.
///
/// Lower-case letters, digits and hyphens, 1 to 63 characters, starting with a letter or digit: the rules of a DNS
/// label (RFC 1123 section 2.1), because nodes are host names and machine names end up in file and interface names.
public protocol OperatorName: Hashable, Sendable, Codable, Comparable, CustomStringConvertible {
    var rawValue: String { get }
    init(unchecked rawValue: String)
    init(_ text: String) throws(InvalidName)
    /// What is being named, for error messages: "node name", "virtual machine name".
    static var noun: String { get }
}

/// A name that breaks the rules of ``OperatorName``.
public struct InvalidName: Error, Hashable, CustomStringConvertible {
    public var noun: String
    public var text: String
    /// What it has to be like.
    public var rule: String
    public init(
        noun: String, text: String,
        rule: String = "use 1 to 63 lowercase letters, digits and hyphens, starting and ending with a letter or digit"
    ) {
        self.noun = noun
        self.text = text
        self.rule = rule
    }
    public var description: String { "\"\(text)\" is not a valid \(noun): \(rule)." }
}

extension OperatorName {
    /// - Throws: ``InvalidName`` that says which characters are allowed.
    public init(_ text: String) throws(InvalidName) { self.init(unchecked: try Self.checked(text)) }

    fileprivate static func checked(_ text: String) throws(InvalidName) -> String {
        guard text.isDNSLabel else { throw InvalidName(noun: Self.noun, text: text) }
        return text
    }

    public init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        let text = try container.decode(String.self)
        do { try self.init(text) } catch {
            throw DecodingError.dataCorruptedError(in: container, debugDescription: error.description)
        }
    }
    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(rawValue)
    }
    public var description: String { rawValue }
    public static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
}

extension String {
    /// Whether the text is a DNS label in lowercase.
    var isDNSLabel: Bool {
        let hyphen = UInt8(ascii: "-")
        return (1...63).contains(utf8.count) && utf8.first != hyphen && utf8.last != hyphen
            && utf8.allSatisfy { $0.isSmallLetterOrDigit || $0 == hyphen }
    }
}

/// The name of a host that is, or may become, a member of the cluster.
public struct NodeName: OperatorName {
    public let rawValue: String
    public init(unchecked rawValue: String) { self.rawValue = rawValue }
    public static var noun: String { "node name" }
}

/// The name of a virtual machine, unique in the cluster.
public struct VMName: DerivedName {
    public let rawValue: String
    public init(unchecked rawValue: String) { self.rawValue = rawValue }
    public static var noun: String { "VM name" }
}

/// The name of a machine's snapshot.
public struct SnapshotName: DerivedName {
    public let rawValue: String
    public init(unchecked rawValue: String) { self.rawValue = rawValue }
    public static var noun: String { "snapshot name" }
}

/// The name of an image that the cluster keeps.
public struct ImageName: DerivedName {
    public let rawValue: String
    public init(unchecked rawValue: String) { self.rawValue = rawValue }
    public static var noun: String { "image name" }
    /// Whether the image contains the VirtIO drivers for Windows: `virtio-win`, with or without a version.
    public var isDriverImage: Bool { rawValue.hasPrefix("virtio-win") }

    /// Under which an image stands among a machine's exports and attachments. No disk is called so: their names have no dot.
    public var attachmentKey: String { "image.\(rawValue)" }
}

/// A word by which machines are found. Upper-case letters mean the same as lower-case ones, which are kept.
public struct MachineTag: OperatorName {
    public let rawValue: String
    public init(unchecked rawValue: String) { self.rawValue = rawValue }
    public init(_ text: String) throws(InvalidName) { self.init(unchecked: try Self.checked(text.lowercased())) }
    public static var noun: String { "tag" }
}

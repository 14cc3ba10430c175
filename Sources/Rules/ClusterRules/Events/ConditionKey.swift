/// The part of a message that identifies a condition: its words, without measurements, times and generated identifiers.
///
/// "n2 has 412 MiB of free memory" and "n2 has 1.5 GiB of free memory" have the same key, but "n3 has 412 MiB of free memory" has another.
///
/// Rules of the replicated state compare these keys, so a change of the algorithm needs a new configuration level.
public struct ConditionKey: Hashable, Sendable {
    private var words: [[UInt8]] = []

    /// Extracts the key of a message.
    public init(_ message: String) {
        var isUnit = false
        for word in message.utf8.split(whereSeparator: { $0 <= UInt8(ascii: " ") }) {
            let parts = word.split { !Self.isAlphanumeric($0) }.map(Array.init)
            // The word after a number is its unit, or a noun whose plural depends on the number.
            if !isUnit { words += parts.filter { !Self.isVariable($0) } }
            isUnit = word.last.map(Self.isAlphanumeric) == true && parts.last.map(Self.isVariable) == true
        }
    }

    /// Whether two optional messages describe the same condition, or are both nil.
    public static func matches(_ first: String?, _ second: String?) -> Bool {
        first == second || first.map(Self.init) == second.map(Self.init)
    }

    private static func isVariable(_ part: [UInt8]) -> Bool {
        part.first.map(isDigit) == true || part.count >= 4 && part.allSatisfy { isDigit($0) || (0x61...0x66).contains($0 | 0x20) }
    }

    private static func isDigit(_ byte: UInt8) -> Bool { (0x30...0x39).contains(byte) }
    private static func isAlphanumeric(_ byte: UInt8) -> Bool { isDigit(byte) || (0x61...0x7a).contains(byte | 0x20) }
}

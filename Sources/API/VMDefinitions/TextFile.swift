public import Foundation

/// Text as editors save it.
public enum TextFile {
    /// - Throws: ``NotText`` with the first line that cannot be read.
    public static func text(of data: Data) throws(NotText) -> String {
        // YAML 1.2 section 5.2: a byte-order mark tells the encoding; without one the first character does, which is ASCII.
        switch (data.first, data.dropFirst().first) {
        case (0xfe?, 0xff?): return try utf16(data.dropFirst(2), isBigEndian: true)
        case (0xff?, 0xfe?): return try utf16(data.dropFirst(2), isBigEndian: false)
        case (0?, let second?) where second != 0: return try utf16(data, isBigEndian: true)
        case (let first?, 0?) where first != 0: return try utf16(data, isBigEndian: false)
        default: return try utf8(data.starts(with: [0xef, 0xbb, 0xbf]) ? data.dropFirst(3) : data)
        }
    }

    private static func utf8(_ data: Data) throws(NotText) -> String {
        if let text = String(validating: data, as: UTF8.self) { return text }
        let lines = data.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        throw NotText(line: 1 + (lines.firstIndex { String(validating: $0, as: UTF8.self) == nil } ?? 0))
    }

    private static func utf16(_ data: Data, isBigEndian: Bool) throws(NotText) -> String {
        let bytes = Array(data)
        let units: [UInt16] = stride(from: 0, to: bytes.count - 1, by: 2).map { place in
            let (first, second) = (UInt16(bytes[place]), UInt16(bytes[place + 1]))
            return isBigEndian ? first << 8 | second : second << 8 | first
        }
        guard bytes.count.isMultiple(of: 2), let text = String(validating: units, as: UTF16.self) else { throw NotText(line: 1) }
        return text
    }
}

/// Bytes that are no text, or text of a code page that nothing names.
public struct NotText: Error, Hashable, CustomStringConvertible {
    /// Counted from 1.
    public var line: Int
    public var description: String { "line \(line) is not valid UTF-8. Save the file as UTF-8." }
}

/// Characters that take no ink, and that YAML does not take for a space.
enum InvisibleCharacter {
    /// What is wrong with a line, nil when it holds none: `This line holds an invisible character, a no-break space (U+00A0) ...`.
    static func complaint(about text: some StringProtocol) -> String? {
        guard let found = text.unicodeScalars.first(where: isOne) else { return nil }
        let digits = String(found.value, radix: 16, uppercase: true)
        let code = "U+" + String(repeating: "0", count: max(0, 4 - digits.count)) + digits
        let name = found.properties.name.map { "\($0.lowercased()) (\(code))" } ?? code
        return "The line contains an invisible character: \(name). Delete it or replace it with a normal space."
    }

    static func isOne(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.properties.generalCategory {
        case .spaceSeparator: scalar != " "
        case .lineSeparator, .paragraphSeparator, .format: true
        case .control: !["\n", "\r", "\t"].contains(scalar)
        default: false
        }
    }
}

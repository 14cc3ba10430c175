import Foundation

/// An absolute path in a guest. A file name can contain any byte except NUL and the slash, so it is not always text.
public struct GuestPath: Hashable, Sendable, CustomStringConvertible {
    /// The Windows drive, such as `C:`; nil for a path that starts with a slash.
    public private(set) var drive: String?
    /// The names below the root directory.
    public private(set) var names: [[UInt8]]
    /// A final slash selects the directory that a symbolic link points to.
    private var hasFinalSlash: Bool

    private static let scheme = "file://"

    /// Parses `/etc/nginx`, `C:\Users`, or a percent-encoded URL such as `file:///caf%E9`. Returns nil for any other text.
    public init?(_ text: String) {
        var bytes = Array(text.utf8)
        if bytes.starts(with: Self.scheme.utf8) {
            guard let decoded = Self.percentDecoded(bytes.dropFirst(Self.scheme.utf8.count)) else { return nil }
            bytes = decoded
        }
        let (slash, backslash) = (UInt8(ascii: "/"), UInt8(ascii: "\\"))
        if let letter = String(decoding: bytes.prefix(3), as: UTF8.self).wholeMatch(of: /([A-Za-z]:)[\\\/]/)?.1 {
            drive = letter.uppercased()
            bytes = bytes.dropFirst(2).map { $0 == backslash ? slash : $0 }
        }
        guard bytes.first == slash, !bytes.contains(0) else { return nil }
        names = bytes.split(separator: slash).map(Array.init)
        hasFinalSlash = bytes.last == slash && !names.isEmpty
    }

    /// The text that ``init(_:)`` parses. It is a URL if it has control characters, ends with a space or is not UTF-8.
    public var description: String {
        let full = Array((drive ?? "").utf8) + bytes
        if let text = String(validating: full, as: UTF8.self), !full.contains(where: { $0 < 0x20 || $0 == 0x7f }),
            text.last?.isWhitespace != true
        {
            return text
        }
        let encoded = full.map { (0x21..<0x7f).contains($0) && $0 != 0x25 ? String(Unicode.Scalar($0)) : String(format: "%%%02X", $0) }
        return Self.scheme + encoded.joined()
    }

    /// The path without its drive.
    var bytes: [UInt8] { [UInt8(ascii: "/")] + (names + (hasFinalSlash ? [[]] : [])).joined(separator: [UInt8(ascii: "/")]) }

    func appending(_ name: [UInt8]) -> GuestPath {
        var child = self
        child.names.append(name)
        child.hasFinalSlash = false
        return child
    }

    private static func percentDecoded(_ text: ArraySlice<UInt8>) -> [UInt8]? {
        var (rest, bytes) = (text, [UInt8]())
        while var byte = rest.popFirst() {
            if byte == UInt8(ascii: "%") {
                let digits = rest.prefix(2).compactMap { Character(Unicode.Scalar($0)).hexDigitValue }
                guard digits.count == 2 else { return nil }
                byte = UInt8(digits[0] << 4 | digits[1])
                rest = rest.dropFirst(2)
            }
            bytes.append(byte)
        }
        return bytes
    }
}

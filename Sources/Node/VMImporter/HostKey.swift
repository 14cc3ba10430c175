import Crypto
import Foundation

/// A line of a `known_hosts` file, or of the output of ssh-keyscan(1).
struct HostKey: Hashable, Sendable {
    /// `HOST`, or `[HOST]:PORT`.
    let host: String
    let algorithm: String
    private let key: Data

    /// Parses all valid lines.
    static func parse(_ text: String) -> [HostKey] {
        text.split(whereSeparator: \.isNewline).compactMap { line -> HostKey? in
            let fields = line.split(separator: " ").map(String.init)
            guard fields.count >= 3, !fields[0].hasPrefix("#"), let key = Data(base64Encoded: fields[2]), !key.isEmpty else { return nil }
            return HostKey(host: fields[0].lowercased(), algorithm: fields[1], key: key)
        }
    }

    var line: String { "\(host) \(algorithm) \(key.base64EncodedString())\n" }

    /// The fingerprint in the form of `ssh-keygen -l`.
    var fingerprint: String { "SHA256:" + Data(SHA256.hash(data: key)).base64EncodedString().filter { $0 != "=" } }

    /// Accepts the fingerprint with or without its prefix, and a whole line of `ssh-keygen -l`.
    func matches(_ text: String) -> Bool {
        let digest = fingerprint.dropFirst("SHA256:".count)
        return text.split(whereSeparator: { $0.isWhitespace || $0 == ":" || $0 == "=" }).contains(digest)
    }
}

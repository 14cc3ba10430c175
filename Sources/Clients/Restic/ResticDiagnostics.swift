import Foundation

/// restic's standard error, in a form that is the same for all versions.
struct ResticDiagnostics {
    /// The lines that are not blank, without credentials. JSON errors are replaced by their message, and HTML pages by their title.
    let lines: [String]

    init(_ standardError: String) {
        struct ExitError: Decodable { var message: String }
        let text = standardError.split(whereSeparator: \.isNewline).map { line in
            guard line.hasPrefix("{"), let error = try? JSONDecoder().decode(ExitError.self, from: Data(line.utf8)) else {
                return String(line)
            }
            return error.message
        }
        .joined(separator: "\n")
        // The S3 client truncates long pages, so only the part up to the title is matched.
        let pageStart = #/(?is)<(?:\?xml|!doctype|html).{0,1024}?<title>([^<]*)</title>/#
        lines = Self.redacted(text).replacing(pageStart) { "\($0.1)\n" }
            .split(whereSeparator: \.isNewline).map(String.init).filter { !$0.allSatisfy(\.isWhitespace) }
    }

    /// Removes the credentials from all URLs in a text.
    static func redacted(_ text: String) -> String { text.replacing(#/://[^\s/]*@/#, with: "://") }

    /// The error that restic exited with.
    var fatalError: String? { lines.first { $0.hasPrefix("Fatal: ") }?.replacing("Fatal: ", with: "") }

    /// The cause of the last request that failed.
    var lastRequestError: String? {
        lines.reversed().lazy.compactMap {
            $0.firstMatch(of: #/\) (?:returned error, retrying after \S+|failed): (.+)/#).map { String($0.1) }
        }.first
    }

    /// Whether three attempts to open the repository have failed.
    ///
    /// restic 0.14 exits after the first. restic 0.18 keeps retrying, even after a rejected S3 login or for a missing bucket.
    var cannotOpenRepository: Bool { lines.count { $0.hasPrefix("Stat(<config/>) returned error") } >= 3 }

    /// Whether six attempts to write a lock have failed, as in a full repository. restic 0.18 keeps retrying for 15 minutes.
    var cannotWriteLock: Bool { lines.count { $0.hasPrefix("Save(<lock/") } >= 6 }
}

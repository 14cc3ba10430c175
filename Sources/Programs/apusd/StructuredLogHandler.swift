import Foundation
import Logging
import NodeContext
import Synchronization

/// One line an entry on standard error: time, level, message, then `key=value` pairs sorted by key; values with spaces are quoted.
///
/// Both people and log collectors read it (logfmt). The journal of systemd adds its own time; ours has milliseconds.
struct StructuredLogHandler: LogHandler {
    let label: String
    var logLevel = Logger.Level.info
    var metadata: Logger.Metadata = [:]
    var metadataProvider: Logger.MetadataProvider?

    init(label: String) { self.label = label }

    subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    func log(event: LogEvent) {
        let all = metadata.merging(event.metadata ?? [:]) { _, new in new }
        var line = "\(event.level.rawValue.uppercased()) \(event.message)"
        for (key, value) in all.sorted(by: { $0.key < $1.key }) { line += " \(key)=\(Self.quoted("\(value)"))" }
        guard let suppressed = Self.repeats.withLock({ $0.admit(line, metadata: all, at: Self.origin.duration(to: .now)) }) else { return }
        if suppressed > 0 { line += " suppressed=\(suppressed)" }
        FileHandle.standardError.write(Data("\(Date().formatted(Self.timeStyle)) \(line)\n".utf8))
    }

    private static let repeats = Mutex(LogRepeatFilter())
    private static let origin = ContinuousClock.now
    private static let timeStyle = Date.ISO8601FormatStyle(includingFractionalSeconds: true)

    /// One line whatever the value holds.
    private static func quoted(_ value: String) -> String {
        let needsQuotes = value.isEmpty || value.utf8.contains { $0 == 0x20 || $0 == 0x22 || $0 == 0x3d || $0 == 0x0a || $0 == 0x0d }
        guard needsQuotes else { return value }
        var quoted = "\""
        for character in value.unicodeScalars {
            switch character {
            case "\\": quoted += "\\\\"
            case "\"": quoted += "\\\""
            case "\n": quoted += "\\n"
            case "\r": quoted += "\\r"
            default: quoted.unicodeScalars.append(character)
            }
        }
        return quoted + "\""
    }
}

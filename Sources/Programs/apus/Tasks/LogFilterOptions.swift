import ArgumentParser
import ClusterModel
import Foundation

/// The filters of `apus events` and `apus audit`.
struct LogFilterOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp("Show only entries from this time on, such as 2h or \"yesterday 18:00\".", valueName: "time"), transform: start)
    var since: Date?
    @Option(help: ArgumentHelp("Show only entries up to this time.", valueName: "time"), transform: end) var until: Date?
    @Option(help: ArgumentHelp("Show only entries about this VM, node, volume or other object.", valueName: "name")) var object: String?
    /// `--user` belongs to the subcommand `events notify`.
    @Option(name: .customLong("by"), help: ArgumentHelp("Show only what this user has requested.", valueName: "user")) var user: String?

    var isSet: Bool { since != nil || until != nil || object != nil || user != nil }

    func validate() throws {
        if let since, let until, since > until { throw ValidationError("--since must not be later than --until.") }
    }

    /// A day or a minute means its start, whereas ``Moment`` returns its last second.
    private static func start(_ text: String) throws -> Date {
        if Quantity.duration(text, in: .seconds) != nil || (try? Date(text, strategy: .iso8601)) != nil { return try end(text) }
        return try (Moment.date(text + " 00:00", now: Date(), .current) ?? end(text)) - 59
    }

    /// A duration counts back from now. A day without a time means its end.
    private static func end(_ text: String) throws -> Date {
        if let seconds = Quantity.duration(text, in: .seconds) { return Date(timeIntervalSinceNow: -Double(seconds)) }
        guard let date = Moment.date(text, now: Date(), .current) else {
            throw ValidationError("Invalid time \"\(text)\". Use a value such as 2h, \"2026-12-24 18:00\", \"yesterday 18:00\" or 18:00.")
        }
        return date
    }
}

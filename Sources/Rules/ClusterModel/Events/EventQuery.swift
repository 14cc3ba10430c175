public import Foundation

/// The conditions that searches in the event log and in the audit log share. Comparisons ignore case.
public struct LogFilter: Sendable {
    private let since: Date?
    private let until: Date?
    private let words: [String]
    private let user: String?
    /// The name as typed, and the identifier that a VM with that name has.
    private let objectNames: Set<String>

    /// Creates a filter. Each condition that is nil or empty matches every entry.
    public init(since: Date?, until: Date?, object: String?, user: String?, text: String?) {
        func normalized(_ text: String?) -> String? {
            text.map { $0.trimmingCharacters(in: .whitespaces).lowercased() }.flatMap { $0.isEmpty ? nil : $0 }
        }
        (self.since, self.until, self.user) = (since, until, normalized(user))
        words = normalized(text)?.split(separator: " ").map(String.init) ?? []
        objectNames = Set([normalized(object), normalized(object).flatMap(DisplayName.identifier)].compactMap(\.self))
    }

    /// Whether an entry meets all conditions.
    ///
    /// - Parameters:
    ///   - objects: The names of everything that the entry is about.
    ///   - text: All text of the entry.
    public func matches(time: Date, user requester: String?, objects: () -> [String], text: () -> [String?]) -> Bool {
        guard time >= since ?? time, time <= until ?? time else { return false }
        if let user, !Self.aliases(of: requester?.lowercased() ?? "").contains(user) { return false }
        if !objectNames.isEmpty, !objects().contains(where: { objectNames.contains($0.lowercased()) }) { return false }
        guard !words.isEmpty else { return true }
        let all = text().compactMap(\.self).joined(separator: " ").lowercased()
        return words.allSatisfy { all.contains($0) }
    }

    /// Events call root "an administrator at NODE".
    private static func aliases(of requester: String) -> [String] {
        [requester] + requester.split(separator: " ").map(String.init) + (requester.hasPrefix("an administrator at ") ? ["root"] : [])
    }
}

/// A search in the event log of a node.
public struct EventQuery: Hashable, Sendable, Codable {
    /// The valid values of ``limit``.
    public static let limits = 1...5_000

    /// Earliest time.
    public var since: Date?
    /// Latest time.
    public var until: Date?
    /// Name of a VM, node, volume, rule set or other object that the event is about. Not case-sensitive.
    public var object: String?
    /// User who requested the operation. Not case-sensitive.
    public var user: String?
    /// Words that the message, the cause or the changes must contain. Not case-sensitive.
    public var text: String?
    /// Lowest severity.
    public var severity: ClusterEvent.Severity?
    /// Only events with a lower ID. Use the last ID of a reply to get the next page.
    public var before: UInt64?
    /// Maximum number of events, from 1 to 5000.
    public var limit: Int

    /// The fields that contain the names of objects.
    private static let objectFields = [
        "vm", "vms", "node", "nodes", "source", "destination", "previousName", "volume", "volumes", "disk", "image", "snapshot", "network",
        "ruleSet", "mapping", "share", "plan", "repository", "site", "rehearsal", "receiver", "user", "tag",
    ]

    /// Creates a query for the newest events.
    public init(limit: Int) { self.limit = limit }

    /// Returns the test for an event. It ignores ``limit``.
    public var predicate: @Sendable (ClusterEvent) -> Bool {
        let filter = LogFilter(since: since, until: until, object: object, user: user, text: text)
        return { [self] event in
            guard event.id < before ?? .max, event.severity >= severity ?? .information else { return false }
            return filter.matches(time: event.time.date, user: event.user) {
                Self.objects(of: event)
            } text: {
                [event.sentence, event.cause] + (event.changes ?? []).map(\.description)
            }
        }
    }

    private static func objects(of event: ClusterEvent) -> [String] {
        let fields = EventFields(event.fields ?? [:])
        // Notes, protection events and the events of early releases have names only in their text.
        let hasOnlyText = event.fields == nil || event.kind == .noted || fields["text"] != nil
        let words = hasOnlyText ? event.sentence.split { !$0.isLetter && !$0.isNumber && $0 != "-" }.map(String.init) : []
        return objectFields.flatMap(fields.list) + [event.machine?.rawValue].compactMap(\.self) + words
    }
}

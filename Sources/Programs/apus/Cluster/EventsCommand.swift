import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient

struct EventsCommand: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "events", abstract: "Show the cluster event log.",
        discussion: """
            Events have the same IDs and the same order on every node. With --follow, the command prints new events until you interrupt it \
            or its output is closed. A filter searches all events that the node has archived, and shows the newest 5000 matches.

            EXAMPLES
              apus events
              apus events --follow
              apus events --object web1 --since "yesterday 18:00"
              apus events --search "port 3389"
              apus events --note "Switch 2 is being replaced"
              apus events notify                 list webhook and email receivers
              apus events --json | jq -r '.[] | select(.severity == "error") | .sentence'
            """,
        subcommands: [NotifyCommand.self])
    @Flag(name: .shortAndLong, help: "Print new events as they occur.") var follow = false
    @Option(help: ArgumentHelp("Show only the events after this ID.", valueName: "number")) var after: UInt64 = 0
    @Option(help: ArgumentHelp("Add a note to the event log.", valueName: "text"))
    var note: String?
    @Option(help: ArgumentHelp("Show only events that contain these words in their message, cause or changes.", valueName: "words"))
    var search: String?
    @OptionGroup var filter: LogFilterOptions
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        if note != nil, follow || after > 0 || query != nil {
            throw ValidationError("--note cannot be combined with --follow, --after or a filter.")
        }
    }

    /// nil without a filter.
    private var query: EventQuery? {
        guard filter.isSet || search != nil else { return nil }
        var query = EventQuery(limit: EventQuery.limits.upperBound)
        (query.since, query.until, query.object, query.user, query.text) = (filter.since, filter.until, filter.object, filter.user, search)
        return query
    }

    private func events(from client: NodeClient) async throws -> [ClusterEvent] {
        guard let query else { return try await client.events(after: after) }
        let found = try await client.call(Endpoints.searchEvents, body: query)
        if found.count == query.limit { Console.warn(["Older matches are not shown. Narrow the search, for example with --until."]) }
        return found.reversed().filter { $0.id > after }
    }

    func run(asking client: NodeClient) async throws {
        if let note {
            let request = NoteEventRequest(sentence: note)
            try await client.call(Endpoints.noteEvent, body: request)
            return try show(request) { "The note was added to the event log. See: apus events" }
        }
        guard follow else {
            let events = try await events(from: client)
            let names = connection.json ? [:] : try await self.names(client)
            return try show(events) {
                events.isEmpty && query != nil ? "No event matches the filter." : Self.text(events, names, after: after)
            }
        }
        let names = try await self.names(client)
        let matches = query?.predicate
        try await Reader.whilePresent {
            for try await event in try await client.follow(Endpoints.followEvents, after) where matches?(event) != false {
                if connection.json { try Console.print(json: event) } else { Console.print(Self.line(event, names)) }
            }
        }
    }

    private func names(_ client: NodeClient) async throws -> [NodeID: NodeName] {
        Dictionary(try await client.clusterStatus().nodes.map { ($0.id, $0.name) }, uniquingKeysWith: { first, _ in first })
    }

    static func text(_ events: [ClusterEvent], _ names: [NodeID: NodeName], after: UInt64 = 0) -> String {
        var table = Table(">ID", "TIME", "SEVERITY", "NODE", "EVENT")
        for event in events {
            table.add(
                String(event.id), time(event), event.severity.rawValue, event.node.map { names[$0]?.rawValue ?? "\($0)" }, words(event))
        }
        return table.text(none: after == 0 ? "The event log is empty." : "There are no events after event \(after).")
    }

    static func line(_ event: ClusterEvent, _ names: [NodeID: NodeName]) -> String {
        "\(event.id)  \(time(event))  \(event.severity.rawValue)  \(event.node.map { names[$0]?.rawValue ?? "\($0)" } ?? "-")  \(words(event))"
    }

    private static func words(_ event: ClusterEvent) -> String {
        let changes = event.changes.map { " Changes: " + $0.map(\.description).joined(separator: "; ") + "." }
        return event.sentence + (changes ?? "") + (event.cause.map { " Cause: \($0)" } ?? "")
    }

    private static func time(_ event: ClusterEvent) -> String {
        Date(timeIntervalSince1970: Double(event.time.rawValue) / 1_000).formatted(.iso8601)
    }
}

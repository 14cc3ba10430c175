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
            or its output is closed.

            EXAMPLES
              apus events
              apus events --follow
              apus events --note "Switch 2 is being replaced"
              apus events notify                 list webhook and email receivers
              apus events --json | jq -r '.[] | select(.severity == "error") | .sentence'
            """,
        subcommands: [NotifyCommand.self])
    @Flag(name: .shortAndLong, help: "Print new events as they occur.") var follow = false
    @Option(help: ArgumentHelp("Show only the events after this ID.", valueName: "number")) var after: UInt64 = 0
    @Option(help: ArgumentHelp("Add a note to the event log.", valueName: "text"))
    var note: String?
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        if note != nil, follow || after > 0 { throw ValidationError("--note cannot be combined with --follow or --after.") }
    }

    func run(asking client: NodeClient) async throws {
        if let note {
            let request = NoteEventRequest(sentence: note)
            try await client.call(Endpoints.noteEvent, body: request)
            return try show(request) { "The note was added to the event log. See: apus events" }
        }
        guard follow else {
            let events = try await client.events(after: after)
            let names = connection.json ? [:] : try await self.names(client)
            return try show(events) { Self.text(events, names, after: after) }
        }
        let names = try await self.names(client)
        try await Reader.whilePresent {
            for try await event in try await client.follow(Endpoints.followEvents, after) {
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
        event.cause.map { "\(event.sentence) Cause: \($0)" } ?? event.sentence
    }

    private static func time(_ event: ClusterEvent) -> String {
        Date(timeIntervalSince1970: Double(event.time.rawValue) / 1_000).formatted(.iso8601)
    }
}

import ArgumentParser
import ClusterAPI
import ClusterModel
import NodeClient
import ValidationReport

struct AuditCommand: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "audit", abstract: "Show who changed something or read guest data, newest first.",
        discussion: """
            Each node records the requests that it receives. The command warns if the records of a node are missing.

            EXAMPLES
              apus audit
              apus audit anna web1 --limit 200
              apus audit --by anna --object web1 --since "yesterday 18:00"
            """)
    @Argument(help: "Show only records that contain all of these words.") var words: [String] = []
    @Option(help: ArgumentHelp("The maximum number of records to show.", valueName: "number")) var limit = 50
    @OptionGroup var filter: LogFilterOptions
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        guard AuditQuery.limits.contains(limit) else {
            throw ValidationError("--limit must be between 1 and \(AuditQuery.limits.upperBound).")
        }
    }

    func run(asking client: NodeClient) async throws {
        var query = AuditQuery(text: words.joined(separator: " "), limit: limit)
        (query.since, query.until, query.object, query.user) = (filter.since, filter.until, filter.object, filter.user)
        let report = try await client.call(Endpoints.auditLog, body: query)
        Console.warn(report.warnings)
        try show(report) {
            var table = Table("TIME", "USER", "ADDRESS", "NODE", "RESULT", "REQUEST", "ACTION", "OBJECT")
            for record in report.records {
                table.add(
                    Units.time(record.time), record.user, record.address, record.node?.rawValue, record.result, visibleText(record.request),
                    visibleText(record.action), record.object.map(visibleText))
            }
            return table.text(none: "No records found.")
        }
    }
}

import ArgumentParser
import ClusterModel
import Foundation
import NodeClient

struct MigrationCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "migration", abstract: "Show running and finished migrations.",
        discussion: """
            EXAMPLES
              apus migration list
              apus vm migrate web --to n2
            """,
        subcommands: [List.self])

    struct List: RemoteCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "List the running migrations and the last 100 finished ones, newest first.",
            discussion: """
                DOWNTIME (blackout) is how long the guest was paused. GAP is the longest interruption that its network peers saw.

                EXAMPLES
                  apus migration list
                  apus migration list --json | jq '.[0].record'
                """)
        @OptionGroup var connection: ConnectionOptions

        func run(asking client: NodeClient) async throws {
            let migrations = try await client.migrations()
            try show(migrations) { Self.text(migrations, now: Date()) }
        }

        static func text(_ migrations: [MigrationStatus], now: Date) -> String {
            var table = Table("VM", "KIND", "FROM", "TO", "STATE", "STARTED", ">TOTAL", ">DOWNTIME", ">GAP", ">SENT")
            for migration in migrations {
                let record = migration.record
                table.add(
                    migration.order.vm.rawValue, MigrationText.kind(of: migration.order), migration.source.rawValue,
                    migration.order.target, record?.outcome.rawValue ?? migration.progress.phase.rawValue,
                    record.map { "\(Units.milliseconds(max(0, now.timeIntervalSince($0.startedAt)) * 1_000)) ago" } ?? "now",
                    Units.milliseconds(record?.totalMilliseconds ?? migration.progress.elapsedMilliseconds),
                    record?.blackoutMilliseconds.map(Units.milliseconds), record?.visibleGapMilliseconds.map(Units.milliseconds),
                    Units.bytes(record?.transferredBytes ?? migration.progress.transferredBytes))
            }
            return table.text(none: "No VM has been migrated yet.")
        }
    }
}

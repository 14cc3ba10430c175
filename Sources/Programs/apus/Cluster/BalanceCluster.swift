import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient

struct BalanceCluster: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "balance", abstract: "Recommend migrations that balance the load across the nodes.",
        discussion: """
            The command recommends as few migrations as possible and shows the reason for each. With --apply, it live-migrates the VMs one \
            at a time. To balance continuously, use `apus cluster auto-balance`.

            EXAMPLES
              apus cluster balance
              apus cluster balance --apply
            """)
    @Flag(help: "Run the recommended migrations.") var apply = false
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let moves = try await client.call(Endpoints.balance)
        try show(moves) {
            moves.isEmpty
                ? "The cluster is balanced. No migrations are needed."
                : moves.map { "\($0.machine): \($0.from) -> \($0.to). \($0.reason)" }.joined(separator: "\n")
        }
        guard apply else { return }
        var hasFailed = false
        for move in moves {
            let order = MigrationOrder(vm: move.machine, from: move.from, destination: move.to, kind: .live)
            let id = try await client.startMigration(order).id
            let last = try await client.follower.stream(else: "\(move.machine): the result of the migration is unknown.") {
                try await client.followMigration(id)
            } until: {
                $0.record != nil
            }
            if let record = last.record { Console.progress(record.message + "\n") }
            hasFailed = hasFailed || last.record?.outcome != .completed
        }
        if hasFailed { throw CommandFailure(exitCode: 1) }
    }
}

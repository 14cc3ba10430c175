import ArgumentParser
import ClusterAPI
import ClusterModel
import NodeClient

struct AutoBalanceCommand: RemoteCommand {
    enum Mode: String, CaseIterable, ExpressibleByArgument { case on, off }

    static let configuration = CommandConfiguration(
        commandName: "auto-balance", abstract: "Show or change the settings of automatic balancing.",
        discussion: """
            Automatic balancing live-migrates VMs off a node whose CPU or memory use stays above a threshold. It is off by default, with \
            thresholds of 80% for 5 minutes. Settings that you omit keep their value. To exclude a VM, run: apus vm set NAME balance=no

            EXAMPLES
              apus cluster auto-balance
              apus cluster auto-balance on
              apus cluster auto-balance --cpu 70 --memory 90 --for 10min
            """)
    @Argument(help: "Turn automatic balancing on or off.") var mode: Mode?
    @Option(help: ArgumentHelp("The CPU threshold. 100 ignores CPU use.", valueName: "percent")) var cpu: Int?
    @Option(help: ArgumentHelp("The threshold for committed memory. 100 ignores memory.", valueName: "percent")) var memory: Int?
    @Option(
        name: .customLong("for"), help: ArgumentHelp("How long a node must stay above a threshold.", valueName: "time"),
        transform: Units.parseMilliseconds)
    var milliseconds: Int?
    @OptionGroup var connection: ConnectionOptions

    private var change: BalancingChange {
        BalancingChange(
            isEnabled: mode.map { $0 == .on }, cpuPercent: cpu, memoryPercent: memory, sustainedSeconds: milliseconds.map { $0 / 1_000 })
    }

    func validate() throws { if let mistake = change.mistake { throw ValidationError(mistake) } }

    func run(asking client: NodeClient) async throws {
        let settings =
            change == BalancingChange()
            ? try await client.call(Endpoints.balancing) : try await client.call(Endpoints.setBalancing, body: change)
        try show(settings) {
            Table.list([
                ("Automatic balancing", settings.isEnabled ? "on" : "off"), ("CPU threshold", Self.threshold(settings.cpuPercent)),
                ("Memory threshold", Self.threshold(settings.memoryPercent)), ("Sustained for", "\(settings.sustainedSeconds) s"),
            ])
        }
    }

    private static func threshold(_ percent: Int) -> String { percent == 100 ? "ignored" : "\(percent)%" }
}

import ArgumentParser
import ClusterAPI
import ClusterModel
import NodeClient

struct WhatIfCommand: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "what-if", abstract: "Show what would happen to each VM if nodes failed now.",
        discussion: """
            The command assumes that the nodes lose power at the same time, and applies the quorum and failover rules to the current \
            state. It changes nothing. The exit code is 1 if the cluster would lose quorum, a VM would stay down, or a result is unknown.

            EXAMPLES
              apus cluster what-if n2
              apus cluster what-if n2 n3
            """)
    @Argument(help: ArgumentHelp("The nodes that fail.", valueName: "node"), completion: Completions.nodes, transform: NodeName.parse)
    var nodes: [NodeName]
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let forecast = try await client.call(Endpoints.whatIf, body: WhatIfRequest(nodes: nodes))
        try show(forecast) {
            var table = Table("VM", "NODE", "RESULT", "DETAILS")
            for outcome in VMForecast.Outcome.allCases {
                for vm in forecast.machines where vm.outcome == outcome {
                    table.add(vm.name.rawValue, vm.node.rawValue, Self.result(of: vm), vm.reason)
                }
            }
            return forecast.summary + "\n\n" + table.text(none: "There are no VMs.")
        }
        if !forecast.hasQuorum || forecast.machines.contains(where: { $0.outcome == .down || $0.outcome == .unknown }) {
            throw CommandFailure()
        }
    }

    private static func result(of vm: VMForecast) -> String {
        switch vm.outcome {
        case .down: "stays down"
        case .unknown: "unknown"
        case .pauses: "is paused"
        case .restarts: "\(vm.keepsMemory ? "continues" : "restarts") on \(vm.destination?.rawValue ?? "another node")"
        case .stays: "keeps running"
        case .stopped: "already stopped"
        }
    }
}

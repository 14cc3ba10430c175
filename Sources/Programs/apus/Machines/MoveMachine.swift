import ArgumentParser
import ClusterAPI
import ClusterModel
import NodeClient

struct MoveMachine: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "move", abstract: "Move a stopped or saved VM to another node.",
        discussion: """
            The VM is not started, and its disks stay on their volumes. For a running VM, use `apus vm migrate`.

            EXAMPLES
              apus vm move web              select the best other node
              apus vm move web --to n2
            """)
    @Argument(help: "The name of the VM.", completion: Completions.machines, transform: VMName.parse) var name: VMName
    @Option(
        name: .customLong("to"), help: ArgumentHelp("The destination. (default: the best other node for the VM)", valueName: "node"),
        completion: Completions.nodes, transform: NodeName.parse)
    var destination: NodeName?
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let status = try await client.call(Endpoints.moveMachine, name, body: MoveMachineRequest(node: destination))
        try show(status) { "\(name) is \(status.displayState)\(status.owner.map { " on \($0)" } ?? "")." }
    }
}

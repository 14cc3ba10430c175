import ArgumentParser
import ClusterAPI
import ClusterModel
import NodeClient

struct FenceNode: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "fence", abstract: "Fence an isolated node, so that its VMs restart on other nodes.",
        discussion: """
            An isolated node can access the volumes but cannot reach the cluster, and keeps its VMs running. Fencing stops those VMs as a \
            power failure would. Use this command if you cannot repair the cluster network soon and need to manage the VMs. Run it on a \
            node that has quorum.

            EXAMPLE
              apus node fence n2
            """)
    @Argument(help: "The node.", completion: Completions.nodes, transform: NodeName.parse) var node: NodeName
    @Flag(help: "Do not ask for confirmation.") var yes = false
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        if !yes, try await client.clusterStatus().nodes.contains(where: { $0.name == node && $0.state == .isolated }) {
            let warning = "The VMs on \(node) are still running. Fencing reboots them on other nodes."
            Console.complain(warning)
            try Question(text: "Fence \(node)?", refusal: "\(node) was not fenced.", warning: warning).confirm()
        }
        try await follow(try await client.call(Endpoints.fenceNode, node), asking: client)
    }
}

import ArgumentParser
import ClusterModel
import NodeClient

struct NodeCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "node", abstract: "The hosts of the cluster.",
        discussion: """
            EXAMPLES
              apus node setup                    on a host that is no node yet
              apus node list
              apus node token                    on a node that shall join: prints the word that lets it in
              apus node add WORD                 on a member: takes that node in
              apus node pause n1 --drain         before work on the host: its machines leave it
              apus node resume n1
              apus node evict n3
            """,
        subcommands: [
            SetUpNode.self, List.self, NodeToken.self, AddNode.self, EvictNode.self, PauseNode.self, ResumeNode.self, StopNode.self,
            StartNode.self,
            FenceNode.self, NodeFencing.self, NodeNetwork.self, ConfirmNodeOff.self,
        ])

    struct List: RemoteCommand {
        static let configuration = CommandConfiguration(
            abstract: "Every node, whether it answers, and what it has to offer.",
            discussion: """
                ACCELERATION is found by starting a tiny guest on the node: kvm runs guests at the speed of the host, tcg \
                translates them and is many times slower. The coordinator is the node that allocates disk space.

                EXAMPLES
                  apus node list
                  apus node list --json | jq -r '.[] | select(.problem) | .name'
                """)
        @OptionGroup var connection: ConnectionOptions

        func run(asking client: NodeClient) async throws {
            let nodes = try await client.nodes()
            try show(nodes) { Self.text(nodes) }
        }

        static func text(_ nodes: [NodeStatus]) -> String {
            var table = Table("NAME", "ADDRESS", "STATE", ">MEMORY", ">FREE", ">PROMISED", ">MACHINES", "ACCELERATION", "QEMU", "ROLE")
            for node in nodes {
                let facts = node.facts
                table.add(
                    node.name.rawValue, node.address, facts == nil && node.state != .isolated ? "no answer" : node.state?.rawValue ?? "up",
                    facts.map { Units.mebibytes($0.memoryTotalMiB) }, facts.map { Units.mebibytes($0.memoryAvailableMiB) },
                    facts?.memoryPromisedMiB.map { Units.mebibytes($0) },
                    facts.map { String($0.machinesRunning) },
                    facts.map { $0.acceleration.rawValue + ($0.accelerationProblem == nil ? "" : " (failed)") }, facts?.qemuVersion,
                    node.isCoordinator ? "coordinator" : nil)
            }
            let problems = nodes.compactMap { node in node.problem.map { "\(node.name): \($0)" } }
            // TCG is slow; why it is used is the first thing an administrator asks.
            let slow = nodes.compactMap { node in
                node.facts.flatMap { facts in
                    facts.acceleration == .tcg || facts.accelerationProblem != nil
                        ? "\(node.name): \(facts.accelerationEvidence)"
                        : facts.vhostNetProblem.map { "\(node.name): vhost-net is not used: \($0)." }
                }
            }
            let quarantined = nodes.filter { $0.state == .quarantined }.map {
                "\($0.name): It was lost three times within an hour, and gets no machines until you agree: apus node resume \($0.name)"
            }
            let isolated = nodes.filter { $0.state == .isolated }.map {
                "\($0.name): It is cut off from the cluster, and its VMs keep running. See: apus cluster status"
            }
            return ([table.text(none: "No node is configured.")] + isolated + quarantined + slow + problems).joined(separator: "\n")
        }
    }
}

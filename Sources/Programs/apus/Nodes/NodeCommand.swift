import ArgumentParser
import ClusterModel
import NodeClient

struct NodeCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "node", abstract: "Manage the nodes of the cluster.",
        discussion: """
            EXAMPLES
              apus node setup                    set up this host as a node
              apus node list
              apus node token                    on the new node: create a join token
              apus node add TOKEN                on a cluster node: add the new node
              apus node pause n1 --drain         migrate all VMs off n1 for maintenance
              apus node resume n1
              apus node evict n3
            """,
        subcommands: [
            SetUpNode.self, List.self, NodeToken.self, AddNode.self, EvictNode.self, PauseNode.self, ResumeNode.self, StopNode.self,
            StartNode.self,
            FenceNode.self, NodeFencing.self, NodeNetwork.self, ConfirmNodeOff.self, NodeConsole.self,
        ])

    struct List: RemoteCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "List the nodes with their state and resources.",
            discussion: """
                Apus detects ACCELERATION by starting a small test guest on the node. kvm runs guests at native speed. tcg emulates the \
                CPU and is many times slower. The coordinator is the node that allocates disk space.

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
            var table = Table("NAME", "ADDRESS", "STATE", ">MEMORY", ">FREE", ">COMMITTED", ">VMS", "ACCELERATION", "QEMU", "ROLE")
            for node in nodes {
                let facts = node.facts
                table.add(
                    node.name.rawValue, node.address,
                    facts == nil && node.state != .isolated ? "unreachable" : node.state?.rawValue ?? "up",
                    facts.map { Units.mebibytes($0.memoryTotalMiB) }, facts.map { Units.mebibytes($0.memoryAvailableMiB) },
                    facts?.memoryPromisedMiB.map { Units.mebibytes($0) },
                    facts.map { String($0.machinesRunning) },
                    facts.map { $0.acceleration.rawValue + ($0.accelerationProblem == nil ? "" : " (failed)") }, facts?.qemuVersion,
                    node.isCoordinator ? "coordinator" : nil)
            }
            let problems = nodes.compactMap { node in node.problem.map { "\(node.name): \($0)" } }
            let reclaimable = nodes.compactMap { node -> String? in
                guard let size = node.facts?.memoryReclaimableMiB, size > 0 else { return nil }
                return
                    "\(node.name): In addition to the free memory, \(Units.mebibytes(size)) can be reclaimed from VMs with dynamic memory."
            }
            // TCG is slow; why it is used is the first thing an administrator asks.
            let slow = nodes.compactMap { node in
                node.facts.flatMap { facts in
                    facts.acceleration == .tcg || facts.accelerationProblem != nil
                        ? "\(node.name): \(facts.accelerationEvidence)"
                        : facts.vhostNetProblem.map { "\(node.name): vhost-net is not used: \($0)." }
                }
            }
            let quarantined = nodes.filter { $0.state == .quarantined }.map {
                "\($0.name): Quarantined after three failures within an hour. To end the quarantine now, run: apus node resume \($0.name)"
            }
            let isolated = nodes.filter { $0.state == .isolated }.map {
                "\($0.name): Isolated from the cluster. Its VMs keep running. See: apus cluster status"
            }
            return ([table.text(none: "No node is configured.")] + isolated + quarantined + reclaimable + slow + problems).joined(
                separator: "\n")
        }
    }
}

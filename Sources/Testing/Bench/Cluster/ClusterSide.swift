import ClusterAPI
import ClusterModel
import Executors
import Foundation
import Lab
import NodeClient
import Processes

/// Apus in a lab as a cluster: nodes with Corosync, `apusd`, and a SAN, formed by the calls that an administrator's commands make.
struct ClusterSide: Sendable {
    let lab: Lab
    var name: String { "apus \(ApusVersion.current)" }

    static func up(_ tools: LabTools, prefix: String, nodes: Int) async throws -> ClusterSide {
        try await up(tools, LabDescription(prefix: prefix, nodeCount: nodes), witness: .auto)
    }

    static func up(_ tools: LabTools, _ description: LabDescription, witness: WitnessChoice) async throws -> ClusterSide {
        let (prefix, nodes) = (description.prefix, description.nodeCount)
        let lab = try await LabBuilder(description, tools: tools, nodes: .unjoined).up()
        try await lab.formCluster(witness: witness)
        let side = ClusterSide(lab: lab)
        do {
            try await side.waitUntilWhole(seconds: max(60, 6 * nodes))
        } catch let error as APIError { throw BenchError("The cluster of lab \(prefix) was not formed: \(error.message)") }
        return side
    }

    func client(_ node: String) throws -> NodeClient { try lab.node(node).client }

    /// Returns when every node sees every other one, may change things, has its vote, and knows who holds the witness, if there is one.
    func waitUntilWhole(seconds: Int = 60) async throws {
        var last = "nothing"
        var timeout: BenchError { BenchError("The cluster is not healthy after \(seconds) s: \(last)") }
        try await poll(within: .seconds(seconds), every: .milliseconds(200), else: timeout) { () -> Bool in
            last = try await whatIsMissing()
            return last.isEmpty
        }
    }

    private func whatIsMissing() async throws -> String {
        for node in lab.nodes {
            let report: ClusterStatusReport
            do { report = try await client(node.name.rawValue).clusterStatus() } catch let error as APIError {
                return "\(node.name) does not respond: \(error.message)"
            }
            guard report.isOpen else { return "\(node.name): \(report.configuration)" }
            // A benchmark takes a node down more often than a good one goes.
            if let node = report.nodes.first(where: { $0.state == .quarantined }) {
                try await client(node.name.rawValue).call(Endpoints.resumeNode, node.name, body: ResumeNodeRequest(failback: false))
                return "\(node.name) was resumed and does not accept VMs yet"
            }
            guard report.nodes.count == lab.nodes.count, report.nodes.allSatisfy({ $0.isPresent && $0.votes > 0 && $0.state == .up }) else {
                return "\(node.name) reports missing nodes or votes"
            }
            if let witness = report.witness, witness.votes > 0, witness.holder == nil || witness.problem != nil {
                return "\(node.name) cannot determine the witness holder: \(witness.problem ?? "no node holds it")"
            }
        }
        return ""
    }

    /// The node that holds the witness.
    func holder() async throws -> NodeName {
        guard let holder = try await client("n1").clusterStatus().witness?.holder else { throw BenchError("No node holds the witness.") }
        return holder
    }

    /// The node that gives changes of the configuration their order.
    func leader() async throws -> NodeName {
        guard let leader = try await client("n1").clusterStatus().leader else { throw BenchError("The cluster has no leader.") }
        return leader
    }

    /// Makes sure that the replicas lie on a disk.
    ///
    /// - Throws: ``BenchError`` when it is memory: nothing is made durable there, so there is nothing to compare.
    func requireDisk() async throws {
        let path = try lab.node("n1").stateFolder
        let said = try await hostCommand(["stat", "-f", "-c", "%T", path], seconds: 5).output
        let kind = said.trimmingCharacters(in: .whitespacesAndNewlines)
        guard !["tmpfs", "ramfs"].contains(kind) else {
            throw BenchError("\(path) is on a RAM file system, so sync times cannot be measured there.")
        }
    }
}

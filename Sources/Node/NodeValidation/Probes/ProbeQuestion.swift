import ClusterModel
import Foundation
import Logging
import NodeContext
import NodeHost
import NodeStorage

/// Something that a node is asked to look at or to try for a validation. It crosses the API as JSON, its evidence too.
///
/// The value holds what the node must know for it. What the evidence means is judged by whoever asked: a node only tells what it saw.
protocol ProbeQuestion: Codable, Sendable {
    associatedtype Evidence: Codable & Sendable
    /// Under this name the node knows the question: lower-case letters and hyphens, never changed.
    static var name: String { get }
    /// On the node that is asked. Has a deadline of its own, ends when it is cancelled, and gives to ``ProbeContext/held`` whatever must be taken
    /// back when nobody asks any more.
    func answer(_ context: ProbeContext) async throws -> Evidence
}

/// Of questions that are orders: it was done.
struct Done: Codable, Sendable {}

/// What a probe may use of its node.
struct ProbeContext: Sendable {
    let run: UUID
    let node: NodeName
    let configuration: NodeSettings
    /// This node's addresses, the second cluster network included.
    let addresses: LocalAddresses
    let host: HostCapabilities
    let storage: StorageAccess
    let held: ProbeResources
    let traces: ProbeTraces
    let guests: ProbeGuests
    /// Machines that this node owns or receives.
    let machines: @Sendable () async throws -> [VMStatus]
    /// Queries the facts of all nodes.
    let nodes: @Sendable () async throws -> [NodeStatus]
    let peers: Peers
    let cluster: ClusterContext
    let networks: HostNetworks
    let backendHealth: BackendHealth
    let logger: Logger
}

/// Ends the run on the node: whatever its probes still hold is given back.
struct FinishQuestion: ProbeQuestion {
    struct Evidence: Codable, Hashable, Sendable {
        /// What had to be given back, in clauses: "closed the UDP listener on 10.0.0.1 port 5405".
        var givenBack: [String]
        /// What could not be given back and why, in sentences.
        var problems: [String]
    }
    static let name = "finish"

    func answer(_ context: ProbeContext) async throws -> Evidence { await context.held.giveBack(run: context.run) }
}

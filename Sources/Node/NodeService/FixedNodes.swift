import ClusterAPI
import ClusterModel
import Foundation
import Membership
import NodeClient
import NodeContext
import SharedDisks

// A fixed list of nodes: `cluster` and `nodes` stand in node.yaml. There is no replicated configuration and no quorum.
// ``DiskOwnership`` takes the place of the configuration.

/// What a node with a fixed list answers about its cluster: nothing can be changed but by editing node.yaml.
struct FixedNodes: NodePart, EndpointCaller, ReplicatedOperations {
    let configuration: NodeConfiguration

    private var refusal: APIError {
        error(
            .refused,
            "\(node) has a fixed list of nodes in its node.yaml. To create a cluster with a replicated configuration, remove "
                + "cluster: and nodes:, set addresses:, and restart apusd.")
    }

    func membership() async throws(APIError) -> Membership {
        Membership(
            node: node, state: .fixed, cluster: configuration.cluster, clusterID: nil,
            note: "The nodes are listed in node.yaml. There is no replicated configuration.")
    }
    func call<Body, Reply>(_: Endpoint<Body, Reply>, _: [String], body: Body?) throws(APIError) -> Reply { throw refusal }
    func follow<Value>(_: Endpoint<NoContent, Value>, _: String) throws(APIError) -> AsyncThrowingStream<Value, any Error> { throw refusal }
}

import ClusterModel
import Lab
import NodeClient
// Every lab test waits and uses temporary files.
@_exported import TestSupport

/// The first two nodes of every lab.
public let (n1, n2) = (NodeName(unchecked: "n1"), NodeName(unchecked: "n2"))

/// Returns the other of the first two nodes.
public func other(_ node: NodeName) -> NodeName { node == n1 ? n2 : n1 }

/// The base of the fixtures that wrap a lab.
public protocol LabStage: Sendable {
    var lab: Lab { get }
    /// Returns a client of a node's local API. The default is a new client with a timeout of 60 s.
    func client(of node: NodeName) throws -> NodeClient
}

extension LabStage {
    public static var n1: NodeName { LabTesting.n1 }
    public static var n2: NodeName { LabTesting.n2 }
    /// The nodes that run the VMs of the tests.
    public static var nodes: [NodeName] { [n1, n2] }

    public func node(_ name: NodeName) throws -> LabNode { try lab.node(name.rawValue) }
    public func client(of node: NodeName) throws -> NodeClient {
        try self.node(node).client.waiting(.seconds(60))
    }
}

/// One client for each node of a lab, for a stage that reuses its connections. They close when the stage is released.
public struct LabClients: Sendable {
    private var clients: [NodeName: NodeClient] = [:]

    /// - Parameter timeout: nil keeps the timeout of each endpoint.
    public init(_ lab: Lab, timeout: Duration?) {
        for node in lab.nodes { clients[node.name] = timeout.map(node.client.waiting) ?? node.client }
    }

    public func client(of node: NodeName) throws -> NodeClient {
        guard let client = clients[node] else { throw Unexpected("The lab has no node \(node).") }
        return client
    }
}

extension Endpoints {
    /// The owner of running VMs copies their connection lists to another node.
    public static let storeConnections = Endpoint<ConnectionLists, NoContent>(
        .post, "/v1/peer/connections", "Store the TCP connection lists of VMs on another node", for: .peers, deadline: .seconds(5),
        isRepeatable: true, maxRequestBytes: 32 << 20)
    /// The new owner of a VM asks every node.
    public static let storedConnections = Endpoint<NoContent, ConnectionLists>(
        .get, "/v1/peer/connections/{id}", "Get this node's copy of the TCP connection list of a VM", for: .peers, deadline: .seconds(5))
}

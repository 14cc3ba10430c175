import ClusterModel

/// The networks for machines.
extension Endpoints {
    public static let networks = Endpoint<NoContent, [NetworkStatus]>(
        .get, "/v1/cluster/networks", "List the VM networks and their status on each node", for: .operators, deadline: .seconds(15))
    /// The change also applies to running VMs.
    public static let setNetwork = Endpoint<ClusterNetwork, [NetworkStatus]>(
        .post, "/v1/cluster/networks", "Create or replace a VM network", for: .operators,
        role: .administrator, deadline: .seconds(60))
    public static let removeNetwork = Endpoint<NoContent, [NetworkStatus]>(
        .delete, "/v1/cluster/networks/{name}", "Remove a network that no VM uses", for: .operators, role: .administrator,
        deadline: .seconds(60))
    public static let changeHostNetwork = Endpoint<HostNetworkRequest, HostNetworkReport>(
        .post, "/v1/node/network", "Configure this host for the VM networks, or preview the changes", for: .operators,
        role: .administrator, deadline: .seconds(120))
}

import ClusterModel

/// The devices of the hosts, and the file shares that they mount.
extension Endpoints {
    public static let ownDevices = Endpoint<NoContent, NodeDevices>(
        .get, "/v1/node/devices", "List the network interfaces, disks, and PCI and USB devices of this host", for: .operators,
        deadline: .seconds(30))
    public static let devices = Endpoint<NoContent, [NodeDevices]>(
        .get, "/v1/cluster/devices", "List the network interfaces, disks, and PCI and USB devices of every node", for: .operators,
        deadline: .seconds(30))

    public static let shares = Endpoint<NoContent, [ShareStatus]>(
        .get, "/v1/cluster/shares", "List the file shares and their state on each node", for: .operators, deadline: .seconds(15))
    /// The nodes mount the share in the background.
    public static let setShare = Endpoint<ShareRequest, [ShareStatus]>(
        .post, "/v1/cluster/shares/{name}", "Add or change an NFS or SMB share", for: .operators, role: .administrator,
        deadline: .seconds(60))
    public static let removeShare = Endpoint<NoContent, [ShareStatus]>(
        .delete, "/v1/cluster/shares/{name}", "Unmount and remove an unused share", for: .operators, role: .administrator,
        deadline: .seconds(60))
    public static let ownShares = Endpoint<NoContent, NodeShares>(
        .get, "/v1/peer/shares", "Get the state of the file shares on this node", for: .peers, deadline: .seconds(5))
}

/// A request to move a VM to a paired site.
public struct SiteMoveRequest: Hashable, Sendable, Codable {
    public var site: SiteName
    /// Destination node at the other site. If absent, that site chooses.
    public var node: NodeName?
    /// Shut the guest down and start it at the other site, instead of transferring its memory.
    public var restart: Bool?
    /// Time allowed for the last memory pages. Disk changes add to it.
    public var maxBlackoutMilliseconds: Int?
    /// Bandwidth limit for the memory stream.
    public var bandwidthBitsPerSecond: UInt64?
    /// Throttle the vCPUs so that the memory copy converges. The default is true.
    public var autoConverge: Bool?

    public init(site: SiteName, node: NodeName? = nil, restart: Bool? = nil) {
        (self.site, self.node, self.restart) = (site, node, restart)
    }

    /// The move as the list of migrations shows it.
    public func order(for vm: VMName, to node: NodeName, isLive: Bool) -> MigrationOrder {
        var order = MigrationOrder(
            vm: vm, destination: node, kind: .live, bandwidthBitsPerSecond: bandwidthBitsPerSecond, autoConverge: autoConverge ?? true)
        if let maxBlackoutMilliseconds { order.maxBlackoutMilliseconds = maxBlackoutMilliseconds }
        (order.site, order.isOffline) = (site, isLive ? nil : true)
        return order
    }
}

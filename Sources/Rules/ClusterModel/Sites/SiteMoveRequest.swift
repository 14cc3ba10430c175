/// A request to move a VM to a paired site.
public struct SiteMoveRequest: Hashable, Sendable, Codable {
    public var site: SiteName
    /// The destination node; nil lets the other site choose.
    public var node: NodeName?
    /// Whether to shut the guest down and start it at the other site, instead of transferring its memory.
    public var restart: Bool?
    /// The time allowed for the last memory pages. The last disk changes add to the downtime.
    public var maxBlackoutMilliseconds: Int?
    /// The bandwidth limit of the memory stream.
    public var bandwidthBitsPerSecond: UInt64?
    /// Whether the guest may be throttled; nil means true.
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

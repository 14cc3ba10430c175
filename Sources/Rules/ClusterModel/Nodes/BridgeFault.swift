/// Why a bridge does not connect its VMs to a network, apart from a lost carrier.
public struct BridgeFault: Hashable, Sendable, Codable {
    /// The state of the bridge.
    public enum Kind: String, Hashable, Sendable, Codable, CaseIterable {
        /// The bridge is administratively down.
        case down
        /// The last uplink has left the bridge, and still exists on the host.
        case detached
        /// Spanning tree forwards on none of the uplinks that have a carrier.
        case blocked
        /// The bridge has no uplink. That is normal for a routed or host-only bridge.
        case noUplink = "no-uplink"
    }

    /// The state of the bridge.
    public var kind: Kind
    /// The interface that has left the bridge; nil for the other kinds.
    public var uplink: String?

    /// Describes a fault.
    public init(_ kind: Kind, uplink: String? = nil) { (self.kind, self.uplink) = (kind, uplink) }

    /// Whether the fault is as certain and as lasting as a lost carrier.
    public var isOutage: Bool { kind == .down || kind == .detached }
}

extension NodeFacts {
    /// The bridge that an adapter would use on the node; nil if the node is not connected to the adapter's network.
    public func bridge(for adapter: VMInterface) -> String? { adapter.network.map { networks?[$0.rawValue]?.bridge } ?? adapter.bridge }

    /// The fault of the bridge that an adapter would use.
    public func bridgeFault(for adapter: VMInterface) -> BridgeFault? {
        bridgeFaults.flatMap { faults in bridge(for: adapter).flatMap { faults[$0] } }
    }

    /// Whether the bridge of an adapter is set up with an uplink, which need not work.
    public func hasUplink(for adapter: VMInterface) -> Bool {
        let bridge = bridge(for: adapter)
        return condition?.links.contains { $0.kind == .uplink && $0.target == bridge } == true
    }

    /// Whether all adapters of a VM would reach their networks from this node.
    ///
    /// - Parameter source: The node that the VM would leave. A bridge that has no uplink there needs none here. With nil, all need one.
    public func connects(_ definition: VMDefinition, leaving source: NodeFacts?) -> Bool {
        definition.interfaces.allSatisfy { adapter in
            guard lack(for: adapter) == nil, !isUnlinked(adapter) else { return false }
            guard let fault = bridgeFault(for: adapter) else { return true }
            return fault.kind == .noUplink && source?.hasUplink(for: adapter) == false
        }
    }
}

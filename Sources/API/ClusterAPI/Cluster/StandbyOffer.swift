/// Asks a node to start the standby of a fault-tolerant VM (decision 0128).
public struct StandbyOffer: Hashable, Described {
    /// Generation of the standby in the cluster configuration.
    public var generation: UInt64
    /// Hardware of the running VM, as in a migration. Its migration ID names the checkpoint link.
    public var incoming: IncomingOffer

    /// Creates a request.
    public init(generation: UInt64, incoming: IncomingOffer) { (self.generation, self.incoming) = (generation, incoming) }
}

import Lab

extension Lab {
    /// Limits the bandwidth of the SAN in each direction, so that copies last long enough to overlap with other operations.
    ///
    /// All nodes share the limit, and it stays in effect when a node is powered off and on. nil removes it.
    public func throttleStorage(megabitsPerSecond: Int?) async throws {
        try await san.limit("storage0", to: megabitsPerSecond)
        try await switches.limit("san-storage", to: megabitsPerSecond)
    }

    /// Limits the storage bandwidth of one node in Mbit/s, so that other nodes can overtake its copies. nil or a power cut removes a limit.
    public func throttleStorage(of node: LabNode, reads: Int?, writes: Int?) async throws {
        try await switches.limit("\(node.name)-storage", to: reads)
        try await node.member.limit("storage0", to: writes)
    }
}

extension LabMember {
    /// Limits the traffic that leaves through an interface.
    fileprivate func limit(_ interface: String, to megabitsPerSecond: Int?) async throws {
        let queue = megabitsPerSecond.map { ["tbf", "rate", "\($0)mbit", "burst", "256k", "latency", "50ms"] } ?? ["pfifo"]
        let result = try await exec(["tc", "qdisc", "replace", "dev", interface, "root"] + queue)
        guard result.isSuccess else { throw Unexpected("Cannot set the bandwidth of \(interface): \(result.errors)") }
    }
}

import Lab

extension Lab {
    /// Limits the bandwidth of the SAN in each direction, so that copies last long enough to overlap with other operations.
    ///
    /// All nodes share the limit, and it stays in effect when a node is powered off and on. nil removes it.
    public func throttleStorage(megabitsPerSecond: Int?) async throws {
        let queue = megabitsPerSecond.map { ["tbf", "rate", "\($0)mbit", "burst", "256k", "latency", "50ms"] } ?? ["pfifo"]
        // Reads leave through the SAN's interface, and writes through its switch port.
        for (member, interface) in [(san, "storage0"), (switches, "san-storage")] {
            let result = try await member.exec(["tc", "qdisc", "replace", "dev", interface, "root"] + queue)
            guard result.isSuccess else { throw Unexpected("Cannot set the bandwidth of \(interface): \(result.errors)") }
        }
    }
}

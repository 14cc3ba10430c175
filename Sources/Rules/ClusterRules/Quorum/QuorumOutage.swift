/// Remembers that a node was without quorum until the nodes that are still missing have been dealt with.
public struct QuorumOutage: Hashable, Sendable {
    private var since: Duration?
    /// Whether quorum has returned after an outage, and ``settle()`` was not called since.
    public private(set) var hasJustEnded = false

    /// Creates a record without an outage.
    public init() {}

    /// Records a decision about quorum.
    ///
    /// - Parameter minimum: A shorter outage is ignored. It occurs while a survivor takes the witness, and must not delay that failover.
    public mutating func note(hasQuorum: Bool, at now: Duration, minimum: Duration) {
        guard hasQuorum else {
            since = since ?? now
            return
        }
        if let since, now - since >= minimum { hasJustEnded = true }
        since = nil
    }

    /// Records that every node is either back or marked as lost.
    public mutating func settle() { hasJustEnded = false }
}

import Validation

/// Selects the nodes that verify a node's action on shared storage, in tests where each node acts in turn.
///
/// In a ring, all nodes verify the first node, which tests concurrent access. Every other node is verified by its two neighbors. If the
/// nodes fall into groups with different views of the storage, the ring crosses the boundary of each group in both directions.
struct StorageObservers: Sendable {
    let pairing: NodePairing

    /// Returns the observers of `actor`, in the order of `members`.
    func of<Member: Equatable>(_ actor: Member, among members: [Member]) -> [Member] {
        guard pairing == .ring, let index = members.firstIndex(of: actor), index > 0 else { return members.filter { $0 != actor } }
        return Set([index - 1, (index + 1) % members.count]).sorted().map { members[$0] }
    }

    /// Returns `actor` and its observers, in the order of `members`.
    func including<Member: Equatable>(_ actor: Member, among members: [Member]) -> [Member] {
        let observers = of(actor, among: members)
        return members.filter { $0 == actor || observers.contains($0) }
    }
}

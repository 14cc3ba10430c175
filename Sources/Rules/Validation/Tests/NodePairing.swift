import ClusterModel

/// Selects the pairs for the tests that run between two nodes.
public enum NodePairing: String, Hashable, Sendable, Codable, CaseIterable {
    /// Each node and its two neighbors in the list of nodes. The number of pairs grows linearly.
    case ring
    /// Every pair of nodes.
    case all

    /// Returns each pair once, in rounds in which no node appears twice, so that a round can run in parallel.
    public func pairs(of nodes: [NodeName]) -> [(NodeName, NodeName)] {
        // A ring of up to three nodes contains every pair.
        guard self == .ring, nodes.count > 3 else { return Self.roundRobin(nodes) }
        let last = nodes.count - 1
        let starts = Array(stride(from: 0, to: last, by: 2)) + Array(stride(from: 1, to: last, by: 2)) + [last]
        return starts.map { (nodes[$0], nodes[($0 + 1) % nodes.count]) }
    }

    /// The circle method of tournaments: one node stays, and the others move by one place in each round.
    private static func roundRobin(_ nodes: [NodeName]) -> [(NodeName, NodeName)] {
        var seats: [NodeName?] = nodes
        if seats.count % 2 == 1 { seats.append(nil) }
        guard seats.count >= 2 else { return [] }
        var pairs: [(NodeName, NodeName)] = []
        for _ in 1..<seats.count {
            for index in 0..<seats.count / 2 {
                guard let one = seats[index], let other = seats[seats.count - 1 - index] else { continue }
                pairs.append((one, other))
            }
            seats.insert(seats.removeLast(), at: 1)
        }
        return pairs
    }
}

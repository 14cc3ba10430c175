import Foundation

/// Slows the recording of busy guests, so that all guests of a node together use about a quarter of a CPU and 1 MB/s to each node.
struct RecordingBudget {
    private static let (cpuShare, bytesPerSecond) = (0.25, 1e6)

    /// How long the last round of each guest would take if it had the whole budget.
    private var costs: [UUID: Duration] = [:]

    /// Accounts for a round, and returns the shortest time until the guest's next one.
    mutating func interval(of vm: UUID, afterWorking time: Duration, sending byteCount: Int) -> Duration {
        let cost = max(time / Self.cpuShare, .seconds(Double(byteCount) / Self.bytesPerSecond))
        costs[vm] = cost
        // Equally busy guests share the budget. A quiet guest does not wait for busier ones.
        return costs.values.reduce(.zero) { $0 + min($1, cost) }
    }

    mutating func remove(_ vm: UUID) { costs[vm] = nil }
}

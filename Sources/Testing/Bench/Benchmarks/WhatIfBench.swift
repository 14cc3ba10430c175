import ClusterModel
import ClusterRules
import Simulation

/// The time of the what-if rule for 64 nodes and 8,000 VMs.
struct WhatIfBench {
    var runs: Int

    /// 31 nodes are the most that can fail without a loss of quorum. Many of their VMs do not fit on the others.
    func rows(_ benchmark: Benchmark) throws -> [Row] {
        let cluster = GeneratedCluster(nodes: 64, machines: 8_000, seed: 1)
        let facts = cluster.facts
        return try [2, 31].map { count in
            let failed = Set(facts.keys.sorted().prefix(count))
            let times = try (0..<runs).map { _ in
                let start = ContinuousClock.now
                let forecast = cluster.state.forecast(failureOf: failed, facts: facts, at: WallTime(milliseconds: 0))
                let elapsed = ContinuousClock.now - start
                guard forecast.machines.contains(where: { $0.outcome == .restarts }) else {
                    throw BenchError("The forecast restarts no VM.")
                }
                return elapsed / .milliseconds(1)
            }
            return try Row(
                "\(benchmark.rawValue) \(count) failed", unit: "ms", ours: times)
        }
    }
}

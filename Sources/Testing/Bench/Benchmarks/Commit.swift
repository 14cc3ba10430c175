import ClusterModel
import Lab

/// Acknowledged configuration changes on three nodes, with one writer or many, compared with etcd.
struct CommitBench: Sendable {
    static let prefix = "bcom"
    /// The duration of one sample.
    private static let seconds = 1
    let settings: StageSettings
    let programs: BenchPrograms

    func oneWriter(_ benchmark: Benchmark) async throws -> [Row] {
        var floors: [Latencies] = []
        let (peer, pairs) = try await measure(benchmark, writers: 1) { floors.append(try await self.floor($0)) }
        let (name, floor) = (benchmark.rawValue, "sync + round trip")
        return [
            try Row(
                name + "-p50-etcd", unit: "ms", better: .lower, peer: peer, pairs: pairs.map { $0.value(\.p50) }, goal: .ratioAtMost(1.5)),
            try Row(name + "-p50", unit: "ms", ours: pairs.map(\.ours.p50), peer: floor, peers: floors.map(\.p50)),
            try Row(name + "-p99", unit: "ms", ours: pairs.map(\.ours.p99), peer: floor, peers: floors.map(\.p99)),
        ]
    }

    func manyWriters(_ benchmark: Benchmark) async throws -> [Row] {
        let (peer, pairs) = try await measure(benchmark, writers: 64) { _ in }
        let rates = pairs.map { $0.value { $0.perSecond ?? 0 } }
        return [try Row(benchmark.rawValue, unit: "changes/s", better: .higher, peer: peer, pairs: rates, goal: .ratioAtLeast(0.8))]
    }

    /// Builds both clusters for each boot of the plan, and removes them afterward.
    ///
    /// - Parameter inspect: Runs after the pairs of each boot.
    private func measure(
        _ benchmark: Benchmark, writers: Int, inspect: (ClusterSide) async throws -> Void
    ) async throws -> (peer: String, pairs: [Pair<Latencies, Latencies>]) {
        var sampler = PairSampler<Latencies, Latencies>(benchmark.rawValue, progress: settings.progress) {
            "apus \(Self.describe($0)); etcd \(Self.describe($1))"
        }
        var peer = ""
        for count in benchmark.plan(pairs: settings.requestedRuns).boots {
            let cluster = try await ClusterSide.up(settings.tools, prefix: Self.prefix, nodes: 3)
            try await cluster.requireDisk()
            let etcd = try await EtcdSide.up(settings.tools)
            peer = etcd.name
            func ours() async throws -> Latencies { try await write(to: cluster, writers: writers) }
            func theirs() async throws -> Latencies { try await etcd.write(programs, writers: writers, seconds: Self.seconds) }
            // The first changes find cold caches and files that still grow, on both sides.
            _ = (try await ours(), try await theirs())
            try await sampler.measure(count, ours: ours, peer: theirs)
            try await inspect(cluster)
            for prefix in [Self.prefix, EtcdSide.prefix] { try await LabBuilder.down(prefix: prefix) }
        }
        return (peer, sampler.pairs)
    }

    /// One sync of the node's disk and one round trip of the ring, without Apus: the least that an acknowledged change can cost.
    private func floor(_ cluster: ClusterSide) async throws -> Latencies {
        let words = [programs.corosync, "floor", "/var/lib/apus/bench-floor", "500"]
        return try decode(try await cluster.lab.node("n1").exec(words, seconds: 120), "corosync floor")
    }

    /// Writers beside the leader, as with etcd.
    private func write(to cluster: ClusterSide, writers: Int) async throws -> Latencies {
        let words = [programs.writers, "apus", "/run/apus/apusd.sock", String(writers), String(Self.seconds)]
        let leader = try await cluster.leader().rawValue
        return try decode(try await cluster.lab.node(leader).exec(words, seconds: Self.seconds + 30), "writers apus")
    }

    private static func describe(_ latencies: Latencies) -> String {
        "\(shortNumber(latencies.perSecond ?? 0))/s, median \(shortNumber(latencies.p50)) ms, p99 \(shortNumber(latencies.p99)) ms"
    }
}

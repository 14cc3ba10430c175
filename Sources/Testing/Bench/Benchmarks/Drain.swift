import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient

extension Bench {
    /// The link of the drain. It is slow enough that two emulating cores keep it busy, so the row does not follow the CPU's speed.
    private static let drainRate = "250Mbit"

    /// Drains a node of its VMs over a limited link, back and forth.
    ///
    /// The peer is the time in which one TCP connection on that link would carry the bytes that QEMU sent, without compression.
    func drain(_ benchmark: Benchmark, of count: Int, _ guest: GuestShape, goal: Goal) async throws -> [Row] {
        let guests = apus.guests(count)
        let names = try guests.map { try VMName($0.identity.name) }
        var sampler = PairSampler<DrainSample, Double>(benchmark.rawValue, progress: progress) {
            "\($0.bytes >> 20) MiB in \(shortNumber($0.seconds)) s, \(shortNumber($0.cpuPercent))% CPU; line rate \(shortNumber($1)) Mbit/s"
        }
        try await overLimitedLink(Self.drainRate) {
            for count in plan(benchmark).boots {
                try await withCleanup {
                    for side in guests { try await side.boot(guest) }
                    var route = Route()
                    try await sampler.measure(
                        count, ours: { try await drain(names, &route) },
                        peer: { try await lineRate(from: route.source, to: route.destination, seconds: 1.5) })
                } cleanup: {
                    for side in guests { try await side.remove() }
                }
            }
        }
        let pairs = sampler.pairs.map { $0.values { drain, megabits in (drain.seconds, Double(drain.bytes) * 8 / (megabits * 1e6)) } }
        return [
            try Row(benchmark.rawValue, unit: "s", better: .lower, peer: "line rate", pairs: pairs, goal: goal),
            try Row(benchmark.rawValue + "-cpu", unit: "% of all cores", ours: sampler.pairs.map(\.ours.cpuPercent)),
        ]
    }

    private struct DrainSample {
        var seconds: Double
        var bytes: UInt64
        var cpuPercent: Double
    }

    /// Drains the source, returns it to service, and reverses the route.
    private func drain(_ names: [VMName], _ route: inout Route) async throws -> DrainSample {
        let client = try apus.client(route.source)
        let node = try apus.lab.node(route.source).name
        let known = Set(try await client.ownMigrations().map(\.id))
        let cpuBefore = try CPUTimes()
        let seconds = try await timed {
            try await client.awaitEnd(of: try await client.call(Endpoints.pauseNode, node, body: PauseNodeRequest(drain: true)))
        }
        let cpuPercent = try CPUTimes().usage(since: cpuBefore)
        var records: [MigrationRecord] = []
        try await waitUntil("all migrations of the drain have a record") {
            let migrations = try await client.ownMigrations().filter { !known.contains($0.id) }
            records = migrations.compactMap(\.record)
            return records.count == migrations.count
        }
        guard records.count == names.count, records.allSatisfy({ $0.outcome == .completed }) else {
            throw BenchError("Not all VMs left \(node) in one live migration: \(records.map(\.message).joined(separator: " "))")
        }
        try await client.awaitEnd(of: try await client.call(Endpoints.resumeNode, node, body: ResumeNodeRequest(failback: false)))
        for name in names { try await apus.waitUntilReleased(name.rawValue, by: route.source) }
        route = route.reversed
        return DrainSample(seconds: seconds, bytes: records.compactMap(\.uncompressedBytes).reduce(0, +), cpuPercent: cpuPercent)
    }
}

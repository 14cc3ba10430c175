import Foundation
import Lab

/// Times everyday commands through each interface with `Bench/everyday.py`, in a cluster of 1,000 VMs and in one of 20.
///
/// With a baseline, the second cluster has 1,000 VMs too, and runs the earlier programs.
struct EverydayBench: Sendable {
    static let prefixes = ["bmany", "bfew"]
    private static let (largeCount, smallCount) = (1_000, 20)
    let settings: StageSettings

    /// A cluster whose first node owns the VMs. The commands run on the second node, which forwards them.
    private struct Cluster {
        let lab: Lab
        let directory: String

        /// Returns the milliseconds by command.
        func run(_ arguments: String..., on node: String = "n2") async throws -> [String: Double] {
            let path = "PATH=\((lab.tools.apusd as NSString).deletingLastPathComponent):/usr/sbin:/usr/bin"
            let command = ["env", path, lab.tools.scripts + "/../Bench/everyday.py", directory] + arguments
            return try decode(await lab.node(node).exec(command, seconds: 3_600), "everyday.py")
        }
    }

    func rows(_ benchmark: Benchmark) async throws -> [Row] {
        let directory = "/var/tmp/apus-everyday-\(UUID())"
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let peerCount = settings.baseline == nil ? Self.smallCount : Self.largeCount
        let peerName = settings.baseline == nil ? "\(peerCount) VMs" : "baseline"
        let (large, ourCreation) = try await cluster(Self.prefixes[0], settings.tools, vms: Self.largeCount, in: directory)
        let (other, peerCreation) = try await cluster(Self.prefixes[1], settings.baseline ?? settings.tools, vms: peerCount, in: directory)
        var sampler = PairSampler<[String: Double], [String: Double]>(benchmark.rawValue, progress: settings.progress) {
            "\(shortNumber($0.values.reduce(0, +) / 1_000)) s in all; \(peerName) \(shortNumber($1.values.reduce(0, +) / 1_000)) s"
        }
        try await sampler.measure(
            benchmark.plan(pairs: settings.requestedRuns).pairs, ours: { try await large.run("measure") },
            peer: { try await other.run("measure") })
        let creation = try ourCreation.map { name, value in
            try Row("everyday-" + name, unit: "ms", ours: [value], peer: peerName, peers: [peerCreation[name] ?? 0])
        }
        return try creation
            + (sampler.pairs.first?.ours.keys.sorted() ?? []).map { name in
                try Row(
                    "everyday-" + name, unit: "ms", better: .lower, peer: peerName, pairs: sampler.pairs.map { $0.value { $0[name] ?? 0 } },
                    goal: settings.baseline != nil ? .level : name.contains("vm-set") ? .ratioAtMost(1.3) : nil)
            }
    }

    private func cluster(_ prefix: String, _ tools: LabTools, vms: Int, in parent: String) async throws -> (Cluster, [String: Double]) {
        settings.progress("creating a cluster with \(vms) VMs")
        let cluster = Cluster(lab: try await ClusterSide.up(tools, prefix: prefix, nodes: 2).lab, directory: "\(parent)/\(prefix)")
        try FileManager.default.createDirectory(atPath: cluster.directory, withIntermediateDirectories: true)
        try await cluster.lab.makeVolume()
        let creation = try await cluster.run("create", "\(vms)", on: "n1")
        return (cluster, creation.merging(try await cluster.run("prepare")) { $1 })
    }
}

import ClusterModel
import Executors
import Foundation
import Lab

/// Measures the time from the power cut of one of three nodes until another node has started QEMU for its VM.
struct CephFailoverBench: Sendable {
    static let prefix = "bceph"
    let settings: StageSettings

    /// Compares a cluster on a separate Ceph host with the same cluster on iSCSI.
    func external(_ benchmark: Benchmark) async throws -> [Row] {
        let ceph = try await cluster(LabDescription(prefix: Self.prefix, nodeCount: 3, storage: .ceph))
        let san = try await cluster(LabDescription(prefix: FailoverBench.prefix, nodeCount: 3))
        var (ours, peers): ([Double], [Double]) = ([], [])
        for run in 1...settings.runs {
            ours.append(try await failOver(ceph))
            try await repair(ceph)
            peers.append(try await failOver(san))
            try await repair(san)
            settings.progress("\(benchmark.rawValue) \(run)/\(settings.runs)")
        }
        return [try Row(benchmark.rawValue, unit: "s", ours: ours, peer: "iSCSI", peers: peers, goal: .excessAtMost(1.5))]
    }

    /// The failed node also runs a monitor and an OSD. The peer is the stall of another Ceph client during the same power cut.
    func hyperconverged(_ benchmark: Benchmark) async throws -> [Row] {
        let side = try await cluster(
            LabDescription(prefix: Self.prefix, nodeCount: 3, storage: .ceph, ceph: CephOptions(isHyperconverged: true)))
        let ceph = try side.lab.ceph()
        var (ours, stalls): ([Double], [Double]) = ([], [])
        for run in 1...settings.runs {
            let probe = try ceph.startStallProbe()
            ours.append(try await failOver(side))
            // The probe completes its current writes before it exits.
            probe.terminate()
            let result = try await probe.result()
            guard let stall = Double(result.output.trimmingCharacters(in: .newlines)) else {
                throw BenchError("The Ceph client reported no stall and exited with code \(result.code): \(result.errors)")
            }
            stalls.append(stall)
            try await repair(side)
            settings.progress("\(benchmark.rawValue) \(run)/\(settings.runs)")
        }
        let goal = Goal.excessAtMost(3)
        return [try Row(benchmark.rawValue, unit: "s", ours: ours, peer: "Ceph's write stall", peers: stalls, goal: goal)]
    }

    private func cluster(_ description: LabDescription) async throws -> ClusterSide {
        let side = try await ClusterSide.up(settings.tools, description, witness: .none)
        try await side.lab.makeVolume()
        try await FailoverBench.makeMachine(1, in: side)
        return side
    }

    /// Powers off the node of the VM, and returns the seconds until another node runs QEMU.
    private func failOver(_ side: ClusterSide) async throws -> Double {
        // Let the heartbeats and the probe start, and a node that has booted finish probing its QEMU.
        try await Task.sleep(for: .seconds(5))
        var hosts: [LabNode] { side.lab.nodes.filter { !$0.member.processes(named: "qemu-system-x86_64").isEmpty } }
        guard hosts.count == 1, let victim = hosts.first else { throw BenchError("QEMU runs on \(hosts.count) nodes instead of one.") }
        let start = MonotonicTime.now
        try await victim.powerOff()
        let timeout = BenchError("The VM of \(victim.name) did not fail over within 120 s.")
        try await poll(within: .seconds(120), every: .milliseconds(10), else: timeout) { !hosts.isEmpty }
        return MonotonicTime.now - start
    }

    private func repair(_ side: ClusterSide) async throws {
        for node in side.lab.nodes where !node.isRunning { try await node.powerOn() }
        if side.lab.description.storage.hasCeph { try await side.lab.ceph().waitUntilActive() }
        try await side.waitUntilWhole()
    }
}

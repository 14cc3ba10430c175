import ClusterAPI
import ClusterModel
import Executors
import Foundation
import Lab
import NodeClient

extension Bench {
    private static let parallelCount = 8

    /// The total request rate of eight guests on one node. libvirt's guests share a LUN, and each has its own session.
    func parallelGuests(_ benchmark: Benchmark) async throws -> [Row] {
        let virsh = try requireVirsh(benchmark)
        let guest = GuestShape(memoryMiB: 256, dirty: nil, servesLoad: true)
        let metrics = LoadMetric.all(on: .iscsi, diskGoal: .ratioAtLeast(0.9)).filter { $0.key.hasSuffix("32") }
        // An idle guest uses almost no CPU time, so the guests of the other side keep running.
        func rates(_ side: some Side) async throws -> [String: Double] {
            var sums: [String: Double] = [:]
            for metric in metrics {
                sums[metric.key] = try await sum(side.guests(Self.parallelCount).map(\.identity.address)) {
                    try await LoadMetric.rates(of: [metric], in: side.lab, at: $0, seconds: 1)[metric.key] ?? 0
                }
            }
            return sums
        }
        var sampler = LoadMetric.sampler(of: metrics, for: benchmark, progress: progress)
        var booted: [any Side] = []
        try await withCleanup {
            for side in apus.guests(Self.parallelCount) as [any Side] + virsh.guests(Self.parallelCount) {
                try await side.boot(guest)
                booted.append(side)
            }
            _ = (try await rates(apus), try await rates(virsh))
            try await sampler.measure(plan(benchmark).pairs, ours: { try await rates(apus) }, peer: { try await rates(virsh) })
        } cleanup: {
            for side in booted { try await side.remove() }
        }
        return try metrics.map { metric in
            try Row(
                "eight-guests-\(metric.name)", unit: metric.unit, better: .higher, peer: "libvirt \(virsh.version)",
                pairs: sampler.pairs.map { $0.value { $0[metric.key] ?? 0 } }, goal: metric.goal)
        }
    }

    /// The CPU time of `apus-diskd` and of its busiest thread for a request of 4 KiB, with eight clients of `qemu-img bench` instead of guests.
    func dataPathCost(_ benchmark: Benchmark) async throws -> [Row] {
        let (client, node) = (try apus.client("n1"), try apus.lab.node("n1"))
        var machines: [VirtualMachine] = []
        return try await withCleanup {
            for number in 1...Self.parallelCount {
                let definition = try apus.definition(
                    "path\(number)", GuestShape(memoryMiB: 64, dirty: nil), mac: "52:54:00:77:03:1\(number)")
                machines.append(try await client.createMachine(CreateMachineRequest(definition: definition)).machine)
            }
            let disks = try machines.map { try export($0, on: node) }
            let usage = ServiceUsage(node: node, program: "apus-diskd")
            var rows: [Row] = []
            for (operation, isWrite) in [("read", false), ("write", true)] {
                var (costs, threadCosts, rates): ([Double], [Double], [Double]) = ([], [], [])
                for _ in 0..<runs {
                    let (before, threadsBefore) = (try usage.processorTime(), try usage.threadTimes())
                    let duration = try await sum(disks) { try await seconds($0, isWrite, 16, node) } / Double(disks.count)
                    let requests = Double(disks.count * Self.requestCount)
                    costs.append((try usage.processorTime() - before) / .microseconds(1) / requests)
                    let busiest = try usage.threadTimes().map { $0.value - threadsBefore[$0.key, default: .zero] }.max() ?? .zero
                    threadCosts.append(busiest / .microseconds(1) / requests)
                    rates.append(requests / duration)
                }
                rows.append(try Row("\(benchmark.rawValue)-\(operation)", unit: "µs", ours: costs))
                // At 5 µs, the busiest thread allows 200,000 requests per second.
                rows.append(try Row("\(benchmark.rawValue)-\(operation)-thread", unit: "µs", ours: threadCosts, goal: .medianAtMost(5)))
                rows.append(try Row("\(benchmark.rawValue)-\(operation)-rate", unit: "IOPS", ours: rates))
            }
            return rows
        } cleanup: {
            for machine in machines {
                try FileManager.default.removeItem(at: exportFile(of: machine, on: node))
                try await client.call(Endpoints.purgeMachine, machine.name)
            }
        }
    }

    /// Measures all subjects at the same time, and adds the results.
    private func sum(_ subjects: [String], _ measure: @escaping @Sendable (String) async throws -> Double) async throws -> Double {
        try await withThrowingTaskGroup(of: Double.self) { group in
            for subject in subjects { group.addTask { try await measure(subject) } }
            return try await group.reduce(0, +)
        }
    }
}

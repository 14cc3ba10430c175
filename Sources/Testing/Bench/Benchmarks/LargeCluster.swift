import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Validation

/// Measures clusters with many nodes or many VMs. Each benchmark builds its own labs.
struct LargeClusterBench: Sendable {
    static let prefix = "blarge"
    let settings: StageSettings

    /// Compares a cluster with one of a quarter of its size, so linear growth gives a ratio of 4.
    func manyNodes(_ benchmark: Benchmark, count: Int = LabDescription.maximumNodes) async throws -> [Row] {
        let small = try await nodeTimes(count: count / 4)
        let large = try await nodeTimes(count: count)
        let (name, peer) = (benchmark.rawValue, "\(count / 4) nodes")
        return [
            try Row(name + "-validate", unit: "s", ours: large.validation, peer: peer, peers: small.validation, goal: .ratioAtMost(5)),
            try Row(name + "-list", unit: "s", ours: large.list, peer: peer, peers: small.list, goal: .medianAtMost(1)),
        ]
    }

    private func nodeTimes(count: Int) async throws -> (validation: [Double], list: [Double]) {
        let client = try await cluster(nodes: count).client("n1")
        let list = try await seconds("listing \(count) nodes") {
            guard try await client.nodes().count(where: { $0.facts != nil }) == count else { throw BenchError("A node does not respond.") }
        }
        let validation = try await seconds("validating \(count) nodes") {
            var last = try await client.call(Endpoints.startValidation, body: StartValidationRequest())
            for try await status in try await client.follow(Endpoints.followValidation, last.id) { last = status }
            guard last.isEnded, last.verdict != .failure else { throw BenchError("The validation failed: \(last.sentence ?? "no result")") }
        }
        return (validation, list)
    }

    /// Measures a node that owns many stopped VMs.
    func manyVMs(_ benchmark: Benchmark, count: Int = 1_000) async throws -> [Row] {
        let cluster = try await cluster(nodes: 2)
        try await cluster.lab.makeVolume()
        let (owner, other) = (try cluster.client("n1"), try cluster.client("n2"))
        let service = ServiceUsage(node: try cluster.lab.node("n1"))
        let empty = try await service.cpuPercentages(samples: settings.runs)
        for number in 1...count {
            let definition = VMDefinition(
                name: try VMName("vm\(number)"), id: UUID(), memoryMiB: 64, vcpus: 1, cpuModel: GuestShape.cpuModel,
                machineType: GuestShape.machineType, firmware: .bios, disks: [VMDisk(name: "root", byteCount: 1 << 20)], interfaces: [])
            _ = try await owner.createMachine(CreateMachineRequest(definition: definition))
            if number.isMultiple(of: 50) { settings.progress("created \(number) of \(count) VMs") }
        }
        let list = try await seconds("listing \(count) VMs") {
            guard try await other.machines().count == count else { throw BenchError("Node n2 does not list all VMs.") }
        }
        let idle = try await service.cpuPercentages(samples: settings.runs)
        let name = benchmark.rawValue
        return [
            try Row(name + "-list", unit: "s", ours: list, peer: "limit", peers: [1], goal: .medianAtMost(1)),
            try Row(name + "-idle", unit: "% of a core", ours: idle, peer: "no VMs", peers: empty, goal: .atMostPeer(times: 1, plus: 0.5)),
            try Row(
                name + "-memory", unit: "MB", ours: [try service.residentMegabytes()], peer: "limit", peers: [250], goal: .medianAtMost(250)
            ),
        ]
    }

    private func cluster(nodes: Int) async throws -> ClusterSide {
        try await LabBuilder.down(prefix: Self.prefix)
        settings.progress("building a lab with \(nodes) nodes")
        return try await ClusterSide.up(settings.tools, prefix: Self.prefix, nodes: nodes)
    }

    private func seconds(_ label: String, _ work: () async throws -> Void) async throws -> [Double] {
        var samples: [Double] = []
        for run in 1...settings.runs {
            let start = MonotonicTime.now
            try await work()
            samples.append(MonotonicTime.now - start)
            settings.progress("\(label) \(run)/\(settings.runs)  \(shortNumber(samples[run - 1])) s")
        }
        return samples
    }
}

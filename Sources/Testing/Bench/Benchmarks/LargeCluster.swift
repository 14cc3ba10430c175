import ClusterAPI
import ClusterModel
import Executors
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
        let small = try await measure(nodes: count / 4)
        let large = try await measure(nodes: count)
        let (name, peer) = (benchmark.rawValue, "\(count / 4) nodes")
        return [
            try Row(name + "-validate", unit: "s", ours: large.validation, peer: peer, peers: small.validation, goal: .ratioAtMost(5)),
            try Row(name + "-storage", unit: "s", ours: large.storage, peer: peer, peers: small.storage, goal: .ratioAtMost(5)),
            try Row(name + "-failed", unit: "tests", ours: large.failures, peer: peer, peers: small.failures, goal: .everyRunZero),
            try Row(name + "-list", unit: "s", ours: large.list, peer: peer, peers: small.list),
        ]
    }

    private struct NodeSamples {
        var list: [Double]
        var validation: [Double]
        var storage: [Double]
        var failures: [Double]
    }

    private func measure(nodes count: Int) async throws -> NodeSamples {
        let cluster = try await cluster(nodes: count)
        let client = try cluster.client("n1")
        let storageRequest = StartValidationRequest(tests: ["storage"], disks: [try await cluster.lab.diskID(lun: 2)])
        let list = try await seconds("listing \(count) nodes") {
            try await requireList(count, "nodes") { try await client.nodes().count(where: { $0.facts != nil }) }
        }
        var failures: [Double] = []
        let validation = try await seconds("validating \(count) nodes") {
            failures.append(try await validate(StartValidationRequest(), client))
        }
        let storage = try await seconds("validating a disk on \(count) nodes") {
            failures.append(try await validate(storageRequest, client))
        }
        return NodeSamples(list: list, validation: validation, storage: storage, failures: failures)
    }

    /// Runs a validation and returns the number of failed tests.
    private func validate(_ request: StartValidationRequest, _ client: NodeClient) async throws -> Double {
        var last = try await client.call(Endpoints.startValidation, body: request)
        for try await status in try await client.follow(Endpoints.followValidation, last.id) { last = status }
        guard last.isEnded else { throw BenchError("The node stopped reporting the progress of the validation.") }
        let failed = last.tests.filter { $0.verdict == .failure }
        for test in failed { settings.progress("\(test.id) failed: \(test.remark ?? "see the report")") }
        return Double(failed.count)
    }

    /// Repeats a list request until the reply is complete. A node omits peers that respond late.
    private func requireList(_ expected: Int, _ noun: String, count: () async throws -> Int) async throws {
        let timeout = BenchError("The list does not contain \(expected) \(noun) after 60 s.")
        try await poll(within: .seconds(60), every: .milliseconds(200), else: timeout) { try await count() == expected }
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
            try await requireList(count, "VMs") { try await other.machines().count(where: { $0.state == .stopped }) }
        }
        // The node still copies the new configuration to the witness and stores its tasks.
        try await Task.sleep(for: .seconds(15))
        let idle = try await service.cpuPercentages(samples: settings.runs)
        let name = benchmark.rawValue
        return [
            try Row(name + "-list", unit: "s", ours: list),
            try Row(name + "-idle", unit: "% of a core", ours: idle, peer: "no VMs", peers: empty),
            try Row(
                name + "-memory", unit: "MB", ours: [try service.residentMegabytes()], goal: .medianAtMost(250)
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

import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient

/// A node of two loses power: how long until the other one may run machines and change things, and until it has started those of the lost one,
/// against Corosync's own detection.
struct FailoverBench: Sendable {
    static let prefix = "bfail"
    let cluster: ClusterSide
    let programs: BenchPrograms
    var runs: Int
    var progress: @Sendable (String) -> Void

    static func up(
        _ tools: LabTools, _ programs: BenchPrograms, runs: Int, progress: @escaping @Sendable (String) -> Void
    ) async throws -> FailoverBench {
        let cluster = try await ClusterSide.up(tools, prefix: prefix, nodes: 2)
        try await cluster.lab.makeVolume()
        let bench = FailoverBench(cluster: cluster, programs: programs, runs: runs, progress: progress)
        for number in 1...machineCount { try await makeMachine(number, in: cluster) }
        return bench
    }

    private static let machineCount = 20

    /// Replaces the first VM with one that reads and writes as fast as it can. It stays until the end of the stage.
    func addBulkIO(_ tools: LabTools) async throws {
        let (client, name) = (try cluster.client("n1"), try VMName("m1"))
        _ = try await client.stopMachine(name, force: true)
        try await client.deleteMachine(name)
        try await Self.makeMachine(Self.machineCount + 1, in: cluster, bulkGuest: MinimalGuest.build(tools))
    }

    /// Without an operating system: what is measured ends when QEMU runs.
    static func makeMachine(_ number: Int, in cluster: ClusterSide, bulkGuest: MinimalGuest? = nil) async throws {
        guard let mac = MACAddress(String(format: "52:54:00:77:04:%02x", number)) else { throw BenchError("Invalid MAC address.") }
        let definition = VMDefinition(
            name: try VMName("m\(number)"), id: UUID(), memoryMiB: 64, vcpus: 1, cpuModel: GuestShape.cpuModel,
            machineType: GuestShape.machineType,
            firmware: bulkGuest?.directBoot(options: ["apus.bulk=0"]) ?? .bios,
            disks: [VMDisk(name: "root", byteCount: 1 << 20)] + (bulkGuest == nil ? [] : [VMDisk(name: "bulk", byteCount: 32 << 20)]),
            interfaces: [VMInterface(name: "net0", mac: mac, bridge: "br0")])
        let client = try cluster.client("n1")
        _ = try await client.createMachine(CreateMachineRequest(definition: definition))
        _ = try await client.startMachine(definition.name)
    }

    /// Has all machines on a node, which takes a drain of the other one.
    private func gather(on node: LabNode) async throws {
        guard let other = cluster.lab.nodes.first(where: { $0.name != node.name }) else { return }
        let client = try cluster.client(node.name.rawValue)
        try await client.awaitEnd(of: try await client.call(Endpoints.pauseNode, other.name, body: PauseNodeRequest(drain: true)))
        try await client.awaitEnd(of: try await client.call(Endpoints.resumeNode, other.name, body: ResumeNodeRequest(failback: false)))
    }

    /// - Parameter isTaken: The node that dies held the witness, so the other one has to take it.
    func rows(_ benchmark: Benchmark, isTaken: Bool) async throws -> [Row] {
        let name = benchmark.rawValue
        var (ours, detection): ([Double], [Double]) = ([], [])
        var (first, spread): ([Double], [Double]) = ([], [])
        for run in 1...runs {
            let trial = try await trial(isTaken: isTaken)
            ours.append(trial.open)
            detection.append(trial.detected)
            first.append(trial.first)
            spread.append(trial.last - trial.first)
            progress(
                "\(name) \(run)/\(runs)  new ring after \(shortNumber(trial.detected)) s, quorate after \(shortNumber(trial.open)) s, "
                    + "first VM after \(shortNumber(trial.first)) s, last after \(shortNumber(trial.last)) s")
        }
        return [
            try Row(
                name, unit: "s", ours: ours, peer: "corosync's new ring", peers: detection,
                goal: isTaken ? .atMostPeer(times: 1.3, plus: 3) : .ratioAtMost(1.3)),
            try Row(
                name + "-first-machine", unit: "s", ours: first, peer: "corosync's new ring", peers: detection,
                goal: .medianAtMost(isTaken ? 4.5 : 2.5)),
            try Row(name + "-other-19-machines", unit: "s", ours: spread, peer: "limit", peers: [2], goal: .medianAtMost(2)),
        ]
    }

    private func trial(isTaken: Bool) async throws -> Trial {
        try await cluster.waitUntilWhole()
        // The heartbeats on the witness and the pulses of the log shall have come into their rhythm.
        try await Task.sleep(for: .seconds(2))
        let holder = try await cluster.holder()
        guard let other = cluster.lab.nodes.first(where: { $0.name != holder }) else { throw BenchError("The lab has one node only.") }
        let victim = isTaken ? try cluster.lab.node(holder.rawValue) : other
        let survivor = isTaken ? other : try cluster.lab.node(holder.rawValue)
        try await gather(on: victim)
        let rings = try survivor.start([programs.corosync, "rings", "60"], seconds: 90)
        let client = try cluster.client(survivor.name.rawValue)
        try await client.warmUp()
        try await Task.sleep(for: .seconds(1))

        let began = MonotonicTime.now
        try await victim.powerOff()
        async let starts = machineStarts(on: survivor)
        let open = try await self.open(client, without: victim.name)
        let (first, last) = try await starts
        // It prints a line at once for each ring; what it printed is whole when it has ended.
        rings.terminate()
        let lines = try await rings.result().output.split(separator: "\n").map { $0.split(separator: " ").compactMap { Double($0) } }
        guard let ring = lines.first(where: { $0.count == 2 && $0[0] > began * 1e9 && $0[1] == 1 }) else {
            throw BenchError("Corosync on \(survivor.name) did not form a single-node ring.")
        }
        try await victim.powerOn()
        return Trial(open: open - began, detected: ring[0] / 1e9 - began, first: first - began, last: last - began)
    }

    /// In seconds since the power cut.
    private struct Trial {
        var open: Double
        var detected: Double
        var first: Double
        var last: Double
    }

    /// - Returns: When the first QEMU ran on the node, and when all did.
    private func machineStarts(on node: LabNode) async throws -> (first: Double, last: Double) {
        let end = MonotonicTime.now + 60
        var first: Double?
        while MonotonicTime.now < end {
            let count = node.member.processes(named: "qemu-system-x86_64").count
            if count > 0, first == nil { first = MonotonicTime.now }
            if let first, count >= Self.machineCount { return (first, MonotonicTime.now) }
            try await Task.sleep(for: .milliseconds(5))
        }
        throw BenchError("Not all VMs started on \(node.name) within 60 s.")
    }

    /// - Returns: When the node said for the first time that it may act without the other one.
    private func open(_ client: NodeClient, without victim: NodeName) async throws -> Double {
        let end = MonotonicTime.now + 60
        var last = ""
        while MonotonicTime.now < end {
            let report = try await client.clusterStatus()
            if report.isOpen, report.nodes.contains(where: { $0.name == victim && !$0.isPresent }) { return MonotonicTime.now }
            last = report.configuration
            try await Task.sleep(for: .milliseconds(5))
        }
        throw BenchError("The surviving node has no quorum after 60 s: \(last)")
    }
}

/// The clock that programs in C share with this one.
enum MonotonicTime {
    /// In seconds.
    static var now: Double {
        var time = timespec()
        _ = clock_gettime(CLOCK_MONOTONIC, &time)
        return Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
    }
}

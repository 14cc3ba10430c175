import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient

/// Measures replication, planned moves and failover between two clusters of one node each.
struct SiteBench: Sendable {
    static let prefix = "bsite"
    let lab: TwoSiteLab
    let hq: ApusSide
    let settings: StageSettings

    /// Runs a benchmark in a new lab, because each benchmark leaves VMs and link faults behind.
    static func rows(of benchmark: Benchmark, _ settings: StageSettings) async throws -> [Row] {
        let lab = try await pairedSites(settings, isReplicaInMemory: benchmark == .replication)
        let hq = ApusSide(lab: lab.hq, guest: try await lab.hq.guest(), command: settings.tools.command)
        let bench = SiteBench(lab: lab, hq: hq, settings: settings)
        switch benchmark {
        case .replication: return try await bench.replication(benchmark.rawValue)
        case .siteMove: return try await bench.move(benchmark.rawValue)
        case .siteFailover: return try await bench.failover(benchmark.rawValue, keepsPoints: false)
        case .thinSiteFailover: return try await bench.failover(benchmark.rawValue, keepsPoints: true)
        case .linkCuts: return try await bench.linkCuts(benchmark.rawValue)
        case .ageDuringBackup: return try await bench.ageDuringBackup(benchmark.rawValue)
        default: throw BenchError("\(benchmark.rawValue) is not a benchmark of two sites.")
        }
    }

    /// Replaces the previous lab with two paired sites. Each has the volume `csv1`, and LUN 3 is unused.
    static func pairedSites(_ settings: StageSettings, isReplicaInMemory: Bool = false) async throws -> TwoSiteLab {
        for prefix in [prefix, VirshSide.prefix] { try await LabBuilder.down(prefix: prefix) }
        var disks = [LabDisk.standard[0]] + Array(repeating: LabDisk(product: "CSV", byteCount: 64 << 30), count: 2)
        let first = try LabDescription(prefix: prefix, nodeCount: 1, disks: disks)
        // Real sites share no disk. On one disk, each flush at dr stalls the guest at hq for up to 300 ms.
        disks[1].isInMemory = isReplicaInMemory
        let second = try LabDescription(prefix: prefix, nodeCount: 1, disks: disks)
        let lab = try await TwoSiteLab.up(hq: first, dr: second, tools: settings.tools)
        for site in lab.sites {
            try await site.formCluster()
            try await ClusterSide(lab: site).waitUntilWhole()
            try await site.makeVolume()
        }
        try await lab.pair(quota: "30G")
        return lab
    }

    /// The guest writes 5 MB/s of incompressible data to one disk, and measures the latency of small writes to another.
    private func replication(_ name: String) async throws -> [Row] {
        let shape = GuestShape(memoryMiB: 512, dirty: nil, diskWorkloads: ["apus.writes=/dev/vda", "apus.churn=/dev/vdb:5000"])
        let console = try await boot(GuestShape.name, shape, diskMiB: [16, 1_024])
        let cycles = 2 * settings.runs
        settings.progress("\(name): measuring for \(30 * cycles) s without replication")
        let baseline = try await console.writeLatencyP99 { try await Task.sleep(for: .seconds(30 * cycles)) }
        try await replicate(GuestShape.name)
        try await lab.link.limit(to: BitRate("100Mbit"))

        var trace = ReplicationTrace(lab: lab, console: console)
        try await trace.start()
        let latency = try await console.writeLatencyP99 {
            for cycle in 1...cycles {
                try await trace.recordNextPoint()
                settings.progress("\(name) \(cycle)/\(cycles)")
            }
        }
        settings.progress("\(name): the guest wrote \(shortNumber(trace.changedMegabytes / trace.seconds)) MB/s")
        return [
            try Row(name + "-age-p99", unit: "s", ours: [trace.ageP99], goal: .medianAtMost(60)),
            try Row(
                name + "-sent", unit: "MB", ours: [trace.sentMegabytes], peer: "changed by the guest", peers: [trace.changedMegabytes],
                goal: .ratioAtMost(1.2)),
            try Row(
                name + "-write-p99", unit: "ms", ours: [latency], peer: "without replication", peers: [baseline], goal: .ratioAtMost(1.3)),
        ]
    }

    /// Moves a writing guest with 8 GiB of random data over an unlimited link.
    private func move(_ name: String) async throws -> [Row] {
        guard let facts = try await hq.client("n1").nodes().first?.facts else { throw BenchError("No node responds.") }
        let shape = GuestShape(memoryMiB: 512, dirty: nil, diskWorkloads: ["apus.writes=/dev/vda"])
        var (ours, peers): ([Double], [Double]) = ([], [])
        // The tools run one after the other, so that replication does not slow down libvirt.
        let virsh = try await VirshSide.up(settings.tools, like: facts)
        try await fill(virsh.lab, offset: 0, byteCount: 8 << 30)
        for run in 1...settings.runs {
            peers.append(try await virsh.withGuest(shape) { try await virsh.moveWithStorage(shape).seconds })
            settings.progress("\(name) \(run)/\(settings.runs)  \(virsh.name): \(shortNumber(peers[run - 1])) s")
        }
        try await LabBuilder.down(prefix: VirshSide.prefix)

        try await boot(GuestShape.name, shape, diskMiB: [8_192])
        try await replicate(GuestShape.name)
        var (source, destination) = (lab.hq, lab.dr)
        for run in 1...settings.runs {
            // On average, a move starts half an interval after a cycle.
            try await source.apus(["replica", "sync", GuestShape.name], seconds: 1_800)
            try await Task.sleep(for: .seconds(15))
            let command = ["vm", "migrate", GuestShape.name, "--to", "\(destination.clusterName)/n1", "--accept-loss", "recovery-points"]
            ours.append(try await timed { try await source.apus(command, seconds: 1_800) })
            settings.progress("\(name) \(run)/\(settings.runs)  \(hq.name): \(shortNumber(ours[run - 1])) s")
            swap(&source, &destination)
        }
        return [try Row(name, unit: "s", ours: ours, peer: virsh.name + " --copy-storage-all", peers: peers, goal: .ratioAtMost(0.25))]
    }

    /// Measures from the start of `apus replica failover` until QEMU runs, while the first site does not respond.
    ///
    /// - Parameter keepsPoints: Uses a thin disk and the default failover, instead of a thick disk and `--commit`.
    private func failover(_ name: String, keepsPoints: Bool) async throws -> [Row] {
        let shape = GuestShape(memoryMiB: 512, dirty: nil, diskWorkloads: ["apus.writes=/dev/vda"])
        let dr = try lab.dr.node("n1").client
        var seconds: [Double] = []
        for run in 1...settings.runs {
            let vm = try VMName("\(GuestShape.name)\(run)")
            try await lab.link.restore()
            try await boot(vm.rawValue, shape, diskMiB: [256], isThin: keepsPoints, mac: String(format: "52:54:00:77:02:%02x", run))
            try await replicate(vm.rawValue)
            // A failover with only one point keeps nothing.
            if keepsPoints { try await lab.hq.apus(["replica", "sync", vm.rawValue]) }
            try await lab.link.cut()
            _ = try await hq.client("n1").stopMachine(vm, force: true)
            // An administrator does not react sooner.
            try await Task.sleep(for: .seconds(30))
            seconds.append(
                try await timed {
                    try await lab.dr.apus(["replica", "failover", vm.rawValue, "--yes"] + (keepsPoints ? [] : ["--commit"]))
                    try await waitUntil("\(vm) runs at dr") { try await dr.machine(vm).state == .running }
                })
            settings.progress("\(name) \(run)/\(settings.runs): \(shortNumber(seconds[run - 1])) s")
            let isUncommitted = try await dr.call(Endpoints.replicas).contains { $0.name == vm && $0.uncommittedFailover != nil }
            guard isUncommitted == keepsPoints else {
                throw BenchError("The failover \(keepsPoints ? "deleted" : "kept") the recovery points.")
            }
            _ = try await dr.stopMachine(vm, force: true)
        }
        return [try Row(name, unit: "s", ours: seconds)]
    }

    /// Starts a VM at `hq` with disks full of random data, and waits until its guest writes.
    @discardableResult
    func boot(
        _ name: String, _ shape: GuestShape, diskMiB: [UInt64], isThin: Bool = false, mac: String = GuestShape.mac,
        readySign: String = "WRITES"
    ) async throws -> GuestConsole {
        let client = try hq.client("n1").waiting(.seconds(1_800))
        var definition = try hq.definition(name, shape, mac: mac)
        definition.disks = diskMiB.enumerated().map { VMDisk(name: "disk\($0)", byteCount: $1 << 20) }
        _ = try await client.createMachine(CreateMachineRequest(definition: definition))
        let machine = try await client.machine(definition.name).machine
        for extent in definition.disks.flatMap({ machine.extents(of: $0.name) }) {
            try await fill(lab.hq, offset: extent.byteOffset, byteCount: extent.byteCount)
        }
        if isThin { try await lab.hq.apus(["vm", "convert-disks", name, "thin"]) }
        _ = try await client.startMachine(definition.name)
        let console = GuestConsole(try lab.hq.node("n1").runtimeFolder + "/machines/\(name)/serial.log")
        try await console.wait(for: readySign)
        return console
    }

    /// Writes random data to LUN 2.
    private func fill(_ lab: Lab, offset: UInt64, byteCount: UInt64) async throws {
        let options = [
            "bs=1M", "iflag=fullblock,count_bytes", "oflag=seek_bytes", "conv=notrunc,fsync", "seek=\(offset)", "count=\(byteCount)",
        ]
        try await lab.san.check(["dd", "if=/dev/urandom", "of=\(lab.backingFile(lun: 2))"] + options, seconds: 900)
    }

    func replicate(_ vm: String, every interval: String = "30s") async throws {
        try await lab.hq.apus(["replica", "add", vm, "--to", "dr", "--every", interval])
        let seconds = try await timed { try await lab.hq.apus(["replica", "sync", vm], seconds: 3_600) }
        settings.progress("the first copy of \(vm) took \(shortNumber(seconds)) s")
    }
}

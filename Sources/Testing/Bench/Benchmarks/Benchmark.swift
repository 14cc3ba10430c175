import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient

/// Something that can be measured by itself: `apus-bench --only NAME`.
enum Benchmark: String, CaseIterable, Sendable {
    case control
    case liveEcho = "live-echo"
    case liveIdle = "live-idle-512M"
    case liveCalm = "live-1G-200M-at-50"
    case liveBusy = "live-1G-200M-at-400"
    case liveQueues = "live-2-queues"
    case liveAdapters = "live-adapters"
    case databaseLive = "database-live"
    case databaseQuick = "database-quick"
    case databaseDrain = "database-drain"
    case compressionCost = "compression-cost"
    case devicePause = "pause-with-devices"
    case replaceQEMU = "replace-qemu"
    case guestLoad = "guest-load"
    case parallelGuests = "eight-guests"
    case dataPathCost = "diskd-cpu"
    case localDataPathCost = "local-diskd-cpu"
    case everyday
    case firewall
    case connectionRecording = "connection-recording"
    case quick = "quick-8G-1G-active"
    case drain = "drain-8-machines"
    case serviceMemory = "apusd-memory-20-machines"
    case diskPath = "disk-4k"
    case thinDisk = "thin-disk"
    case backup = "backup-8G"
    case warmImport = "warm-import-8G"
    case memoryStream = "memory-stream-4G"
    case commit = "commit-1k"
    case commitMany = "commit-64-writers"
    case manyNodes = "nodes-32"
    case manyVMs = "vms-1000"
    case failoverHeld = "failover-witness-held"
    case failoverTaken = "failover-witness-taken"
    case connectionReset = "connection-reset"
    case faultTolerance = "fault-tolerance"
    case failoverUnderLoad = "failover-bulk-io"
    case cephFailover = "ceph-failover"
    case hyperconvergedFailover = "ceph-failover-hyperconverged"
    case cephDisk = "ceph-disk"
    case localDisk = "local-disk"
    case localDirectory = "local-directory"
    case encryptedDisk = "encrypted-disk"
    case replication
    case siteMove = "site-move-8G"
    case siteFailover = "site-failover"
    case thinSiteFailover = "site-failover-thin"
    case linkCuts = "replication-link-cuts"
    case ageDuringBackup = "replication-during-backup"
    case siteLatency = "replication-50ms"
    case largeDisk = "thin-4T"
    case largeData = "thin-4T-10G"
    case simulateRate = "simulate-rate"
    case whatIf = "what-if-8000-vms"

    static var names: String { allCases.map(\.rawValue).joined(separator: ", ") }

    /// The benchmarks that run if none is named. They produce the table in Docs/performance.md.
    static let defaults: [Benchmark] = [
        .control, .liveEcho, .liveIdle, .liveCalm, .databaseLive, .databaseQuick, .databaseDrain, .compressionCost, .devicePause,
        .guestLoad, .parallelGuests, .dataPathCost, .cephDisk, .localDisk, .localDataPathCost, .everyday, .commit, .commitMany,
        .failoverHeld, .serviceMemory,
    ]

    /// The benchmarks that can have an earlier commit as their peer.
    static let comparable: [Benchmark] = [.liveEcho, .liveIdle, .liveCalm, .liveBusy, .liveQueues, .everyday]

    /// Returns the plan of a paired benchmark. The default numbers fit all of ``defaults`` into about an hour on two cores.
    ///
    /// - Parameter pairs: Replaces the default number of pairs.
    func plan(pairs: Int?) -> PairPlan {
        let standard =
            switch self {
            case .control: PairPlan(pairs: 12, pairsPerBoot: 4)
            case .liveEcho: PairPlan(pairs: 15, pairsPerBoot: 5)
            case .liveIdle: PairPlan(pairs: 12, pairsPerBoot: 4)
            case .devicePause: PairPlan(pairs: 20, pairsPerBoot: 10)
            case .drain, .databaseLive, .databaseQuick, .databaseDrain, .compressionCost, .everyday: PairPlan(pairs: 6, pairsPerBoot: 6)
            case .guestLoad, .connectionRecording: PairPlan(pairs: 24, pairsPerBoot: 6)
            case .cephDisk, .localDisk, .localDirectory, .encryptedDisk, .firewall: PairPlan(pairs: 12, pairsPerBoot: 4)
            case .failoverHeld, .failoverTaken, .failoverUnderLoad: PairPlan(pairs: 9, pairsPerBoot: 9)
            default: PairPlan(pairs: 9, pairsPerBoot: 3)
            }
        return PairPlan(pairs: pairs ?? standard.pairs, pairsPerBoot: standard.pairsPerBoot)
    }

    /// What it is compared with runs in a lab of its own.
    var needsVirsh: Bool {
        switch self {
        case .control, .liveEcho, .liveIdle, .liveCalm, .liveBusy, .liveQueues, .guestLoad, .cephDisk, .localDisk, .localDirectory,
            .encryptedDisk, .databaseLive, .databaseQuick, .parallelGuests:
            true
        default: false
        }
    }

    var stage: Stage {
        switch self {
        case .control, .liveEcho, .liveIdle, .liveCalm, .liveBusy, .liveQueues, .liveAdapters, .quick, .drain,
            .serviceMemory, .diskPath, .firewall, .connectionRecording,
            .thinDisk, .backup, .warmImport, .replaceQEMU:
            .machines
        case .databaseLive, .databaseQuick, .databaseDrain, .compressionCost, .devicePause, .guestLoad, .parallelGuests, .dataPathCost:
            .debian13VMs
        case .everyday: .everyday
        case .memoryStream: .stream
        case .commit, .commitMany: .commit
        case .manyNodes, .manyVMs: .largeCluster
        case .failoverHeld, .failoverTaken, .failoverUnderLoad, .connectionReset: .failover
        case .faultTolerance: .faultTolerance
        case .cephFailover: .cephFailover
        case .hyperconvergedFailover: .hyperconverged
        case .cephDisk: .cephVMs
        case .localDisk, .localDataPathCost: .localVMs
        case .localDirectory, .encryptedDisk: .directoryVMs
        case .replication, .siteMove, .siteFailover, .thinSiteFailover, .linkCuts, .ageDuringBackup: .sites
        case .siteLatency, .largeDisk, .largeData: .largeDisks
        case .simulateRate, .whatIf: .rules
        }
    }
}

/// Benchmarks that share labs. One stage after the other: a lab that is up takes some of the machine also when it is idle.
enum Stage: CaseIterable, Sendable {
    case machines, debian13VMs, cephVMs, localVMs, directoryVMs, stream, commit, failover, faultTolerance, cephFailover, hyperconverged
    case sites, largeDisks, largeCluster, everyday, rules
}

/// What a stage is given.
struct StageSettings: Sendable {
    var tools: LabTools
    /// The programs of an earlier commit, which replace the peer.
    var baseline: LabTools?
    /// The value of `--runs`.
    var requestedRuns: Int?
    /// Told in a few words what has been reached.
    var progress: @Sendable (String) -> Void

    /// The repetitions of a benchmark that has no ``PairPlan``.
    var runs: Int { requestedRuns ?? 5 }
    /// The repetitions of a measurement that takes many minutes.
    var longRuns: Int { (runs + 4) / 5 }
}

extension Stage {
    /// Prefixes of all labs that a stage may have built.
    static let prefixes =
        [
            ApusSide.prefix, VirshSide.prefix, CommitBench.prefix, EtcdSide.prefix, FailoverBench.prefix, LargeClusterBench.prefix,
            SiteBench.prefix, CephFailoverBench.prefix, VirshSide.twinPrefix, ApusSide.baselinePrefix,
        ] + EverydayBench.prefixes

    /// Builds what the stage needs, and hands each of its benchmarks to `measure` with the way to its rows. The labs stay up.
    ///
    /// - Parameter note: Told what is worth knowing about the machine in this stage.
    func run(
        _ wanted: [Benchmark], _ settings: StageSettings, note: (String) -> Void,
        measure: (Benchmark, () async throws -> [Row]) async throws -> Void
    ) async throws {
        switch self {
        case .machines, .debian13VMs, .cephVMs, .localVMs, .directoryVMs:
            let storage: LabStorage = self == .machines || self == .debian13VMs ? .iscsi : self == .cephVMs ? .ceph : .local
            let system = self == .debian13VMs ? try await settings.tools.system(of: "trixie", packages: "bench-node") : nil
            let apus = try await LabStorage.$createsDirectories.withValue(self == .directoryVMs) {
                try await ApusSide.up(settings.tools, storage: storage, system: system)
            }
            guard let facts = try await apus.client("n1").nodes().compactMap(\.facts).first else { throw BenchError("No node responds.") }
            note("QEMU \(facts.qemuVersion), \(facts.acceleration.rawValue.uppercased())")
            var bench = Bench(apus: apus, facts: facts, settings: settings)
            if let tools = settings.baseline {
                var baseline = try await ApusSide.up(tools, prefix: ApusSide.baselinePrefix)
                (baseline.name, baseline.isLossless) = ("baseline", false)
                bench.baseline = baseline
            } else if wanted.contains(where: \.needsVirsh) {
                bench.virsh = try await VirshSide.up(settings.tools, like: facts, storage: storage, system: system)
            }
            for benchmark in wanted { try await measure(benchmark) { try await bench.rows(of: benchmark) } }
        case .stream:
            let bench = try StreamBench(runs: settings.runs, progress: settings.progress)
            for benchmark in wanted { try await measure(benchmark) { try await bench.rows(benchmark) } }
        case .commit:
            let programs = try await BenchPrograms.build(settings.tools)
            defer { programs.remove() }
            let bench = CommitBench(settings: settings, programs: programs)
            for benchmark in wanted {
                try await measure(benchmark) {
                    benchmark == .commit ? try await bench.oneWriter(benchmark) : try await bench.manyWriters(benchmark)
                }
            }
        case .largeCluster:
            let bench = LargeClusterBench(settings: settings)
            for benchmark in wanted {
                try await measure(benchmark) {
                    benchmark == .manyNodes ? try await bench.manyNodes(benchmark) : try await bench.manyVMs(benchmark)
                }
            }
        case .everyday:
            for benchmark in wanted { try await measure(benchmark) { try await EverydayBench(settings: settings).rows(benchmark) } }
        case .failover:
            let programs = try await BenchPrograms.build(settings.tools)
            defer { programs.remove() }
            let bench = try await FailoverBench.up(settings, programs)
            for benchmark in wanted {
                try await measure(benchmark) {
                    if benchmark == .connectionReset { return try await bench.connectionReset(benchmark) }
                    if benchmark == .failoverUnderLoad { try await bench.addBulkIO(settings.tools) }
                    return try await bench.rows(benchmark, isTaken: benchmark == .failoverTaken)
                }
            }
        case .faultTolerance:
            let programs = try await BenchPrograms.build(settings.tools)
            defer { programs.remove() }
            let bench = try await FaultToleranceBench.up(settings, programs)
            for benchmark in wanted { try await measure(benchmark) { try await bench.rows(benchmark) } }
        case .cephFailover, .hyperconverged:
            let bench = CephFailoverBench(settings: settings)
            for benchmark in wanted {
                try await measure(benchmark) {
                    self == .cephFailover ? try await bench.external(benchmark) : try await bench.hyperconverged(benchmark)
                }
            }
        case .sites:
            for benchmark in wanted { try await measure(benchmark) { try await SiteBench.rows(of: benchmark, settings) } }
        case .largeDisks:
            for benchmark in wanted { try await measure(benchmark) { try await LargeDiskBench(settings: settings).rows(of: benchmark) } }
        case .rules:
            let rate = try SimulateRate(settings.tools, runs: settings.runs, progress: settings.progress)
            for benchmark in wanted {
                try await measure(benchmark) {
                    benchmark == .whatIf ? try WhatIfBench(runs: settings.runs).rows(benchmark) : try await rate.rows(benchmark)
                }
            }
        }
    }
}

/// What the benchmarks of machines are given.
struct Bench: Sendable {
    var apus: ApusSide
    /// nil when no benchmark that was asked for needs it.
    var virsh: VirshSide?
    /// An earlier commit, which replaces libvirt.
    var baseline: ApusSide?
    /// The facts of the first node.
    var facts: NodeFacts
    var settings: StageSettings
    var runs: Int { settings.runs }
    var progress: @Sendable (String) -> Void { settings.progress }

    func plan(_ benchmark: Benchmark) -> PairPlan { benchmark.plan(pairs: settings.requestedRuns) }

    func requireVirsh(_ benchmark: Benchmark) throws(BenchError) -> VirshSide {
        guard let virsh else { throw BenchError("\(benchmark.rawValue) needs libvirt.") }
        return virsh
    }

    func rows(of benchmark: Benchmark) async throws -> [Row] {
        switch benchmark {
        case .control: try await EchoGuest.withShape(apus.lab.tools) { try await controls(benchmark, $0) }
        case .liveEcho:
            try await EchoGuest.withShape(apus.lab.tools) {
                try await liveMigration(benchmark, $0, MigrationGoals(pause: .level, gap: .ratioAtMost(0.1)))
            }
        case .liveIdle:
            try await liveMigration(
                benchmark, GuestShape(memoryMiB: 512, dirty: nil), MigrationGoals(total: .ratioAtMost(0.33), gap: .ratioAtMost(0.5)))
        case .liveCalm:
            try await liveMigration(benchmark, GuestShape(memoryMiB: 1_024, dirty: (200, 50)), MigrationGoals(total: .ratioAtMost(0.45)))
        case .liveBusy:
            // What is rewritten meanwhile is all of the 200 MB, and TLS carries about 250 MB/s.
            try await liveMigration(benchmark, GuestShape(memoryMiB: 1_024, dirty: (200, 400), maxDowntimeMilliseconds: 1_500))
        case .liveQueues: try await liveMigration(benchmark, GuestShape(memoryMiB: 512, dirty: nil, queues: 2))
        case .liveAdapters: try await adapterGap(benchmark)
        case .devicePause: try await devicePause(benchmark)
        case .guestLoad, .cephDisk, .localDisk, .localDirectory, .encryptedDisk: try await guestLoad(benchmark)
        case .firewall: try await firewallLoad(benchmark)
        case .connectionRecording: try await connectionRecording(benchmark)
        case .replaceQEMU: try await replacementPause(benchmark)
        case .quick: try await quickMigration(benchmark)
        case .drain: try await drain(benchmark, of: 8, GuestShape(memoryMiB: 256, dirty: nil), goal: .ratioAtMost(1.08))
        case .databaseDrain: try await drain(benchmark, of: 4, databaseGuest(), goal: .ratioAtMost(0.4))
        case .databaseLive, .databaseQuick: try await databaseMigration(benchmark)
        case .compressionCost: try await compressionCost(benchmark)
        case .parallelGuests: try await parallelGuests(benchmark)
        case .dataPathCost, .localDataPathCost: try await dataPathCost(benchmark)
        case .serviceMemory: try await serviceMemory(benchmark)
        case .diskPath: try await diskPath(benchmark)
        case .thinDisk: try await thinDisk(benchmark)
        case .warmImport: try await warmImport(benchmark)
        case .backup: try await backup(benchmark)
        default: throw BenchError("\(benchmark.rawValue) is not a VM benchmark.")
        }
    }
}

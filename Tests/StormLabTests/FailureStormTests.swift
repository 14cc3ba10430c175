import ClusterModel
import Foundation
import Lab
import NodeClient
import SeededRandom
import Testing

@testable import ClusterTesting

private let environment = ProcessInfo.processInfo.environment

/// Goal: no order of failures lets two nodes write to one disk, loses what a guest was told is written, or keeps a machine down for good.
///
/// Method: two guests journal to a thick and a thin disk while nodes, links, services and the array fail, by a plan that is drawn from a seed; faults
/// overlap. After each round all is mended, the machines have to run on one node each and write, and the journals have to be whole. In the end the thin
/// disk's image has to be whole, too. `make storm SEED=7 MINUTES=20` plays one plan for longer. `STORAGE=ceph` uses three nodes on Ceph.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."), .tags(.failureDetection))
struct FailureStormTests {
    private static let seed = environment["APUS_SEED"].flatMap(UInt64.init) ?? 1
    private static let length = Duration.seconds((environment["APUS_MINUTES"].flatMap(Double.init) ?? 0.5) * 60)

    @Test("whatever fails, in whatever order: the journals are whole, and have one writer at a time", .timeLimit(.minutes(240)))
    func storm() async throws {
        let storage = try LabStorage(environment: environment, allowing: [.iscsi, .ceph])
        print("    To replay: make storm SEED=\(Self.seed) MINUTES=\(Self.length / .seconds(60)) STORAGE=\(storage)")
        let array = BadArray()
        try await ClusterStage.run(nodes: storage.usualNodeCount, hasWitness: storage.hasSAN, storage: storage, usesMigrationNetwork: true)
        {
            if storage.hasSAN { try await array.stand(before: $0) }
        } test: { stage in
            try await stage.settle()
            try await GuestMachine.prepare(stage)
            try await stage.pauseExtraNodes()
            var busy = GuestMachine(stage, number: 1)
            busy.bulkPeriod = 2_000
            let machines = [busy, GuestMachine(stage, number: 2, isThin: true)]
            for machine in machines {
                try await machine.create(bootsFromDisk: false)
                _ = try await machine.client(ClusterStage.n1).startMachine(machine.name)
            }
            for machine in machines { try await machine.awaitRecords(beyond: 0) }
            try await rage(stage, array, machines)
            for machine in machines where machine.isThin { try await machine.checkImage() }
        }
    }

    private func rage(_ stage: ClusterStage, _ array: BadArray, _ machines: [GuestMachine]) async throws {
        var generator = SeededGenerator(seed: Self.seed)
        let end = ContinuousClock.now + Self.length
        var round = 0
        repeat {
            round += 1
            try await play(FaultPlan(&generator, for: stage.lab.description), stage, array, round)
            if stage.lab.description.storage.hasSAN { try await array.order("clear") }
            try await stage.heal()
            try await stage.settle()
            for machine in machines {
                _ = try await machine.settle(within: 180)
                let last = machine.lastRecord()
                do { try await machine.awaitRecords(beyond: last) } catch {
                    throw Unexpected("Seed \(Self.seed), after round \(round): \(error)")
                }
                guard !machine.isThin else { continue }
                let journal = try await machine.journal()
                try #require(journal.good, "seed \(Self.seed), round \(round): \(journal)")
            }
        } while ContinuousClock.now < end
    }

    /// Each fault begins and ends at its time, whatever became of the others.
    private func play(_ plan: FaultPlan, _ stage: ClusterStage, _ array: BadArray, _ round: Int) async throws {
        let begin = ContinuousClock.now
        try await withThrowingTaskGroup(of: Void.self) { group in
            for strike in plan.strikes {
                group.addTask {
                    try await Task.sleep(until: begin + strike.begin, clock: .continuous)
                    print("    \(round): \(strike)")
                    let node = try stage.node(strike.node)
                    let mend = try await strike.fault.begin(at: node, stage.lab, array)
                    try await Task.sleep(until: begin + strike.begin + strike.length, clock: .continuous)
                    try await mend?()
                }
            }
            try await group.waitForAll()
        }
    }
}

/// What fails in one round, and when.
struct FaultPlan: Sendable {
    struct Strike: Sendable, CustomStringConvertible {
        var fault: Fault
        var node: NodeName
        /// Since the round began.
        var begin: Duration
        var length: Duration
        var description: String { "\(fault) at \(node) after \(begin), for \(length)" }
        func overlaps(_ other: Strike) -> Bool {
            node == other.node && begin < other.begin + other.length + .seconds(1) && other.begin < begin + length + .seconds(1)
        }
    }
    var strikes: [Strike] = []

    init(_ generator: inout SeededGenerator, for lab: LabDescription) {
        let faults = Fault.allCases.filter { $0.requiredStorage == nil || $0.requiredStorage == lab.storage }
        for _ in 0..<Int.random(in: 3...6, using: &generator) {
            guard let fault = faults.randomElement(using: &generator),
                let node = lab.nodes.randomElement(using: &generator)
            else { continue }
            var strike = Strike(
                fault: fault, node: node, begin: .milliseconds(Int.random(in: 0...20_000, using: &generator)),
                length: .milliseconds(Int.random(in: 500...15_000, using: &generator)))
            if fault == .powerDuringBulkIO { strike.length += .milliseconds(2_500) }
            // One plug is pulled once at a time.
            if fault.pullsPlug, strikes.contains(where: { $0.fault.pullsPlug && $0.overlaps(strike) }) { continue }
            // A Ceph fault affects all nodes, so the end of one would also end a second of the same kind.
            if fault.requiredStorage == .ceph, strikes.contains(where: { $0.fault == fault }) { continue }
            strikes.append(strike)
        }
        strikes.sort { $0.begin < $1.begin }
    }
}

enum Fault: CaseIterable, Sendable {
    case power, freeze, cluster, storage, silentStorage, allNetworks, target, dataPath, service, corosync
    case slowWrites, lateAnswers, lostAnswers, doubledAnswers, stall, drop, reset
    case isolation, hungService, heartbeat, powerDuringBulkIO
    case osdCrash, monitorCrash, cephStall, monitorStall, heldMaps, slowCeph, cephCut

    /// The storage that the fault applies to; nil for all.
    var requiredStorage: LabStorage? {
        switch self {
        case .target, .slowWrites, .lateAnswers, .lostAnswers, .doubledAnswers, .stall, .drop, .reset: .iscsi
        case .osdCrash, .monitorCrash, .cephStall, .monitorStall, .heldMaps, .slowCeph, .cephCut: .ceph
        default: nil
        }
    }

    var pullsPlug: Bool {
        switch self {
        case .power, .powerDuringBulkIO, .cluster, .storage, .silentStorage, .allNetworks, .isolation: true
        default: false
        }
    }

    /// - Returns: What ends it; nil for what is over at once.
    func begin(at node: LabNode, _ lab: Lab, _ array: BadArray) async throws -> (@Sendable () async throws -> Void)? {
        func cut(_ networks: [LabNetwork], isSilent: Bool = false) async throws -> (@Sendable () async throws -> Void)? {
            guard node.isRunning else { return nil }
            for network in networks { try await node.cut(network, isSilent: isSilent) }
            return { if node.isRunning { for network in networks { try await node.restore(network) } } }
        }
        switch self {
        case .power:
            guard node.isRunning else { return nil }
            try await node.powerOff()
            return { if !node.isRunning { try await node.powerOn() } }
        case .powerDuringBulkIO:
            guard node.isRunning else { return nil }
            // On a slow link, the guest's next bulk transfer is still in progress at the power cut, which also removes the limit.
            try await lab.throttleStorage(of: node, reads: 24, writes: 24)
            try await Task.sleep(for: .milliseconds(2_500))
            return try await Fault.power.begin(at: node, lab, array)
        case .freeze:
            let frozen = node.member.processes
            for process in frozen { kill(process, SIGSTOP) }
            return { for process in frozen { kill(process, SIGCONT) } }
        case .cluster: return try await cut([.cluster])
        case .storage: return try await cut([.storage])
        case .silentStorage: return try await cut([.storage], isSilent: true)
        case .allNetworks: return try await cut(LabNetwork.ofNode)
        case .isolation: return try await cut([.cluster, .migration], isSilent: true)
        case .hungService:
            node.signal(SIGSTOP, processesNamed: "apusd")
            return { node.signal(SIGCONT, processesNamed: "apusd") }
        case .heartbeat: _ = node.signal(SIGKILL, processesNamed: "apus-heartbeat")
        case .target: try await lab.restartSAN()
        case .dataPath: _ = node.signal(SIGKILL, processesNamed: "apus-diskd")
        case .service: _ = node.signal(SIGKILL, processesNamed: "apusd")
        case .corosync: _ = node.signal(SIGKILL, processesNamed: "corosync")
        case .slowWrites: try await array.order("slow=4s on=write every=5")
        case .lateAnswers: try await array.order("late=3s on=write every=7")
        case .lostAnswers: try await array.order("lose on=write every=50 first=3")
        case .doubledAnswers: try await array.order("twice=1s every=3")
        case .stall: try await array.order("stall=4s")
        case .drop: try await array.order("drop")
        case .reset: try await array.order("reset")
        case .osdCrash: try lab.ceph().signal(SIGKILL, programs: ["ceph-osd"])
        case .monitorCrash: try lab.ceph().signal(SIGKILL, programs: ["ceph-mon"])
        case .cephStall:
            try lab.ceph().freeze()
            return { try lab.ceph().thaw() }
        case .monitorStall:
            try lab.ceph().signal(SIGSTOP, programs: ["ceph-mon"])
            return { try lab.ceph().signal(SIGCONT, programs: ["ceph-mon"]) }
        case .heldMaps:
            try await lab.ceph().holdMaps()
            return { try await lab.ceph().releaseMaps() }
        case .slowCeph:
            try await lab.throttleStorage(megabitsPerSecond: 1)
            return { try await lab.throttleStorage(megabitsPerSecond: nil) }
        case .cephCut:
            try await lab.cutSAN(isSilent: true)
            return { try await lab.restoreSAN() }
        }
        return nil
    }
}

import ClusterAPI
import ClusterModel
import Foundation
import TestSupport
import Testing

@testable import NodeMonitoring

/// Samples as a node takes them, made up.
enum Measured {
    static let node = NodeName(unchecked: "n1")
    static let start = ContinuousClock.now

    static func definition(_ name: String, vcpus: Int = 2) -> VMDefinition {
        VMDefinition.sample(name, vcpus: vcpus)
    }

    static func sample(
        after seconds: Int, busy: UInt64 = 0, idle: UInt64 = 0, _ machines: [LoadSample.Machine] = []
    ) -> LoadSample {
        LoadSample(
            time: start + .seconds(seconds), processors: .init(busy: busy, idle: idle), memoryBytes: 1_000, memoryAvailableBytes: 400,
            machines: machines)
    }

    static func machine(
        _ name: String = "web", process: Int32 = 1, ticks: UInt64 = 0, _ counts: [(UsageCounts.Figure, String, UInt64)] = []
    ) -> LoadSample.Machine {
        var all = [UsageCounts.Counter(figure: .processorTicks, place: ""): ticks]
        for (figure, place, count) in counts { all[.init(figure: figure, place: place)] = count }
        return LoadSample.Machine(definition: definition(name), processID: process, residentBytes: 1 << 20, counts: all)
    }
}

@Suite("How busy nodes and machines are")
struct LoadTests {
    @Test("Two samples give a rate; before that there is none") func rate() throws {
        let first = Measured.machine(ticks: 90_000, [(.receivedBytes, "tap", 5_000_000), (.writtenBytes, "root", 10)])
        var account = LoadAccount(of: Measured.node, Measured.sample(after: 0, busy: 1_000, idle: 1_000, [first]))
        #expect(account.load.cpu == 0 && account.load.memoryUsedBytes == 600)
        #expect(account.load.machines.first?.cpu == 0 && account.load.machines.first?.receivedBytesPerSecond == 0)

        // Half of four processors for two seconds; a machine with two vCPUs that keeps one busy.
        let second = Measured.machine(ticks: 90_200, [(.receivedBytes, "tap", 5_003_000), (.writtenBytes, "root", 8_202)])
        account.add(Measured.sample(after: 2, busy: 1_400, idle: 1_400, [second]))
        #expect(account.load.cpu == 0.5)
        let web = try #require(account.load.machines.first)
        #expect(web.cpu == 0.5 && web.receivedBytesPerSecond == 1_500 && web.writeBytesPerSecond == 4_096 && web.sentBytesPerSecond == 0)
        #expect(web.memoryUsedBytes == 1 << 20)
        #expect(account.machines[web.name]?.counts.totals[.receivedBytes] == 5_003_000)
    }

    @Test("A counter that went back began anew, and the total goes on") func countersThatBeginAnew() {
        func counts(_ root: UInt64, _ data: UInt64) -> [UsageCounts.Counter: UInt64] {
            [.init(figure: .readBytes, place: "root"): root, .init(figure: .readBytes, place: "data"): data]
        }
        var usage = UsageCounts(counts(100, 7_000))
        usage.add(counts(30, 7_010))
        #expect(usage.added[.readBytes] == 40 && usage.totals[.readBytes] == 7_140)
        // A data path that is away for a moment says nothing, and is not counted twice when it is back.
        usage.add([:])
        #expect(usage.added[.readBytes] == nil && usage.totals[.readBytes] == 7_140)
        usage.add(counts(31, 7_010))
        #expect(usage.added[.readBytes] == 1 && usage.totals[.readBytes] == 7_141)
    }

    @Test("What is seen for the first time may be days old: it is in the total, and in no rate") func lateCounter() {
        var usage = UsageCounts([:])
        usage.add([.init(figure: .readBytes, place: "root"): 1 << 40])
        #expect(usage.added[.readBytes] == nil && usage.totals[.readBytes] == 1 << 40)
    }

    @Test("A machine that was started anew is counted anew") func restart() {
        var account = LoadAccount(of: Measured.node, Measured.sample(after: 0, [Measured.machine(process: 1, ticks: 5_000)]))
        account.add(Measured.sample(after: 2, [Measured.machine(process: 2, ticks: 5_100)]))
        #expect(account.load.machines.first?.cpu == 0)
        #expect(account.machines.first?.value.counts.totals[.processorTicks] == 5_100)
        account.add(Measured.sample(after: 4, [Measured.machine(process: 2, ticks: 9_000)]))
        // QEMU's own threads may take more than the vCPUs have.
        #expect(account.load.machines.first?.cpu == 1)
        account.add(Measured.sample(after: 6))
        #expect(account.load.machines.isEmpty && account.machines.isEmpty)
    }

    @Test("One value a minute, of all of that minute, and the last 60") func history() {
        var account = LoadAccount(of: Measured.node, Measured.sample(after: 0))
        // Busy in the first half of each minute.
        var (busy, idle) = (UInt64(0), UInt64(0))
        for second in stride(from: 2, through: 61 * 60, by: 2) {
            if (second - 2) % 60 < 30 { busy += 200 } else { idle += 200 }
            account.add(Measured.sample(after: second, busy: busy, idle: idle))
            if second == 58 { #expect(account.load.history.isEmpty) }
            if second == 120 { #expect(account.load.history == [0.5, 0.5]) }
        }
        #expect(account.load.history == Array(repeating: 0.5, count: 60))
    }

    @Test("Idle time may go back a little (proc(5)), and nothing breaks") func idleGoesBack() {
        var account = LoadAccount(of: Measured.node, Measured.sample(after: 0, busy: 100, idle: 100))
        account.add(Measured.sample(after: 2, busy: 100, idle: 99))
        #expect(account.load.cpu == 0)
        account.add(Measured.sample(after: 4, busy: 110, idle: 98))
        #expect(account.load.cpu == 1)
    }
}

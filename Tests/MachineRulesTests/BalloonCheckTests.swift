import ClusterModel
import MachineRules
import SeededRandom
import Testing

@Suite("The balloon check")
struct BalloonCheckTests {
    /// A guest with 512 MiB to 4 GiB under KVM, and a node that samples it twice a second. QEMU's overhead is 80 MiB.
    private struct World {
        var check: BalloonCheck
        var now = Duration.zero
        var assignedMiB: Int
        /// The node's target, if it is below the assigned size.
        var targetMiB: Int?
        var actualMiB = 4_096
        var usedMiB = 500
        var residentMiB = 680
        var peakMiB = 680
        /// QEMU's own part of the resident size.
        var qemuMiB = 60
        var measurements = 0
        var sendsStatistics = true
        var inflates = true
        var isPausedByUser = false
        var statistics: (availableMiB: Int, time: Duration)?

        init(assignedMiB: Int = 4_096, inherited: DynamicMemoryStatus? = nil, isColdBoot: Bool = true) {
            var definition = Fixture.machine.definition
            (definition.memoryMiB, definition.minMemoryMiB) = (4_096, 512)
            check = BalloonCheck(of: definition, acceleration: .kvm, inherited: inherited, isColdBoot: isColdBoot, at: .zero)
            self.assignedMiB = assignedMiB
        }

        /// A guest that has passed the test.
        static func verified(assignedMiB: Int) -> World {
            var world = World(assignedMiB: assignedMiB)
            #expect(world.run(20) == [.report(.verified(startupMiB: 750))])
            return world
        }

        mutating func run(_ seconds: Int) -> [BalloonCheck.Action] {
            var actions: [BalloonCheck.Action] = []
            for _ in 0..<seconds * 2 {
                now += .milliseconds(500)
                let (isRunning, target) = (!check.isPaused && !isPausedByUser, targetMiB ?? assignedMiB)
                let balloonMiB = check.balloonTargetMiB(for: check.testTargetMiB ?? target)
                if isRunning, inflates { actualMiB = max(balloonMiB, actualMiB - 512, usedMiB) }
                if isRunning, sendsStatistics, now - (statistics?.time ?? .zero) >= .seconds(5) { statistics = (actualMiB - usedMiB, now) }
                peakMiB = max(peakMiB, residentMiB)
                var sample = BalloonSample(
                    actualMiB: actualMiB, residentMiB: residentMiB, peakMiB: peakMiB, availableMiB: statistics?.availableMiB,
                    statisticsAge: statistics.map { now - $0.time }, isRunning: isRunning)
                if check.needsQEMUSize(sample, assignedMiB: assignedMiB, at: now) {
                    (sample.qemuMiB, measurements) = (qemuMiB, measurements + 1)
                }
                if let action = check.step(sample, assignedMiB: assignedMiB, targetMiB: target, at: now) { actions.append(action) }
            }
            return actions
        }
    }

    private func failure(_ reason: String) -> BalloonCheck.Action { .report(.failed(reason: reason)) }

    @Test("A working guest is verified once, with its startup size and demand", arguments: [512, 1_024, 4_096])
    func working(assignedMiB: Int) {
        var world = World(assignedMiB: assignedMiB)
        (world.residentMiB, world.peakMiB) = (560, 680)
        #expect(world.run(600) == [.report(.verified(startupMiB: 750))])
        #expect(world.check.canShrink && world.check.demandMiB == 600 && world.actualMiB == assignedMiB)
        #expect(world.measurements == 0)
    }

    @Test("A guest that touches all its memory at boot needs its maximum, and an adopted guest is not measured")
    func startupSize() {
        var (zeroing, adopted) = (World(), World(isColdBoot: false))
        zeroing.peakMiB = 4_150
        #expect(zeroing.run(20) == [.report(.verified(startupMiB: 4_096))])
        #expect(adopted.run(20) == [.report(.verified(startupMiB: nil))])
    }

    @Test("A guest without a driver fails once, and is tested as soon as it has one")
    func noDriver() {
        var world = World()
        (world.sendsStatistics, world.inflates) = (false, false)
        #expect(world.run(300) == [] && !world.check.canShrink)
        #expect(world.run(600) == [failure("the guest reports no memory statistics")])
        (world.sendsStatistics, world.inflates) = (true, true)
        #expect(world.run(5) == [.report(.verified(startupMiB: 750))])
    }

    @Test("A guest that does not inflate fails, and is tested again every five minutes")
    func ignoresTarget() {
        var world = World()
        world.inflates = false
        #expect(world.run(400) == [failure("the guest does not return memory")] && world.check.testTargetMiB == nil)
        world.inflates = true
        #expect(world.run(200) == [])
        #expect(world.run(100) == [.report(.verified(startupMiB: 750))])
    }

    @Test("Only the resident size proves an inflation")
    func lies() {
        var world = World.verified(assignedMiB: 4_096)
        (world.targetMiB, world.residentMiB) = (1_024, 4_000)
        #expect(world.run(60) == [failure("the guest does not return memory")] && world.actualMiB == 1_024)
    }

    @Test("A guest does not fail because it keeps memory that it uses, and an inflation does not lower its demand")
    func belowDemand() {
        var world = World.verified(assignedMiB: 4_096)
        (world.usedMiB, world.residentMiB) = (2_000, 2_100)
        #expect(world.run(10) == [])
        world.targetMiB = 1_024
        for _ in 0..<100 { #expect(world.run(1) == [] && world.check.demandMiB == 2_400) }
    }

    @Test("A pause only suspends reclaiming, but stale statistics of a running guest are a failure")
    func stale() {
        var world = World.verified(assignedMiB: 4_096)
        world.isPausedByUser = true
        #expect(world.run(600) == [] && !world.check.canShrink && world.check.demandMiB == nil)
        world.isPausedByUser = false
        #expect(world.run(10) == [] && world.check.canShrink)
        world.sendsStatistics = false
        #expect(world.run(60) == [failure("the guest has stopped reporting memory statistics")] && !world.check.canShrink)
    }

    @Test("The statistics and the balloon size from before a reset prove nothing")
    func reset() {
        var world = World.verified(assignedMiB: 1_024)
        world.sendsStatistics = false
        world.check.reset(at: world.now)
        #expect(world.run(100) == [] && world.check.state == .untested && world.check.testTargetMiB == nil)
        world.sendsStatistics = true
        #expect(world.run(10) == [.report(.verified(startupMiB: 750))])
    }

    @Test("An overrun pauses the guest until it has its demand, also after a migration")
    func overrun() {
        var world = World.verified(assignedMiB: 1_024)
        world.residentMiB = 1_200
        #expect(world.run(600) == [failure("the guest has exceeded its assigned memory"), .pause] && world.check.demandMiB == 1_400)
        var migrated = World(assignedMiB: 1_399, inherited: world.check.status(assignedMiB: 1_024, residentMiB: 1_200), isColdBoot: false)
        migrated.residentMiB = 1_200
        #expect(migrated.run(60) == [] && migrated.check.isPaused)
        migrated.assignedMiB = 1_400
        #expect(migrated.run(1) == [.resume] && !migrated.check.isPaused)
    }

    @Test("The balloon compensates for the growth of QEMU itself, which is no fault of the guest")
    func largeQEMU() {
        var world = World.verified(assignedMiB: 1_024)
        (world.qemuMiB, world.residentMiB) = (280, 1_304)
        #expect(world.run(2) == [] && world.actualMiB == 824 && world.check.demandMiB == 1_224)
        world.residentMiB = 1_104
        #expect(world.run(600) == [] && world.check.canShrink && world.check.demandMiB == 800 && world.measurements <= 61)
        (world.qemuMiB, world.residentMiB) = (60, 884)
        #expect(world.run(20) == [] && world.actualMiB == 1_024 && world.check.demandMiB == 600)
    }

    @Test("A large QEMU does not hide an overrun of the guest")
    func largeQEMUAndGuest() {
        var world = World.verified(assignedMiB: 1_024)
        (world.qemuMiB, world.residentMiB) = (280, 1_400)
        #expect(world.run(1) == [failure("the guest has exceeded its assigned memory"), .pause])
    }

    @Test("A guest that cannot compensate for its QEMU is paused until QEMU shrinks, and its balloon has not failed")
    func largeQEMUOnFullNode() {
        var world = World.verified(assignedMiB: 1_024)
        (world.qemuMiB, world.residentMiB) = (280, 1_304)
        #expect(world.run(60) == [.pause])
        (world.qemuMiB, world.residentMiB) = (60, 1_084)
        #expect(world.run(60) == [.resume] && world.check.canShrink)
    }

    @Test("An overrun during a boot restarts QEMU, and only a cold boot removes the record", arguments: [false, true])
    func bootOverrun(isColdBoot: Bool) {
        var world = isColdBoot ? World(assignedMiB: 1_024) : World.verified(assignedMiB: 1_024)
        if !isColdBoot { world.check.reset(at: world.now) }
        (world.sendsStatistics, world.residentMiB) = (false, 1_200)
        let report = isColdBoot ? [failure("the guest needed more memory to boot than was measured")] : []
        #expect(world.run(25) == report + [.pause])
        #expect(world.run(600) == [.restart])
    }

    @Test("Whatever a guest reports, it never runs above its limit for more than a second", arguments: UInt64(0)..<20)
    func hostile(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        var world = World(assignedMiB: 1_024)
        let limits = try #require(MemoryLimits(of: world.check.definition, assignedMiB: 1_024, acceleration: .kvm))
        for _ in 0..<200 {
            (world.sendsStatistics, world.inflates, world.actualMiB) = (false, false, random.below(4_097))
            world.statistics = ([.min, -1, 0, .max, random.below(8_000)][random.below(5)], world.now)
            if !world.check.isPaused { world.residentMiB = random.chance(50) ? 1_300 : 600 + random.below(500) }
            if random.chance(30) { world.check.reset(at: world.now) }
            _ = world.run(1)
            try #require(world.check.isPaused == limits.areExceeded(byResidentMiB: world.residentMiB))
            try #require(world.check.demandMiB.map { (512...4_096).contains($0) } != false)
            if world.check.isPaused, random.chance(300) { world.residentMiB = 600 }
        }
    }

    @Test("The hot-add check counts the balloon as part of a Linux guest")
    func hotAdd() {
        var definition = World().check.definition
        #expect(HotAddCheck.guestTotalMiB(of: definition, reportedMiB: 900, actualMiB: 1_024) == 3_972)
        definition.guest = .windows
        #expect(HotAddCheck.guestTotalMiB(of: definition, reportedMiB: 4_000, actualMiB: 1_024) == 4_000)
    }
}

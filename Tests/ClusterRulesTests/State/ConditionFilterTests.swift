import ClusterModel
import ClusterRules
import SeededRandom
import Testing

@Suite("A condition that persists is one event")
struct ConditionFilterTests {
    private func report(_ note: EventNote, _ filter: inout ConditionFilter, _ state: inout ClusterState, second: Int) throws -> Bool {
        guard filter.isNew(note, in: state, at: .seconds(second)) else { return false }
        filter.markReported(note, in: state, at: .seconds(second))
        try apply(.noteEvent(note: note), at: StateFixture.place(), to: &state)
        return true
    }

    private func note(_ vm: String = "web", _ cause: String = "n2 has 5 MiB of free memory.") -> EventNote {
        EventNote(node: StateFixture.id(1), severity: .warning, cause: cause, sentence: "\(vm) cannot be migrated.")
    }

    @Test("Numbers, units, times and identifiers do not change a key", arguments: UInt64(0)..<50)
    func variableParts(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        func message() -> String {
            let size = "\(random.below(999))\(random.chance(500) ? ".5 GiB" : " MiB")"
            let count = random.chance(500) ? "1 VM" : "\(random.below(99) + 2) VMs"
            return "n2 has \(size) free for \(count) since \(random.below(24)):\(random.below(60))Z (PID \(random.below(9_999))) "
                + "in /tmp/\(StateFixture.uuid(random.below(200)))/log or /tmp/\(String(0xa000 + random.below(0x5fff), radix: 16)) now."
        }
        let (first, second) = (message(), message())
        #expect(ConditionKey(first) == ConditionKey(second), "\(first) \(second)")
        #expect(ConditionKey(first) != ConditionKey(second.replacing("n2", with: "n3")))
        #expect(ConditionKey(first) != ConditionKey(second.replacing("free", with: "reserved")))
    }

    @Test("A condition is reported again only after a quiet period", arguments: UInt64(0)..<20)
    func quietPeriod(seed: UInt64) throws {
        var (random, filter, state) = (SeededGenerator(seed: seed), ConditionFilter(), try StateFixture.cluster(nodes: 2))
        var (second, lastSeen) = (0, [String: Int]())
        for _ in 0..<300 {
            second += random.below(250)
            // Names that are numbers must stay distinct.
            let vm = "10\(random.below(3))"
            let isReported = try report(note(vm, "n2 has \(random.below(500)) MiB free."), &filter, &state, second: second)
            #expect(isReported == (lastSeen[vm].map { second - $0 >= 600 } ?? true))
            lastSeen[vm] = second
        }
    }

    @Test("A new leader does not repeat an event, but a new drain of the node does")
    func takeover() throws {
        var (first, second, state) = (ConditionFilter(), ConditionFilter(), try StateFixture.cluster(nodes: 2))
        second.beginTakeover(at: .zero)
        #expect(try report(note(), &first, &state, second: 1))
        #expect(try !report(note(), &second, &state, second: 2))
        #expect(try report(note("web", "n2 lacks the bridge."), &second, &state, second: 3))
        try apply(.pauseNode(node: StateFixture.id(1), drain: true, reason: ""), at: StateFixture.place(), to: &state)
        #expect(try report(note(), &second, &state, second: 4))
        #expect(try !report(note(), &second, &state, second: 5))
    }

    @Test(
        "Scheduled backups report a lasting failure once, and every run still ends with a warning",
        arguments: [(22, nil, 1), (22, "anna", 3), (21, nil, 3)] as [(Int, String?, Int)])
    func backups(level: Int, user: String?, expected: Int) throws {
        var state = try StateFixture.cluster(nodes: 2)
        state.level = level
        let (web, name) = (StateFixture.machine("web"), BackupPlanName(unchecked: "nightly"))
        state.machines[web.name] = ClusterMachine(machine: web, owner: StateFixture.id(1), epoch: 1, desired: .running)
        let plan = BackupPlan(name: name, repository: "/mnt/nas", minute: 0, timeZone: "UTC", keep: .init(days: 7))
        var changes: [BackupChange] = [.setKey(key: Secret("key")), .setPlan(plan: plan)]
        for night in 1...3 {
            let problem = "The repository has only \(night) MiB free."
            changes += [
                .beginRun(plan: name, due: WallTime(milliseconds: Int64(night))),
                .recordBackup(plan: name, machine: web.name, madeAt: nil, problem: problem),
                .recordConfiguration(plan: name, problem: problem),
                .endRun(plan: name, problem: problem),
            ]
        }
        for change in changes { try apply(.changeBackups(change: change), at: StateFixture.place(by: user), to: &state) }
        for code in [EventCode.backupFailed, .configurationBackupFailed, .backupPruneFailed] {
            #expect(state.history.count { $0.code == code.rawValue } == expected, "\(code)")
        }
        #expect(state.history.count { $0.code == EventCode.backupRunFinished.rawValue && $0.severity == .warning } == 3)
    }
}

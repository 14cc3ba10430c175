import ClusterAPI
import ClusterModel
import ClusterRules
import Membership
import Testing

@testable import VMBackup

/// A plan backs up the VMs `db` and `web` at 01:30 every day. Both run on n2.
@Suite("Backup coordinator", .timeLimit(.minutes(2)))
struct BackupCoordinatorTests {
    private let db = VMName(unchecked: "db")
    private let web = VMName(unchecked: "web")
    private let plan = BackupPlanName(unchecked: "nightly")
    private let clock = TestClock()
    private let log: MemoryLog
    private let jobs: MemoryJobs
    private let coordinator: BackupCoordinator

    init() async throws {
        log = try await MemoryLog(clock: clock)
        jobs = MemoryJobs(log: log, clock: clock)
        coordinator = BackupCoordinator(log: log, jobs: jobs, clock: clock, logger: silentLogger)
        for machine in [db, web] { try await log.addMachine(machine, on: n2) }
        let nightly = BackupPlan(
            name: plan, repository: "/mnt/nas", machines: nil, tag: nil, minute: 90, timeZone: "UTC", keep: BackupRetention(days: 7))
        try await log.commit(.changeBackups(change: .setKey(key: Secret("key"))), .changeBackups(change: .setPlan(plan: nightly)))
        clock.advance(by: .seconds(2 * 3_600))
    }

    private var run: BackupRun? { get async { await log.state.backups?.plans[plan]?.run } }

    private func schedule(rounds: Int, by coordinator: BackupCoordinator? = nil) async {
        for _ in 0..<rounds {
            await (coordinator ?? self.coordinator).runOneRound()
            clock.advance(by: .seconds(1))
        }
    }

    @Test("a run backs up each VM and the configuration, prunes, and is followed by the verifications")
    func order() async {
        await schedule(rounds: 20)
        #expect(await jobs.started == [.backUp(db), .backUp(web), .configuration, .prune, .verify(db), .verify(web)])
        #expect(await run?.doneCount == 2)
    }

    @Test("a failed backup is tried three times, a minute apart, and does not delay other VMs")
    func retries() async {
        await jobs.fail(.backUp(db))
        await schedule(rounds: 50)
        #expect(await jobs.started == [.backUp(db), .backUp(web)])
        await schedule(rounds: 200)
        #expect(await jobs.started.count { $0 == .backUp(db) } == 3)
        #expect(await run?.failed == [db])
        #expect(await log.state.machines[db]?.backups?[plan]?.problem == MemoryJobs.problem)
    }

    @Test("a new leader continues the run without repeating a backup")
    func newLeader() async {
        await schedule(rounds: 2)
        await log.loseLeadership(after: .zero)
        await schedule(rounds: 10)
        #expect(await jobs.started == [.backUp(db)])
        await log.regainLeadership()
        await schedule(rounds: 2, by: BackupCoordinator(log: log, jobs: jobs, clock: clock, logger: silentLogger))
        #expect(await jobs.started == [.backUp(db), .backUp(web), .configuration, .prune])
    }

    @Test("failures of the configuration backup, of pruning and of a verification are recorded")
    func problems() async {
        for job in [MemoryJobs.Job.configuration, .prune, .verify(db)] { await jobs.fail(job) }
        await schedule(rounds: 20)
        let state = await log.state
        #expect(state.backups?.plans[plan]?.configuration?.problem?.contains(MemoryJobs.problem) == true)
        #expect(await run?.problem?.contains(MemoryJobs.problem) == true)
        #expect(state.machines[db]?.backups?[plan]?.verification?.problem?.contains(MemoryJobs.problem) == true)
    }
}

/// Records the jobs, and writes their results to the log as the real ones do.
private actor MemoryJobs: BackupJobs {
    enum Job: Hashable {
        case backUp(VMName)
        case verify(VMName)
        case configuration, prune
    }
    static let problem = "The share is full."

    private let log: MemoryLog
    private let clock: TestClock
    private var failing: Set<Job> = []
    private(set) var started: [Job] = []

    init(log: MemoryLog, clock: TestClock) { (self.log, self.clock) = (log, clock) }

    func fail(_ job: Job) { failing.insert(job) }

    private func perform(_ job: Job, recording result: BackupChange? = nil) async throws(APIError) {
        started.append(job)
        if failing.contains(job) { throw APIError(.failed, Self.problem) }
        if let result { #expect(await log.submit(.changeBackups(change: result)) == .applied) }
    }

    func backUp(_ turn: BackupOrder) async throws(APIError) {
        let result = BackupChange.recordBackup(plan: turn.plan, machine: turn.machine, madeAt: clock.wallTime, problem: nil)
        try await perform(.backUp(turn.machine), recording: result)
    }

    func verify(_ turn: BackupOrder) async throws {
        try await perform(.verify(turn.machine), recording: .recordVerification(plan: turn.plan, machine: turn.machine, problem: nil))
    }

    func backUpConfiguration(by plan: BackupPlan, _ state: ClusterState) async throws { try await perform(.configuration) }
    func checkAndPrune(after plan: BackupPlan, _ state: ClusterState) async throws { try await perform(.prune) }
}

extension BackupCoordinator {
    /// Starts the jobs that are due, and waits for them.
    fileprivate func runOneRound() async { await withDiscardingTaskGroup { await startDueJobs(in: &$0) } }
}

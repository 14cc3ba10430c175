import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import Logging
import Membership
import NodeContext

/// Runs on the leader. Starts the backup jobs that ``BackupDuties`` finds due, retries them, and records failures.
actor BackupCoordinator {
    private let log: any LeaderLog
    private let jobs: any BackupJobs
    private let clock: any NodeClock
    private let logger: Logger
    private var underWay = BackupDuties.UnderWay()
    /// The failed attempts of each job, and when the next one may start.
    private var failures: [BackupOrder: (count: Int, next: Duration)] = [:]
    private static let (mostTries, rest) = (3, Duration.seconds(60))

    init(log: any LeaderLog, jobs: any BackupJobs, clock: any NodeClock, logger: Logger) {
        self.log = log
        self.jobs = jobs
        self.clock = clock
        self.logger = logger
    }

    /// Runs until it is canceled.
    func run() async {
        await withDiscardingTaskGroup { group in
            for await _ in ticks(every: .seconds(1), startsNow: true, clock: clock) { await startDueJobs(in: &group) }
        }
    }

    /// Performs one round. The jobs continue in `group`.
    func startDueJobs(in group: inout DiscardingTaskGroup) async {
        guard let state = await log.stateToLead() else { return }
        underWay.resting = Set(failures.filter { $0.value.next > clock.now }.keys)
        let duties = BackupDuties(in: state, at: clock.wallTime, underWay) { $0.clock }
        for (plan, due) in duties.toBegin.sorted(by: { $0.key < $1.key }) { await order(.beginRun(plan: plan, due: due)) }
        for (turn, reason) in duties.toGiveUp { await giveUp(turn, because: reason) }
        for turn in duties.toOrder {
            guard let owner = state.machines[turn.machine]?.owner else { continue }
            underWay.busy.insert(owner)
            group.addTask { await self.backUp(turn, on: owner) }
        }
        for plan in duties.toFinish {
            underWay.finishing.insert(plan)
            group.addTask { await self.finish(plan) }
        }
        if let turn = duties.toVerify {
            underWay.verifying = turn.plan
            group.addTask { await self.verify(turn) }
        }
    }

    @discardableResult
    private func order(_ change: BackupChange) async -> Bool {
        let outcome = await log.submit(.changeBackups(change: change))
        if case .applied = outcome { return true }
        // What is not certain is seen in the configuration at the next look.
        logger.info("failed to update the backup state in the configuration", metadata: ["reason": "\(outcome)"])
        return false
    }

    private func giveUp(_ turn: BackupOrder, because reason: String) async {
        failures[turn] = nil
        await order(.recordBackup(plan: turn.plan, machine: turn.machine, madeAt: nil, problem: reason))
    }

    private func backUp(_ turn: BackupOrder, on owner: NodeID) async {
        defer { underWay.busy.remove(owner) }
        do throws(APIError) {
            try await jobs.backUp(turn)
            failures[turn] = nil
        } catch {
            // Its owner has written down that somebody ended it.
            guard await log.stateToLead()?.backups?.plans[turn.plan]?.run?.left.contains(turn.machine) == true else {
                failures[turn] = nil
                return
            }
            let count = (failures[turn]?.count ?? 0) + 1
            logger.warning(
                "failed to back up a VM", metadata: ["vm": "\(turn.machine)", "plan": "\(turn.plan)", "reason": "\(error.message)"])
            if count >= Self.mostTries { return await giveUp(turn, because: error.message) }
            failures[turn] = (count, clock.now + Self.rest)
        }
    }

    private func verify(_ turn: BackupOrder) async {
        defer { underWay.verifying = nil }
        // Whatever comes of it, the configuration has time to say so.
        failures[turn] = (0, clock.now + Self.rest)
        do {
            try await jobs.verify(turn)
        } catch {
            guard !Task.isCancelled, (error as? APIError)?.code != .busy else { return }
            await order(.recordVerification(plan: turn.plan, machine: turn.machine, problem: "The verification could not run. \(error)"))
        }
    }

    /// The configuration is backed up, too. Then the repository is checked, and expired backups are pruned.
    private func finish(_ name: BackupPlanName) async {
        defer { underWay.finishing.remove(name) }
        let steps = [
            (jobs.backUpConfiguration, { BackupChange.recordConfiguration(plan: name, problem: $0) }),
            (jobs.checkAndPrune, { BackupChange.endRun(plan: name, problem: $0) }),
        ]
        for (work, outcome) in steps {
            var problem: String?
            do {
                guard let state = await log.stateToLead(), let plan = state.backups?.plans[name]?.plan else { return }
                try await work(plan, state)
            } catch { problem = "\(error)" }
            // This service ends.
            if Task.isCancelled { return }
            await order(outcome(problem))
        }
    }
}

extension BackupPlan {
    /// nil where its time zone is not known.
    var clock: ClockOffset? { TimeZone(identifier: timeZone)?.clockOffset }
}

import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import Logging
import Membership
import NodeContext
import NodeStorage
import Restic

/// Has machines backed up when their plans say so, while this node leads. ``BackupDuties`` says what is next, and the owner of a machine does it.
actor BackupCoordinator: NodeComponent {
    nonisolated let environment: NodeEnvironment
    private let context: ClusterContext
    private let machines: any PeerOperations
    private let catalog: BackupCatalog
    private let verifier: BackupVerifier
    private let checker: RepositoryChecker
    private var underWay = BackupDuties.UnderWay()
    /// Turns that were tried in vain: how often, and when they are tried again.
    private var failures: [BackupOrder: (count: Int, next: ContinuousClock.Instant)] = [:]
    private static let (mostTries, rest) = (3, Duration.seconds(60))

    init(
        environment: NodeEnvironment, context: ClusterContext, machines: any PeerOperations, verifier: BackupVerifier,
        checker: RepositoryChecker
    ) {
        self.environment = environment
        self.context = context
        self.machines = machines
        self.verifier = verifier
        self.checker = checker
        catalog = BackupCatalog(environment: environment)
    }

    /// Until cancelled.
    func run() async {
        await withDiscardingTaskGroup { group in
            repeat {
                guard let state = await context.stateToLead() else { continue }
                underWay.resting = Set(failures.filter { $0.value.next > .now }.keys)
                let duties = BackupDuties(in: state, at: WallTime(Date()), underWay) { $0.clock }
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
            } while await pause(about: .seconds(1))
        }
    }

    @discardableResult
    private func order(_ change: BackupChange) async -> Bool {
        let outcome = await context.engine.order(.changeBackups(change: change), requestedBy: nil)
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
            try await machines.backUp(turn.machine, by: turn.plan)
            failures[turn] = nil
        } catch {
            // Its owner has written down that somebody ended it.
            guard await context.stateToLead()?.backups?.plans[turn.plan]?.run?.left.contains(turn.machine) == true else {
                failures[turn] = nil
                return
            }
            let count = (failures[turn]?.count ?? 0) + 1
            logger.warning(
                "failed to back up a VM", metadata: ["vm": "\(turn.machine)", "plan": "\(turn.plan)", "reason": "\(error.message)"])
            if count >= Self.mostTries { return await giveUp(turn, because: error.message) }
            failures[turn] = (count, .now + Self.rest)
        }
    }

    private func verify(_ turn: BackupOrder) async {
        defer { underWay.verifying = nil }
        // Whatever comes of it, the configuration has time to say so.
        failures[turn] = (0, .now + Self.rest)
        do {
            guard let id = await registry.state?.machines[turn.machine]?.machine.definition.id else { return }
            let repository = try await catalog.repository(of: turn.plan)
            let candidates = try await repository.backups(of: id).filter {
                $0.plan == turn.plan && !WallTime($0.date).isAhead(of: WallTime(Date()))
            }
            // A restore skips truncated snapshots, so the verification does too.
            guard
                let backup = try await catalog.firstComplete(
                    of: candidates.reversed().map { FoundBackup(repository: repository, backup: $0) })
            else {
                throw APIError(.notFound, "\(repository.location) has no backup of this VM.")
            }
            _ = try await verifier.verify(backup, VerifyBackupRequest(machine: turn.machine))
        } catch {
            guard !Task.isCancelled, (error as? APIError)?.code != .busy else { return }
            await order(.recordVerification(plan: turn.plan, machine: turn.machine, problem: "The verification could not run. \(error)"))
        }
    }

    /// The configuration is backed up, too. Then the repository is checked, and expired backups are pruned.
    private func finish(_ name: BackupPlanName) async {
        defer { underWay.finishing.remove(name) }
        let steps = [
            (backUpConfiguration, { BackupChange.recordConfiguration(plan: name, problem: $0) }),
            (tidy, { BackupChange.endRun(plan: name, problem: $0) }),
        ]
        for (work, outcome) in steps {
            var problem: String?
            do {
                guard let state = await context.stateToLead(), let plan = state.backups?.plans[name]?.plan else { return }
                try await work(plan, state)
            } catch { problem = "\(error)" }
            // This service ends.
            if Task.isCancelled { return }
            await order(outcome(problem))
        }
    }

    private func backUpConfiguration(by plan: BackupPlan, _ state: ClusterState) async throws {
        guard let backup = ClusterBackup(of: state) else { return }
        let file = try ClusterBackupFile(backup, madeAt: Date(), apusVersion: ApusVersion.current)
        try await catalog.repository(of: plan.name).add(
            .configuration, APICoding.readableEncoder.encode(file), of: backup.cluster.id, by: plan.name,
            at: configuration.directories.runtime + "/configuration-\(plan.name)")
    }

    private func tidy(after plan: BackupPlan, _ former: ClusterState) async throws {
        let location = plan.repository
        if former.hasLevel(ClusterState.repositoryLevel),
            RepositoryCheck.isDue(after: former.backups?.repositories?[location]?.check, at: WallTime(Date()))
        {
            try await checker.check(CheckRepositoryRequest(location: location))
        }
        // The check can take hours, in which the plan can change. Backups that expire now are also expired after the next run.
        guard let state = await registry.state, let record = state.backups?.plans[plan.name], let cluster = state.identity?.id,
            record.plan.repository == location, record.plan.isAppendOnly != true, !state.isRead(location)
        else { return }
        // An expired backup can be the last intact one.
        guard state.backups?.repositories?[location]?.check?.hasPassed != false else {
            throw APIError(.failed, "Pruning is suspended until the repository passes its check.", node: node)
        }
        guard let clock = record.plan.clock else {
            throw APIError(.failed, "\(node) does not know the time zone \(record.plan.timeZone).", node: node)
        }
        let repository = try await catalog.repository(of: plan.name)
        let contents = try await repository.contents()
        func expired(_ backups: [PrunableBackup], keep: BackupRetention? = nil) -> Set<String> {
            record.expired(backups, keep: keep, of: cluster, at: WallTime(Date()), clock)
        }
        let backups = contents.backups.filter { $0.plan == plan.name }
        // A truncated backup must not take the place of a complete one. That can happen only where something expires.
        let candidates = expired(backups.map(\.prunable))
        let subjects = Set(backups.filter { candidates.contains($0.id) }.map(\.machineID))
        let truncated = await catalog.truncatedBackups(among: backups.filter { subjects.contains($0.machineID) }, in: repository)
        let old = expired(backups.filter { !truncated.contains($0.id) }.map(\.prunable))
            .union(expired(contents.prunable(.configuration, by: plan.name)))
            .union(expired(contents.prunable(.verification, by: plan.name), keep: BackupRetention(days: 1)))
            .union(contents.void)
        // As it is now: somebody may have started a machine from one meanwhile.
        let gone = old.subtracting(await registry.state?.neededBackups(in: location) ?? [])
        guard !gone.isEmpty else { return }
        try await repository.forget(gone.sorted())
        try await repository.prune()
    }
}

extension ResticRepository.Backup {
    var prunable: PrunableBackup { PrunableBackup(id: id, subject: machineID, madeAt: WallTime(date), owner: cluster) }
}

extension ResticRepository.Contents {
    /// The documents of one kind that carry the name of a plan.
    func prunable(_ kind: ResticRepository.Document.Kind, by plan: BackupPlanName) -> [PrunableBackup] {
        documents.filter { $0.plan == plan && $0.kind == kind }
            .map { PrunableBackup(id: $0.id, subject: $0.subject, madeAt: WallTime($0.date), owner: $0.cluster) }
    }

    /// The backups of VMs and of the configuration that carry the name of a plan.
    func prunable(by plan: BackupPlanName) -> [PrunableBackup] {
        backups.filter { $0.plan == plan }.map(\.prunable) + prunable(.configuration, by: plan)
    }
}

extension BackupPlan {
    /// nil where its time zone is not known.
    var clock: ClockOffset? {
        guard let zone = TimeZone(identifier: timeZone) else { return nil }
        return { time in Int64(zone.secondsFromGMT(for: time.date)) * 1_000 }
    }
}

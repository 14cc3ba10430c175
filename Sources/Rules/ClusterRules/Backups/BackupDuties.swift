import ClusterModel

/// A machine's turn in a run of a plan.
public struct BackupOrder: Hashable, Sendable {
    public var plan: BackupPlanName
    public var machine: VMName
    public init(plan: BackupPlanName, machine: VMName) {
        self.plan = plan
        self.machine = machine
    }
}

/// What the leader of an open epoch has to do next about backups.
///
/// All of it follows from the configuration, so a leader that dies half way is replaced by one that goes on.
public struct BackupDuties: Hashable, Sendable {
    /// How long a machine waits for its node, in milliseconds: one that was lost has given it to another by then.
    private static let patience: Int64 = 600_000

    /// Runs that are to begin, with when each was due. One that was missed while the cluster was off is made up for, once.
    public var toBegin: [BackupPlanName: WallTime] = [:]
    /// One machine for each node, whose disks and processors others need, too.
    public var toOrder: [BackupOrder] = []
    /// Machines that nobody can read, each with a sentence.
    public var toGiveUp: [BackupOrder: String] = [:]
    /// Runs in which no machine is left: what is old goes, and they end.
    public var toFinish: [BackupPlanName] = []
    /// The backup that is started next to see that it works: one at a time, between the runs.
    public var toVerify: BackupOrder?

    /// What the leader is at, which the configuration does not say.
    public struct UnderWay: Hashable, Sendable {
        /// Nodes that make a backup now.
        public var busy: Set<NodeID> = []
        /// Turns that were tried in vain a moment ago.
        public var resting: Set<BackupOrder> = []
        /// Runs that are being finished. Nobody else writes into their repositories then.
        public var finishing: Set<BackupPlanName> = []
        /// The plan of which a backup is being verified. Nothing can be removed from its repository then.
        public var verifying: BackupPlanName?
        public init() {}
    }

    /// - Parameter offset: Of a plan's time zone; nil where that is not known.
    public init(in state: ClusterState, at now: WallTime, _ underWay: UnderWay = UnderWay(), _ offset: (BackupPlan) -> ClockOffset?) {
        let records = (state.backups?.plans ?? [:]).values.sorted { $0.plan.name < $1.plan.name }
        func left(_ run: BackupRun) -> [ClusterMachine] { run.endedAt == nil ? run.left.compactMap { state.machines[$0] } : [] }
        let inUse = Set(
            records.filter { $0.run.map { !left($0).isEmpty } ?? false || $0.plan.name == underWay.verifying }.map(\.plan.repository))
        var closed = Set(records.filter { underWay.finishing.contains($0.plan.name) }.map(\.plan.repository))
        var busy = underWay.busy
        for record in records {
            let plan = record.plan
            guard let run = record.run, run.endedAt == nil else {
                guard let due = offset(plan).map({ plan.lastDue(at: now, $0) }) else { continue }
                // A time from a clock that was ahead must not suspend the plan until that time has come.
                let earlier = [record.since, record.run?.due].compactMap(\.self).filter { !$0.isAhead(of: now) }
                if earlier.allSatisfy({ due > $0 }) { toBegin[plan.name] = due }
                continue
            }
            let machines = left(run)
            if machines.isEmpty, !closed.contains(plan.repository), !inUse.contains(plan.repository) {
                toFinish.append(plan.name)
                closed.insert(plan.repository)
            }
            for machine in machines where !closed.contains(plan.repository) {
                let order = BackupOrder(plan: plan.name, machine: machine.name)
                let owner = state.nodes[machine.owner]
                // One that is drained is left by its machines.
                if owner?.presence != .up || owner?.service == .draining {
                    if now.rawValue - run.beganAt.rawValue > Self.patience || run.beganAt.isAhead(of: now) {
                        toGiveUp[order] =
                            "The owner of the VM, \(state.name(of: machine.owner)), is \(owner?.presence == .up ? "being drained" : "down")."
                    }
                } else if !underWay.resting.contains(order), busy.insert(machine.owner).inserted {
                    toOrder.append(order)
                }
            }
        }
        guard underWay.verifying == nil, toBegin.isEmpty, records.allSatisfy({ $0.run?.endedAt != nil || $0.run == nil }) else { return }
        toVerify = Self.longestUnverified(of: records.map(\.plan), in: state, at: now, besides: underWay.resting)
    }

    /// A backup is verified every week, and again the next day when that failed.
    private static func longestUnverified(
        of plans: [BackupPlan], in state: ClusterState, at now: WallTime, besides resting: Set<BackupOrder>
    ) -> BackupOrder? {
        let due = plans.filter { $0.isVerified != false }.flatMap { plan in
            state.machines.values.compactMap { machine -> (since: Int64, order: BackupOrder)? in
                let order = BackupOrder(plan: plan.name, machine: machine.name)
                guard let own = machine.backups?[plan.name], own.madeAt != nil, plan.includes(machine.machine.definition),
                    !resting.contains(order)
                else { return nil }
                let last = own.verification.flatMap { $0.at.isAhead(of: now) ? nil : $0 }
                let since = last.map { $0.at.rawValue + ($0.problem == nil ? 7 : 1) * DailyTime.day } ?? 0
                return since <= now.rawValue ? (since, order) : nil
            }
        }
        return due.min { ($0.since, $0.order.machine, $0.order.plan) < ($1.since, $1.order.machine, $1.order.plan) }?.order
    }
}

extension ClusterState {
    static let noBackupAdvice = "To exempt a VM, run `apus vm set NAME needsBackup=no`."

    /// The VMs that need a backup and are in no plan; nil if there are none, or if the cluster has no plan.
    public var unplannedVMNotice: ProtectionProblem? {
        guard let plans = backups?.plans.values.map(\.plan), !plans.isEmpty else { return nil }
        let names = machines.values.filter { vm in
            vm.isBackedUpByPlans && vm.machine.definition.needsBackup != false && !plans.contains { $0.includes(vm.machine.definition) }
        }.map(\.name).sorted()
        guard !names.isEmpty else { return nil }
        return ProtectionProblem(
            .backup, .warning, "\(Self.subject(names)) \(names.count == 1 ? "is" : "are") not in any backup plan.",
            remedy: "\(Self.noBackupAdvice) See: apus backup list", machines: names)
    }

    private static func subject(_ names: [VMName]) -> String {
        names.prefix(1).map(\.rawValue).joined() + (names.count > 1 ? " and \(counted(names.count - 1, "other VM"))" : "")
    }

    /// What is wrong with backups, each a sentence. As long as there is no plan nobody counts on any.
    ///
    /// - Parameter includesVMResults: Whether to include late and unverified backups, which the protection report also lists.
    public func backupWarnings(at now: WallTime, includesVMResults: Bool = true) -> [String] {
        guard let plans = backups?.plans.values.map(\.plan), !plans.isEmpty else { return [] }
        let whole = machines.values.filter { $0.isBackedUpByPlans }.sorted { $0.name < $1.name }
        func sentence(_ machines: [ClusterMachine], _ text: String) -> [String] {
            machines.isEmpty ? [] : ["\(Self.subject(machines.map(\.name))) \(text)"]
        }
        let failedChecks = (backups?.repositories ?? [:]).sorted { $0.key < $1.key }.compactMap { location, repository in
            repository.check?.findings.map {
                "Backup repository \(location) failed its integrity check. \($0) See: apus backup repository list"
            }
        }
        return failedChecks + (unplannedVMNotice.map { ["\($0.message) See: apus backup list"] } ?? [])
            + plans.sorted { $0.name < $1.name }.flatMap { plan in
                let checked = includesVMResults ? whole : []
                let late = checked.filter { plan.includes($0.machine.definition) && isBackupLate(of: $0, by: plan.name, at: now) }
                let doubted = checked.filter { plan.isVerified != false && $0.backups?[plan.name]?.verification?.problem != nil }
                let advice = "in plan \(plan.name). See: apus backup show \(plan.name)"
                return sentence(late, "\(late.count == 1 ? "has" : "have") no recent backup \(advice)")
                    + sentence(doubted, "\(doubted.count == 1 ? "has" : "have") no verified backup \(advice)")
                    + (backups?.plans[plan.name]?.configuration?.problem == nil
                        ? [] : ["The cluster configuration has no recent backup \(advice)"])
            }
    }

    /// The backups in a repository that machines still read from, deleted ones among them: they stay, however old they are.
    public func neededBackups(in repository: String) -> Set<String> {
        let all = machines.values.map(\.machine) + (deletedMachines ?? []).map(\.machine)
        return Set(all.compactMap(\.origin).filter { $0.repository == repository }.map(\.id))
    }

    /// Whether a machine runs from a backup in a repository: restic removes nothing from it meanwhile.
    public func isRead(_ repository: String) -> Bool {
        machines.values.contains { $0.desired == .running && $0.machine.origin?.repository == repository }
    }

    /// When machines that belong to a plan were as their newest backup has them: 1970 for those that have none.
    public var lastBackups: [VMName: WallTime] {
        let plans = (backups?.plans ?? [:]).values.map(\.plan)
        let planned = machines.filter { machine in
            machine.value.isBackedUpByPlans && plans.contains { $0.includes(machine.value.machine.definition) }
        }
        return planned.mapValues { $0.backups?.values.compactMap(\.madeAt).max() ?? WallTime(milliseconds: 0) }
    }

    /// Whether the last run of a plan made no backup of a machine, or there was none for too long.
    public func isBackupLate(of machine: ClusterMachine, by plan: BackupPlanName, at now: WallTime) -> Bool {
        let (record, known) = (machine.backups?[plan], backups?.plans[plan])
        if record?.problem != nil { return true }
        // One that has none yet is newer than the last run.
        let since = record?.madeAt ?? known?.run?.beganAt ?? known?.since ?? now
        // One interval until the next run, and time for that run.
        let interval = Int64(known?.plan.intervalMinutes ?? BackupPlan.minutesOfDay) * 60_000
        return now.rawValue - since.rawValue > interval + max(interval, DailyTime.day / 4) || since.isAhead(of: now)
    }
}

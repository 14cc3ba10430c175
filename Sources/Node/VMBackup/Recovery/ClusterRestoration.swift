import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import Membership
import NodeContext
import NodeStorage
import SharedDisks
import VMRuntime

/// Brings what a backup of a former cluster has into this one: its volumes, and what lies on them; its users and settings.
///
/// Each step is a change of the configuration of its own, and is left out where that has it already. So a restoration that broke off is ordered
/// again, as is one that lacked a volume.
package struct ClusterRestoration: Sendable {
    let environment: NodeEnvironment
    let file: ClusterBackupFile
    /// Whether the VMs that were running are started.
    let startsMachines: Bool
    let machines: MachineService
    let storage: StorageAccess
    let volumes: VolumeAccess
    let requester: String

    var backup: ClusterBackup { file.configuration }
    package var former: FormerCluster { FormerCluster(backup: backup, storage: storage, port: environment.configuration.apiPort) }
    var catalog: BackupCatalog { BackupCatalog(environment: environment) }
    /// What the history says of each change.
    private var by: String { "\(requester), from the backup of \(backup.cluster.name)" }

    /// How long the owner of a machine may take to learn that it has it.
    private static let ownerPatience = Duration.seconds(60)

    /// - Returns: Sentences about what was found.
    package func run(_ report: @escaping @Sendable (String) async -> Void) async throws -> String {
        try await restoreShares()
        try await attachLocalDisks(report)
        var plan = try await plan()
        let isFirst = !plan.disks.isEmpty
        let warnings = try await announceLosses(restoresSites: true, report)
        if !plan.isEmpty {
            await report(try await former.requireSilence())
            try await takeOver(plan, report)
            // What was read before may have been changed until now.
            plan = try await self.plan()
        }
        let sites = try await restoreSites()
        for disk in plan.disks { try await order(.addDisk(disk: disk)) { $0.disks[disk.id] != nil } }
        plan = try await verifyingKeys(in: plan)
        try await restoreObjects()
        if !plan.isEmpty { try await carryOut(plan, report) }
        if isFirst { try await restoreSettings() }
        try await restoreDependencies()
        try await restoreReplicationRules()
        try await restoreRehearsals()
        try await restorePeople()
        let plans = try await restorePlans(backup.backupPlans ?? [])
        let started = startsMachines ? try await start(report) : nil
        try await restoreAcknowledgments()
        let sentences = try await summary(plan, started) + plans.restored + plans.missing + sites + warnings
        try await note(sentences, isComplete: plan.waiting.isEmpty && plan.left.isEmpty && plans.missing.isEmpty)
        return sentences.joined(separator: "\n")
    }

    func state() async throws(APIError) -> ClusterState {
        guard let state = await environment.registry.currentConfiguration() else {
            throw APIError(
                .unreachable, "This node has no quorum. Repeat the command when `apus cluster status` shows that the cluster has quorum.")
        }
        return state
    }

    private func plan() async throws -> RestorePlan {
        RestorePlan(backup, readings: try await storage.readings(), in: try await state())
    }

    func order(_ command: ClusterCommand, isDone: @Sendable (ClusterState) -> Bool) async throws {
        try await environment.registry.settle(command, requestedBy: by, isDone: isDone)
    }

    // MARK: Volumes and machines

    private func takeOver(_ plan: RestorePlan, _ report: @Sendable (String) async -> Void) async throws {
        let state = try await state()
        var disks: [SharedDiskStatus] = []
        for (id, label) in plan.volumes.sorted(by: { $0.key < $1.key }) {
            let disk = state.annotated(try await storage.disk(id).status())
            // The request confirms only that the cluster of the backup is off.
            if disk.isForeign == true, let owner = disk.owner, owner.isReleased != true, owner.id ?? backup.cluster.id != backup.cluster.id
            {
                throw APIError(
                    .refused,
                    "The volume \(label) now \(owner.relation). Nothing was restored. Use a backup of that cluster, or first run: "
                        + owner.takeOverCommand(for: id))
            }
            disks.append(disk)
        }
        let done: [String: String]
        do { done = try await volumes.takeOver(disks, from: backup.cluster.id) } catch let failure as FenceFailure {
            throw APIError(.refused, "\(failure) Nothing was restored.")
        }
        for (label, what) in done.sorted(by: { $0.key < $1.key }) { await report("\(label): taken over, \(what)") }
    }

    private func carryOut(_ plan: RestorePlan, _ report: @Sendable (String) async -> Void) async throws {
        for (name, image) in plan.images.sorted(by: { $0.key < $1.key }) {
            try await order(.setImage(name: name, image: image)) { $0.images?[name] == image }
        }
        let state = try await state()
        guard let own = environment.registry.nodeID else { return }
        // Before those that are there now: they may have the same names.
        for machine in plan.deletedMachines where state.machines[machine.name] == nil {
            try await add(machine, to: own)
            try await order(backup.deletion(of: machine)) { $0.machines[machine.name] == nil }
        }
        let placement = place(
            plan.machines, on: try await machines.factsOfTakers(in: state), beside: state.machines.values, ruleSets: state.ruleSets ?? [:])
        for machine in plan.machines {
            try await add(machine, to: placement.nodes[machine.name] ?? own)
            if let former = machine.planned {
                let planned = try await withFormerRuleSets(former)
                try await order(.planMachine(machine: machine.name, definition: planned)) { $0.machines[machine.name]?.planned == planned }
            }
        }
        guard !plan.machines.isEmpty else { return }
        await report("VMs added to the configuration: \(plan.machines.count)")
        try await waitForOwners(of: Set(plan.machines.map(\.name)), report)
    }

    /// Waits until the owners have adopted the VMs. Until then, commands for these VMs fail.
    private func waitForOwners(of names: Set<VMName>, _ report: @Sendable (String) async -> Void) async throws {
        var pending = names
        try await poll(within: Self.ownerPatience, every: .milliseconds(250)) {
            pending = names.subtracting(try await machines.machines().filter { $0.state != .unknown }.map(\.machine.name))
            return pending.isEmpty
        }
        guard !pending.isEmpty else { return }
        try Task.checkCancellation()
        await report("VMs whose owners have not responded yet: \(pending.count)")
    }

    private func add(_ machine: ClusterMachine, to owner: NodeID) async throws {
        var restored = machine.machine
        restored.definition = try await withFormerRuleSets(restored.definition)
        let id = restored.definition.id
        var command = ClusterCommand.addMachine(machine: restored, owner: owner, epoch: machine.epoch)
        if let replication = machine.replication {
            command = .changeSites(
                change: .restore(
                    machine: restored, owner: owner, epoch: machine.epoch, replication: replication, demotions: machine.demotions))
        }
        if let failover = machine.uncommittedFailover, restored.hasJournal {
            // In one entry, because the owner frees the journal of a VM that has no uncommitted failover.
            command = .transaction(
                commands: [command, .changeReplication(vm: id, change: .restoreFailover(point: failover.point))], preconditions: [])
        }
        try await order(command) { $0.machines[machine.name]?.machine.definition.id == id }
        var policy = machine.policy ?? MachinePolicy()
        policy.startAfter = nil
        guard policy != MachinePolicy() else { return }
        try await order(.setPolicy(machine: machine.name, policy: policy)) { [policy] in $0.machines[machine.name]?.policy == policy }
    }

    // MARK: People and settings

    /// Restores the shares that need no password. A share that the cluster already has keeps its settings.
    func restoreShares() async throws {
        let state = try await state()
        for share in backup.shares ?? [] where share.user == nil && state.shares?[share.name] == nil {
            try await order(.setShare(record: ShareRecord(share: share))) { $0.shares?[share.name] != nil }
        }
    }

    /// Restores the objects that VMs depend on. They precede the VMs, so that no VM starts unfiltered.
    func restoreObjects() async throws {
        for object in backup.missingObjects(in: try await state()) { try await order(object.setCommand) { object.exists(in: $0) } }
    }

    /// Attaches the rule sets that selected a VM in the former cluster, if this cluster already had them with other tags.
    private func withFormerRuleSets(_ definition: VMDefinition) async throws -> VMDefinition {
        let names = (backup.ruleSets ?? []).filter { $0.selects(definition) }.map(\.name)
        return names.isEmpty ? definition : definition.requiring(names, in: try await state().ruleSets ?? [:])
    }

    /// Restores the pairings. They precede the VMs, because a primary without a paired site starts without asking it.
    ///
    /// - Returns: A sentence for each site that must be paired again.
    private func restoreSites() async throws -> [String] {
        let state = try await state()
        let sites = (backup.sites ?? []).filter { state.site($0.id) == nil && state.sites?.peers[$0.name] == nil }
        for site in sites { try await order(.changeSites(change: .pair(site: site))) { $0.site(site.id) != nil } }
        return sites.map {
            "Site \($0.name) does not trust this new cluster yet. Run `apus site token --replace NAME` there, then `apus site add "
                + "\($0.name) --address ADDRESS --token TOKEN` here."
        }
    }

    private func restoreRehearsals() async throws {
        let state = try await state()
        for schedule in backup.rehearsals ?? [] where state.rehearsals?[schedule.name] == nil {
            try await order(.changeRehearsals(change: .set(schedule: schedule))) { $0.rehearsals?[schedule.name] != nil }
        }
    }

    private func restoreReplicationRules() async throws {
        let state = try await state()
        for rule in backup.replicationRules ?? [] where state.site(rule.site) != nil {
            guard state.replicationRules?.contains(where: { $0.tag == rule.tag }) != true else { continue }
            let options = ReplicationOptions(
                intervalSeconds: rule.settings.intervalSeconds, keepHours: rule.settings.keepHours,
                bytesPerSecond: rule.settings.bytesPerSecond, isApplicationConsistent: rule.settings.isApplicationConsistent)
            try await order(.changeReplicas(batch: .add(vms: [], tag: rule.tag, site: rule.site, options: options))) {
                $0.replicationRules?.contains(rule) == true
            }
        }
    }

    /// Reports the protection that is not restored, and returns the messages for the summary.
    func announceLosses(restoresSites: Bool, _ report: @Sendable (String) async -> Void) async throws -> [String] {
        let warnings = try await state().recoveryWarnings(about: backup, restoresSites: restoresSites)
        for warning in warnings { await report("Warning: \(warning)") }
        return warnings
    }

    /// Restores the plans whose repositories the cluster knows. The backup has no repository keys.
    ///
    /// - Returns: A sentence for each plan that was restored, and for each that was not.
    func restorePlans(_ plans: [BackupPlan]) async throws -> (restored: [String], missing: [String]) {
        let known = try await state().backups
        var (restored, missing): ([String], [String]) = ([], [])
        for plan in plans where known?.plans[plan.name] == nil {
            guard known?.locations.contains(plan.repository) == true else {
                let login = RepositoryLocation(plan.repository).kind == .s3 ? ["--user ACCESS-KEY --password-file FILE"] : []
                let arguments = ([plan.repository] + login + (plan.s3?.commandOptions ?? [])).joined(separator: " ")
                missing.append(
                    "The backup plan \(plan.name) is not restored, and its VMs are not backed up. Run `apus backup repository add "
                        + "\(arguments) --key-file -`, then repeat the restore.")
                continue
            }
            // The repository keeps the settings that opened it from this cluster, which can be behind another proxy.
            let plan = plan.withoutS3Settings
            try await order(.changeBackups(change: .setPlan(plan: plan, adoptedOwners: []))) {
                $0.backups?.plans[plan.name]?.plan == plan
            }
            restored.append(
                "The backup plan \(plan.name) is restored. It prunes the backups of the original cluster only after you run: "
                    + "apus backup add \(plan.name) --adopt"
            )
        }
        return (restored, missing)
    }

    func restorePeople() async throws {
        let state = try await state()
        for user in backup.users where state.users?[user.name] == nil {
            try await order(.setUser(change: UserChange(bringing: user))) { $0.users?[user.name] != nil }
            // Without a grant, the tokens of a single sign-on user would work for 30 days without a check.
            if case .provider = user.credential, state.hasLevel(ClusterState.safeDefaultsLevel) {
                let check = ProviderCheck.signedIn(refreshToken: user.providerGrant?.refreshToken)
                try await order(.recordProviderCheck(user: user.name, check: check)) { $0.users?[user.name]?.providerGrant != nil }
            }
            for token in user.tokens where user.providerGrant?.isRejected != true {
                try await order(.addAccessToken(user: user.name, token: token)) { $0.users?[user.name]?.tokens.contains(token) == true }
            }
        }
        if let provider = backup.signOn, state.signOn == nil {
            try await order(.setSignOn(provider: provider)) { $0.signOn == provider }
        }
        if let directory = backup.directory, state.directory == nil {
            try await order(.changeDirectory(change: .configure(settings: directory))) { $0.directory == directory }
        }
        for receiver in backup.receivers where state.receivers?[receiver.name] == nil {
            try await order(.setReceiver(receiver: receiver)) { $0.receivers?[receiver.name]?.receiver == receiver }
        }
    }

    /// The last step of a restore, because an acknowledgment expires if its warning does not exist.
    func restoreAcknowledgments() async throws {
        let known = try await state().acknowledgments ?? []
        for acknowledgment in backup.acknowledgments ?? [] where !known.contains(where: { $0.id == acknowledgment.id }) {
            try await order(.changeAcknowledgments(change: .add(acknowledgment: acknowledgment))) {
                $0.acknowledgments?.contains(acknowledgment) == true
            }
        }
    }

    func restoreSettings() async throws {
        let (state, quorum) = (try await state(), backup.quorum)
        if (state.quorum.isDynamic, state.quorum.secondsUntilStop) != (quorum.isDynamic, quorum.secondsUntilStop) {
            let options = ClusterCommand.setQuorumOptions(isDynamic: quorum.isDynamic, secondsUntilStop: quorum.secondsUntilStop)
            try await order(options) { $0.quorum.secondsUntilStop == quorum.secondsUntilStop && $0.quorum.isDynamic == quorum.isDynamic }
        }
        if let resilience = quorum.resilience, state.quorum.resilience == nil {
            try await order(.setResilience(settings: resilience)) { $0.quorum.resilience != nil }
        }
        if let levels = backup.fencingOrder, state.fencingOrder == nil {
            try await order(.setFencingOrder(levels: levels)) { $0.fencingOrder == levels }
        }
        if let settings = backup.balancing, state.balancing == nil {
            try await order(.setBalancing(change: BalancingChange(to: settings))) { $0.balancing == settings }
        }
        if let seconds = backup.deletedRetentionSeconds, state.deletedRetentionSeconds == nil {
            try await order(.changeRetention(change: .set(seconds: seconds))) { $0.deletedRetention == seconds }
        }
        if let percent = backup.memoryPercent, state.memoryPercent == nil {
            try await order(.setMemoryPromise(percent: percent)) { $0.memoryPercent == percent }
        }
    }

    // MARK: Starting

    /// Those that ran and are here, the ones of high priority first.
    private func toStart(_ state: ClusterState) -> [ClusterMachine] {
        backup.machines.filter { former in
            guard former.desired == .running, let now = state.machines[former.name] else { return false }
            return now.machine.definition.id == former.machine.definition.id && now.desired == .stopped
        }
    }

    /// - Returns: Why some were not started: sentences.
    func start(_ report: @Sendable (String) async -> Void) async throws -> [String] {
        var problems: [String] = []
        let due = toStart(try await state())
        // An owner does not start a VM with onCrash=stop automatically.
        let dependents = Set(due.filter { $0.policy?.startAfter != nil && $0.machine.definition.onCrash == .restart }.map(\.name))
        for (_, alike) in Dictionary(grouping: due.filter { !dependents.contains($0.name) }, by: \.rank).sorted(by: { $0.key < $1.key }) {
            problems += await alike.map(\.name).mapAtOnce(start).values.compactMap(\.self)
            await report("VMs requested to start: \(alike.count)")
        }
        try await startInOrder(dependents)
        return problems.sorted()
    }

    private func start(_ name: VMName) async -> String? {
        do throws(APIError) {
            _ = try await retry(within: Self.ownerPatience, every: .milliseconds(500)) { () async throws(APIError) in
                try await machines.startMachine(name)
            } if: {
                [.unreachable, .notFound].contains($0.code)
            }
            return nil
        } catch { return "\(name) was not started: \(error.message)" }
    }

    // MARK: What was found

    private func summary(_ plan: RestorePlan, _ started: [String]?) async throws -> [String] {
        let state = try await state()
        let here = backup.machines.count { state.machines[$0.name]?.machine.definition.id == $0.machine.definition.id }
        var sentences = ["\(here) of the \(backup.machines.count) VMs of the cluster \(backup.cluster.name) are restored."]
        if let started {
            sentences += started
        } else if case let off = toStart(state).count, off > 0 {
            sentences.append("Stopped VMs that were running at backup time: \(off). To start them, run: apus cluster restore FILE --start")
        }
        for (label, names) in plan.waiting.sorted(by: { $0.key < $1.key }) {
            sentences.append(
                "The volume \(label) is not visible, so these VMs are not restored yet: \(Self.list(names.map(\.rawValue))). "
                    + "Give the nodes access to the volume, then run: apus cluster restore FILE")
        }
        sentences += backup.missingShareAdvice(in: state) + backup.missingBackendAdvice(in: state)
        let left = plan.left.sorted { $0.key < $1.key }.map { "\($0): \($1)" }
        if !left.isEmpty { sentences.append("These VMs were not restored, and their disks are unchanged: \(Self.list(left)).") }
        if !plan.onlyOnDisks.isEmpty {
            sentences.append("These VMs are on the volumes but not in the backup, and were left unchanged: \(Self.list(plan.onlyOnDisks)).")
        }
        return sentences
    }

    static func list(_ names: [String]) -> String { abbreviatedList(names, showing: 50) }

    func note(_ sentences: [String], isComplete: Bool) async throws {
        let note = EventNote(
            node: nil, severity: isComplete ? .information : .warning, cause: nil, sentence: sentences.joined(separator: " "))
        try await order(.noteEvent(note: note)) { $0.history.last?.sentence == note.sentence }
    }
}

extension RestorePlan {
    /// The volumes that it needs, by their disks, with their labels.
    fileprivate var volumes: [DiskID: String] {
        labels.filter { disk, _ in
            disks.contains { $0.id == disk } || images.values.contains { $0.extent.disk == disk }
                || (machines + deletedMachines).contains { $0.machine.disks.contains(disk) }
        }
    }
}

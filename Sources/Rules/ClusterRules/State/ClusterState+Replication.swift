import ClusterModel
import Foundation

/// The roles of replicated VMs, and the transfer of their ownership between sites (decision 0057).
extension ClusterState {
    mutating func changeReplication(_ change: ReplicationChange, of id: UUID, at place: CommandPlace) throws(CommandRejection) {
        guard let old = machine(withID: id) else { throw .invalidSetting("The VM \(id.uuidString.lowercased()) does not exist.") }
        var vm = old
        let code = try apply(change, to: &vm)
        trackInterruption(of: &vm, since: old.replication)
        if vm.replication?.role.mayRun == false { (vm.desired, vm.isPaused, vm.savedState, vm.balloon) = (.stopped, nil, nil, nil) }
        if case .switchPoint = change { vm.balloon = nil }
        if old.replication?.role == .primary, vm.isStandby { vm.demotions = (vm.demotions ?? 0) + 1 }
        machines[vm.name] = vm
        if old.replication?.role == .replica, !vm.isStandby { recordArrival(of: vm) }
        switch change {
        case .acquire(_, _, let generationID): keepGenerationID(generationID, of: vm.name, at: place)
        case .failOver, .switchPoint: renewGenerationID(of: vm.name, at: place)
        default: break
        }
        guard let code, vm != old else { return }
        let site = (vm.replication ?? old.replication).map { siteName($0.site) }
        let isWarning = code == .replicaFailedOver || code == .vmSuperseded || code == .failoverPointChanged
        recordEvent(code, isWarning ? .warning : .information, node: vm.owner, vm: vm.name, with: ["site": site], at: place)
    }

    /// Why the role of a VM forbids a start; nil if it does not.
    public func replicationObstacle(toStarting vm: ClusterMachine) -> String? {
        guard let replication = vm.replication, !replication.role.mayRun else { return vm.incompleteFailoverProblem }
        let site = siteName(replication.site)
        return replication.role == .replica
            ? "\(vm.name) is a replica of a VM at site \(site). Use `apus replica test \(vm.name)` or "
                + "`apus replica failover \(vm.name)` to start it."
            : "Site \(site) took over \(vm.name) in a failover. To replicate it back to this site, run: apus replica failback \(vm.name)"
    }

    /// - Returns: The event to record, if any.
    private func apply(_ change: ReplicationChange, to vm: inout ClusterMachine) throws(CommandRejection) -> EventCode? {
        switch change {
        case .configure(let site, let settings):
            try check(settings, for: site)
            var state = vm.replication ?? ReplicationState(site: site, role: .primary, generation: 1, settings: settings)
            guard state.role != .test else { throw .invalidSetting("\(vm.name) is a test copy and cannot be replicated.") }
            guard state.site == site else {
                throw .invalidSetting(
                    "\(vm.name) is already replicated with site \(siteName(state.site)). First run: apus replica remove \(vm.name)")
            }
            guard vm.replication != nil || !vm.machine.isIncomplete else { throw .machineIncomplete(vm.name) }
            if vm.replication == nil, vm.usesFaultTolerance {
                throw .invalidSetting(Self.faultToleranceRefusal(of: vm.name, with: Self.replicationConflict))
            }
            if vm.replication == nil, vm.formerReplication == nil, hasLevel(Self.recoveryLevel) { vm.awaitsFirstCopy = true }
            state.settings = settings
            vm.replication = state
            return .replicationConfigured
        case .beginFirstCopy:
            _ = try vm.replication(in: .primary)
            vm.awaitsFirstCopy = false
            return nil
        case .disable:
            try vm.requireRestoredDisks()
            _ = try vm.replication(in: .primary, .superseded)
            try vm.requireNoSiteMove()
            vm.replication = nil
            return .replicationDisabled
        case .createReplica(let site, let generation, let settings):
            try check(settings, for: site)
            try vm.require(vm.machine.isIncomplete && vm.replication == nil && generation < SiteOwnership.generationLimit)
            vm.replication = ReplicationState(site: site, role: .replica, generation: generation, settings: settings)
            return .replicaCreated
        case .createTest(let original, let rehearsal):
            if let rehearsal, !isRehearsalRunning(rehearsal) { throw .invalidSetting("The rehearsal for \(vm.name) has ended.") }
            guard let source = machine(withID: original) else { throw .invalidSetting("The replica for \(vm.name) was deleted.") }
            if hasLevel(Self.outcomeLevel), TestCopy.copy(of: source, in: self) != nil {
                throw .invalidSetting("\(source.name) already has a test copy. Remove it with: apus replica test \(source.name) --stop")
            }
            // A VM keeps recovery points in any role, and after the end of its replication.
            let hasPoints = hasLevel(Self.recoveryLevel) && source.machine.hasJournal || source.canSwitchPoint
            if !hasPoints { _ = try source.replication(in: .replica) }
            // Earlier releases did not record the former site. Any ID that no site has will do.
            let site = source.replication?.site ?? source.formerReplication?.site ?? original
            try vm.require(vm.machine.isIncomplete && vm.replication == nil)
            vm.replication = ReplicationState(
                site: site, role: .test, generation: 0, settings: source.replication?.settings ?? ReplicationSettings())
            vm.replication?.original = original
            vm.replication?.rehearsal = rehearsal
            return nil
        case .beginMove(let id):
            try vm.requireRestoredDisks()
            if try vm.replication(in: .primary).move != id {
                try vm.requireNoSiteMove()
                try requireCommittedFailover(of: vm)
            }
            vm.replication?.move = id
            return nil
        case .cancelMove(let id):
            if try vm.replication(in: .primary).move == id { vm.replication?.move = nil }
            return nil
        case .release(let handover, let terms):
            let state = try vm.replication(in: .primary)
            guard state.move == handover.move else { throw .invalidSetting("The move of \(vm.name) was canceled.") }
            if let terms, let peer = site(state.site) { try terms.consent.rejectUnaccepted(losses(moving: vm, to: peer, on: terms)) }
            vm.become(.replica, generation: state.generation + 1)
            vm.replication?.handover = handover
            return .vmLeftSite
        case .acquire(let generation, let starts, _):
            try vm.require(vm.replication(in: .replica).generation < generation && generation < SiteOwnership.generationLimit)
            vm.become(.primary, generation: generation)
            vm.replication?.isAcquired = true
            if starts { vm.desired = .running }
            return .vmArrivedAtSite
        case .failOver(let generation, let point):
            try vm.require(vm.replication(in: .replica).generation == generation)
            let isStopped = vm.replication?.isStopped
            vm.become(.primary, generation: generation + 1)
            vm.replication?.isStopped = isStopped
            vm.uncommittedFailover = point.map(UncommittedFailover.init(restoring:))
            if point == nil, hasLevel(Self.recoveryLevel) { vm.replication?.isFailoverRepeatable = true }
            return .replicaFailedOver
        case .setStopped(let isStopped):
            _ = try vm.replication(in: .replica)
            vm.replication?.isStopped = isStopped ? true : nil
            return nil
        case .setAwaitsEncryption(let isAwaited):
            _ = try vm.replication(in: .replica)
            vm.replication?.awaitsEncryption = isAwaited
            return nil
        case .switchPoint(let point):
            try vm.require(vm.canSwitchPoint)
            try vm.requireNoSiteMove()
            vm.uncommittedFailover = UncommittedFailover(restoring: point)
            (vm.desired, vm.isPaused, vm.savedState) = (.stopped, nil, nil)
            return .failoverPointChanged
        case .finishRestore(let point):
            try vm.require(vm.uncommittedFailover?.point == point)
            vm.uncommittedFailover?.isRestoring = false
            return nil
        case .restoreFailover(let point):
            try vm.require(vm.machine.hasJournal)
            vm.uncommittedFailover = UncommittedFailover(restoring: point)
            // The guest may have run since the backup, so a repeated failover must not overwrite its disks.
            vm.uncommittedFailover?.isRestoring = false
            return nil
        case .commitFailover:
            try vm.requireRestoredDisks()
            vm.uncommittedFailover = nil
            vm.replication?.isFailoverRepeatable = false
            return .failoverCommitted
        case .supersede(let generation):
            try vm.require(vm.replication(in: .primary).generation < generation && generation < SiteOwnership.generationLimit)
            vm.become(.superseded, generation: generation)
            return .vmSuperseded
        case .failBack:
            try requireCommittedFailover(of: vm)
            vm.become(.replica, generation: try vm.replication(in: .superseded).generation)
            vm.awaitsFirstCopy = false
            return .replicaFailedBack
        case .follow(let generation, let role):
            try vm.require(vm.replication(in: role).generation <= generation && generation < SiteOwnership.generationLimit)
            vm.become(role, generation: generation)
            return nil
        }
    }

    private func requireCommittedFailover(of vm: ClusterMachine) throws(CommandRejection) {
        if hasLevel(Self.safeDefaultsLevel), let obstacle = vm.obstacleToBecomingReplica { throw .invalidSetting(obstacle) }
    }

    private func check(_ settings: ReplicationSettings, for id: UUID) throws(CommandRejection) {
        if let problem = settings.problem { throw .invalidSetting(problem) }
        guard site(id) != nil else { throw .invalidSetting("The site is not paired with this cluster. See: apus site list") }
    }
}

extension ClusterMachine {
    fileprivate func replication(in roles: ReplicationRole...) throws(CommandRejection) -> ReplicationState {
        guard let replication else { throw .invalidSetting("\(name) is not replicated. See: apus replica list") }
        guard roles.contains(replication.role) else {
            let needed = roles.map(\.rawValue).joined(separator: " or ")
            throw .invalidSetting("\(name) has the role \(replication.role.rawValue), but this operation needs the role \(needed).")
        }
        return replication
    }

    fileprivate func require(_ isCurrent: Bool) throws(CommandRejection) {
        guard isCurrent else { throw .invalidSetting("The replication state of \(name) has changed. See: apus replica list") }
    }

    fileprivate func requireRestoredDisks() throws(CommandRejection) {
        if let incompleteFailoverProblem { throw .invalidSetting(incompleteFailoverProblem) }
    }

    fileprivate mutating func become(_ role: ReplicationRole, generation: UInt64) {
        replication = replication.map { ReplicationState(site: $0.site, role: role, generation: generation, settings: $0.settings) }
    }

    /// The other site learns of a release only from this entry, so the entry must stay until the handover is confirmed.
    func requireNoSiteMove() throws(CommandRejection) {
        guard replication?.move == nil, replication?.handover == nil else {
            throw .invalidSetting("\(name) is being moved to another site. Try again after the move.")
        }
    }
}

import ClusterModel
import ClusterRules
import Foundation

extension TwoSiteWorld {
    /// Two clusters whose administrators run commands on the VM `web` in any order. The real rules decide each command.
    ///
    /// A command is atomic, but polls, replication cycles and link outages happen at any time. Site 0 begins with the running primary.
    struct Administration {
        enum Command: CaseIterable {
            case add, remove, forceRemove, delete, purge, undelete, restore, recreate, test, stopTest
            case failOver, failOverAll, forceFailOver, commit, failBack, move, start, stop
            case poll, cycle, cutLink, restoreLink
        }

        /// Omitted checks that the simulation must detect.
        enum Defect { case ignoresVerdict, ignoresConflict, ignoresIdentity, supersedesAtOnce }

        /// A command that does not apply, or that a rule rejects.
        private struct Rejected: Error {}

        static let peer = StateFixture.uuid(99)
        static let name = VMName(unchecked: "web")
        private(set) var states: [ClusterState]
        private var reports: [OwnershipReport?] = [nil, nil]
        /// Whether the site has enabled the replication of its VM since the last failover.
        private var hasResumed = [false, false]
        private var isLinkUp = true
        private var lastNumber = 100
        private let backup: VMDefinition
        private let protection: ProtectionSettings?
        private let defect: Defect?

        init(defect: Defect? = nil) throws {
            var definition = StateFixture.machine("web").definition
            definition.interfaces = MACAddress("52:54:00:00:00:01").map { [VMInterface(name: "net0", mac: $0, bridge: "br0")] } ?? []
            var states = try [TwoSiteWorld.site(isReplica: false).state, TwoSiteWorld.site(isReplica: true).state]
            for here in states.indices {
                states[here].level = ClusterCoding.oldestSupportedLevel
                states[here].machines[Self.name]?.machine.definition = definition
            }
            (self.states, self.defect, backup) = (states, defect, definition)
            protection = ProtectionSettings(of: definition.id, in: states[0])
            try start(at: 0)
        }

        subscript(here: Int) -> ClusterMachine? { states[here].machines[Self.name] }

        var runsTwice: Bool { [0, 1].allSatisfy { self[$0]?.desired == .running } }

        /// What the other site would report to this one now.
        func report(to here: Int) -> OwnershipReport {
            OwnershipReport(of: states[1 - here], for: Self.peer, answering: OwnershipReport.inquiry(of: states[here], for: Self.peer))
        }

        /// Runs a command and checks the invariants.
        ///
        /// - Returns: Whether the command has succeeded.
        @discardableResult
        mutating func run(_ command: Command, at here: Int) throws -> Bool {
            let before = self
            var hasSucceeded = true
            do { try perform(command, at: here) } catch is Rejected, is CommandRejection, is ReplicaRejection { hasSucceeded = false }
            let isForced =
                command == .forceFailOver || [0, 1].contains { self[$0]?.formerReplication != nil && self[$0]?.siteGeneration == nil }
            // Neither site owns the identity if both have created the VM themselves.
            let isOwned = [0, 1].contains { self[$0]?.counterpartSite != nil }
            if runsTwice, !before.runsTwice, isLinkUp, !isForced, isOwned { throw Violation(reason: "\(command) started a second copy") }
            for site in [0, 1] where command != .purge && command != .undelete {
                let isReplacing = [.cycle, .move].contains(command)
                let kept = (before.states[site].deletedMachines ?? []).filter { !(isReplacing && $0.isReplaceable == true) }
                guard kept.allSatisfy((states[site].deletedMachines ?? []).contains) else {
                    throw Violation(reason: "\(command) purged a deleted VM")
                }
            }
            return hasSucceeded
        }

        private mutating func perform(_ command: Command, at here: Int) throws {
            switch command {
            case .add: try add(at: here)
            case .remove, .forceRemove: try remove(at: here, force: command == .forceRemove)
            case .delete: try log(.shelveMachine(machine: Self.name, epoch: vm(at: here).epoch), at: here)
            case .purge: try purge(deletedID(at: here), at: here)
            case .undelete: try log(.restoreMachine(id: deletedID(at: here), name: Self.name, owner: StateFixture.id(1)), at: here)
            case .restore: try restore(with: protection, at: here)
            case .recreate: try restore(with: nil, at: here)
            case .test: try test(at: here)
            case .stopTest:
                guard let copy = testCopy(at: here) else { throw Rejected() }
                try log(.stopMachine(machine: copy.name), at: here)
                try log(.removeMachine(machine: copy.name, epoch: copy.epoch), at: here)
            case .failOver, .failOverAll, .forceFailOver: try failOver(command, at: here)
            case .commit:
                try require(self[here]?.uncommittedFailover != nil)
                try change(.commitFailover, at: here)
            case .failBack: try change(.failBack, at: here)
            case .move: try move(from: here)
            case .start: try start(at: here)
            case .stop:
                try require(self[here]?.desired == .running)
                try log(.stopMachine(machine: Self.name), at: here)
            case .poll: try poll(at: here)
            case .cycle: try cycle(from: here)
            case .cutLink, .restoreLink: isLinkUp = command == .restoreLink
            }
        }

        // MARK: Commands

        private mutating func add(at here: Int) throws {
            let vm = try vm(at: here)
            try require(vm.replication == nil)
            try require(
                !isLinkUp || SiteConflict.obstacle(toReplicating: vm, to: SiteName(unchecked: "peer"), report: report(to: here)) == nil)
            try log(.changeReplicas(batch: .add(vms: [vm.machine.definition.id], tag: nil, site: Self.peer, options: .init())), at: here)
            hasResumed[here] = true
        }

        private mutating func remove(at here: Int, force: Bool) throws {
            let vm = try vm(at: here)
            let id = vm.machine.definition.id
            if vm.replication?.role == .replica {
                try log(.shelveMachine(machine: vm.name, epoch: vm.epoch), at: here)
                return try log(.changeReplicas(batch: .allowReplacement(vms: [id])), at: here)
            }
            if force, vm.counterpartSite == nil {
                try require(isLinkUp && identityCheck(of: vm, at: here).isOwned)
                return try log(.changeReplicas(batch: .allowDuplicate(vm: id, site: Self.peer)), at: here)
            }
            try require(force || vm.replication?.role == .primary)
            try log(.changeReplicas(batch: .remove(vms: [id], tag: nil)), at: here)
            if force { try log(.changeReplicas(batch: .makeIndependent(vms: [id])), at: here) }
        }

        /// A restored VM gets a new UUID if a deleted VM still has the old one.
        ///
        /// - Parameter protection: nil stands for all ways to create the VM without its replication, such as an import or `apus apply`.
        private mutating func restore(with protection: ProtectionSettings?, at here: Int) throws {
            var definition = backup
            if states[here].deletedMachines?.contains(where: { $0.machine.definition.id == backup.id }) == true { definition.id = newID() }
            let restored = RestoredProtection(of: definition, original: (backup.id, backup.name), former: protection, in: states[here])
            try create(definition, as: nil, at: here)
            for command in restored.commands { try log(command, at: here) }
            hasResumed[here] = true
        }

        private mutating func test(at here: Int) throws {
            let original = try vm(at: here).machine.definition
            try require(self[here]?.replication?.role == .replica && testCopy(at: here) == nil)
            let copy = TestCopy.definition(of: original, named: TestCopy.names(for: [original], in: states[here])[0], id: newID())
            try log(.setNetwork(network: TestCopy.network), at: here)
            try create(copy, as: .createTest(original: original.id), at: here)
            try log(.startMachine(machine: copy.name), at: here)
        }

        private mutating func failOver(_ command: Command, at here: Int) throws {
            let vm = try vm(at: here)
            guard let replication = vm.replication, replication.role == .replica else { throw Rejected() }
            let verdict = PeerVerdict(
                for: vm, report: isLinkUp ? report(to: here) : nil, force: command == .forceFailOver, in: states[here])
            try require((verdict.problem == nil || defect == .ignoresVerdict) && (command != .failOverAll || verdict.skipReason == nil))
            if command == .failOverAll, isLinkUp, !isReplicated(to: here) { throw Violation(reason: "--all selected a stale replica") }
            let point = newID()
            try change(.failOver(generation: replication.generation, keeping: point), at: here)
            try change(.finishRestore(point: point), at: here)
            hasResumed = [false, false]
            if isLinkUp { try poll(at: 1 - here) }
            try start(at: here, isConfirmed: true)
        }

        private mutating func move(from here: Int) throws {
            try cycle(from: here)
            let (id, starts) = (newID(), self[here]?.desired == .running)
            try change(.beginMove(id: id), at: here)
            try change(.release(handover: SiteHandover(move: id, point: id, starts: starts)), at: here)
            for site in [1 - here, here] { try poll(at: site) }
        }

        private mutating func start(at here: Int, isConfirmed: Bool = false) throws {
            let vm = try vm(at: here)
            try require(vm.desired == .stopped)
            if isLinkUp { reports[here] = report(to: here) }
            if let report = reports[here], defect != .ignoresConflict {
                try require(
                    SiteConflict.obstacle(toStarting: vm, report: report, isReachable: isLinkUp, isConfirmed: isConfirmed, in: states[here])
                        == nil)
            }
            if isLinkUp, defect != .ignoresIdentity {
                for site in SiteIdentityCheck.sites(toAskAbout: vm, in: states[here]) {
                    try require(identityCheck(of: vm, at: here).obstacle(at: site.name) == nil)
                }
            }
            try log(.startMachine(machine: Self.name), at: here)
        }

        private func identityCheck(of vm: ClusterMachine, at here: Int) -> SiteIdentityCheck {
            SiteIdentityCheck(of: VMIdentity(vm.startDefinition), against: report(to: here))
        }

        // MARK: Background work

        private mutating func poll(at here: Int) throws {
            try require(isLinkUp)
            let report = report(to: here)
            reports[here] = report
            for batch in SiteConflict.updates(from: report, of: Self.peer, in: states[here]) {
                try log(.changeReplicas(batch: batch), at: here)
            }
            guard let vm = self[here], let local = vm.replication else { return }
            if let claim = report.claims[vm.machine.definition.id],
                let step = defect == .supersedesAtOnce
                    ? SiteOwnership.step(local: local, remote: claim) : SiteConflict.step(for: vm, claim: claim)
            {
                if case .supersede = step, vm.desired == .running, hasResumed[here] {
                    throw Violation(reason: "replica add powered off the VM")
                }
                try change(step, at: here)
            } else if local.role == .replica, self[1 - here]?.awaitsFirstCopy != true, (local.isStale == true) == isReplicated(to: here) {
                throw Violation(reason: "the stale mark is wrong")
            }
        }

        private mutating func cycle(from here: Int) throws {
            let (definition, there) = (try vm(at: here).machine.definition, 1 - here)
            guard isLinkUp, let local = self[here]?.replication, local.role == .primary else { throw Rejected() }
            if let replica = states[there].machine(withID: definition.id) {
                try require(self[here]?.awaitsFirstCopy != true)
                return try ReplicaAdmission.check(replica, from: Self.peer, generation: local.generation)
            }
            if try ReplicaAdmission.replaceableCopy(of: definition.id, from: Self.peer, in: states[there]) != nil {
                try purge(definition.id, at: there)
            }
            try create(definition, as: .createReplica(site: Self.peer, generation: local.generation, settings: local.settings), at: there)
            try change(.beginFirstCopy, at: here)
        }

        // MARK: The log

        private mutating func create(_ definition: VMDefinition, as role: ReplicationChange?, at here: Int) throws {
            lastNumber += 1
            var machine = StateFixture.machine("web", number: lastNumber)
            (machine.definition, machine.isIncomplete) = (definition, true)
            try log(.addMachine(machine: machine, owner: StateFixture.id(1), epoch: 1), at: here)
            if let role { try log(.changeReplication(vm: definition.id, change: role), at: here) }
            machine.isIncomplete = false
            try log(.changeMachine(machine: machine), at: here)
        }

        private mutating func purge(_ id: UUID, at here: Int) throws {
            try log(.discardMachine(id: id), at: here)
            try log(.forgetMachine(id: id), at: here)
        }

        private mutating func change(_ change: ReplicationChange, at here: Int) throws {
            try log(.changeReplication(vm: vm(at: here).machine.definition.id, change: change), at: here)
        }

        private mutating func log(_ command: ClusterCommand, at here: Int) throws {
            try apply(command, at: StateFixture.place(), to: &states[here])
        }

        private mutating func newID() -> UUID {
            lastNumber += 1
            return StateFixture.uuid(lastNumber)
        }

        private func vm(at here: Int) throws -> ClusterMachine {
            guard let vm = self[here] else { throw Rejected() }
            return vm
        }

        private func deletedID(at here: Int) throws -> UUID {
            guard let deleted = states[here].deletedMachines?.last else { throw Rejected() }
            return deleted.machine.definition.id
        }

        private func testCopy(at here: Int) -> ClusterMachine? { states[here].machines.values.first { $0.replication?.role == .test } }

        private func isReplicated(to here: Int) -> Bool {
            self[1 - here]?.replication?.role == .primary && self[0]?.machine.definition.id == self[1]?.machine.definition.id
        }

        private func require(_ condition: Bool) throws { if !condition { throw Rejected() } }
    }
}

import ClusterModel
import ClusterRules
import Foundation
import SeededRandom
import Testing

/// `web` has a policy that depends on `db`, is replicated to `dr`, and is in a plan that selects it by name and tag.
@Suite("Protection is kept or its loss is announced")
struct KeptProtectionTests {
    private let web = VMName(unchecked: "web")
    private let db = VMName(unchecked: "db")
    private let other = VMName(unchecked: "other")
    private let nightly = BackupPlanName(unchecked: "nightly")
    private let shop = MachineTag(unchecked: "shop")
    private let site = PeerSite(id: UUID(), name: SiteName(unchecked: "dr"), grant: SiteGrant(quotaBytes: 0))
    private let id = StateFixture.uuid(7)
    private var state: ClusterState

    init() throws {
        state = try StateFixture.cluster(nodes: 2)
        state.level = ClusterState.protectionLevel
        try add(web, number: 7)
        try add(db, number: 8)
        var policy = MachinePolicy(priority: .high, preferredOwners: [NodeName(unchecked: "node2")])
        policy.startAfter = [db]
        try run(
            .setPolicy(machine: web, policy: policy), .changeSites(change: .pair(site: site)),
            .changeReplication(vm: id, change: .configure(site: site.id, settings: ReplicationSettings(intervalSeconds: 90))),
            .changeBackups(change: .setKey(key: Secret("key"))),
            .changeBackups(change: .setPlan(plan: Self.plan(nightly, machines: [web], tag: shop))))
    }

    private static func plan(_ name: BackupPlanName, machines: [VMName]?, tag: MachineTag?) -> BackupPlan {
        BackupPlan(name: name, repository: "/nas", machines: machines, tag: tag, minute: 0, timeZone: "UTC", keep: BackupRetention(days: 7))
    }

    private mutating func run(_ commands: ClusterCommand...) throws {
        for command in commands { try apply(command, at: StateFixture.place(), to: &state) }
    }

    @discardableResult
    private mutating func add(_ name: VMName, number: Int) throws -> VMDefinition {
        var machine = StateFixture.machine(name.rawValue, number: number)
        machine.definition.tags = [shop]
        try run(.addMachine(machine: machine, owner: StateFixture.id(1), epoch: 1))
        return machine.definition
    }

    private mutating func restore(as name: VMName, number: Int = 9, _ former: ProtectionSettings?) throws -> [String] {
        let vm = try add(name, number: number)
        let protection = RestoredProtection(of: vm, original: (id, web), former: former, in: state)
        try run(.transaction(commands: protection.commands, preconditions: protection.preconditions))
        return protection.warnings
    }

    private var endedBackups: [ClusterEvent] { state.history.filter { $0.code == EventCode.backupsEnded.rawValue } }

    /// The event of a VM that leaves its last backup plan.
    static func events() throws -> [ClusterEvent] {
        var tests = try Self()
        try tests.run(.changeBackups(change: .removePlan(plan: tests.nightly)))
        return tests.endedBackups
    }

    private func inPlaceRestore(from staging: VMDefinition) -> ClusterCommand {
        var restored = staging
        (restored.name, restored.id) = (web, id)
        return .changeBackups(change: .restoreInPlace(definition: restored, staging: staging.id, note: "Restored."))
    }

    @Test("In-place restores keep the protection, and all replaced disks can be undeleted")
    mutating func inPlace() throws {
        state.level = ClusterState.hardwareLevel
        let protection = ProtectionSettings(of: id, in: state)
        for number in 10..<60 {
            let staging = try add(other, number: number)
            let (old, source) = (try #require(state.machines[web]), try #require(state.machines[other]))
            let undeleted = VMName(unchecked: "old\(number)")
            try run(inPlaceRestore(from: staging), .restoreMachine(id: staging.id, name: undeleted, owner: old.owner))
            var expected = old
            expected.machine.extents = source.machine.extents
            expected.generationID = state.machines[web]?.generationID
            #expect(state.machines[web] == expected)
            #expect(expected.generationID != old.generationID)
            #expect(state.machines[undeleted]?.machine.extents == old.machine.extents)
        }
        #expect(ProtectionSettings(of: id, in: state) == protection)
        #expect(state.overlapProblems.isEmpty)
    }

    @Test("Replaced disks are marked only if all nodes can store the mark", arguments: [22, 23])
    mutating func replacedDisks(level: Int) throws {
        state.level = .init(level)
        let staging = try add(other, number: 9)
        try run(inPlaceRestore(from: staging))
        #expect(state.deletedMachines?.map(\.isReplacedByRestore) == [level == 23])
    }

    @Test("A VM is not encrypted while its replaced disks are unencrypted", arguments: [25, 26])
    mutating func unencryptedReplacedDisks(level: Int) throws {
        state.level = level
        let (staging, secret) = (try add(other, number: 9), Secret(String(repeating: "c", count: 64)))
        let key = EncryptionKey(id: EncryptionKeyID(rawValue: "key"), secret: secret, addedAt: WallTime(milliseconds: 1))
        try run(inPlaceRestore(from: staging), .changeEncryption(change: .addKey(key: key, isCurrent: true)))
        // From level 26 on, the replaced disks stay linked to a renamed VM.
        let name = level == 26 ? VMName(unchecked: "renamed") : web
        if name != web { try run(.renameMachine(machine: web, to: name)) }
        let rejection = #expect(throws: CommandRejection.self) {
            _ = try state.conversionTarget(of: name, isEncrypted: true, nonce: UUID())
        }
        #expect(rejection.map { "\($0)".contains(staging.id.uuidString.lowercased()) } == true)
        #expect(try state.conversionTarget(of: db, isEncrypted: true, nonce: id)?.key == key.id)
        try run(.discardMachine(id: staging.id))
        #expect(try state.conversionTarget(of: name, isEncrypted: true, nonce: id)?.key == key.id)
    }

    @Test("A configuration restore keeps the link between replaced disks and their VM", arguments: [25, 26])
    mutating func restoredReplacedDisks(level: Int) throws {
        state.level = level
        try run(inPlaceRestore(from: try add(other, number: 9)))
        let (backup, owner) = (try #require(ClusterBackup(of: state)), StateFixture.id(1))
        let (vm, replaced) = (try #require(state.machines[web]), try #require(backup.deletedMachines.first).machine)
        let key = EncryptionKey(
            id: EncryptionKeyID(rawValue: "key"), secret: Secret(String(repeating: "c", count: 64)), addedAt: WallTime(milliseconds: 1))
        state = try StateFixture.cluster(nodes: 2)
        state.level = ClusterState.safeDefaultsLevel
        try run(
            .addMachine(machine: replaced, owner: owner, epoch: 1),
            backup.deletion(of: ClusterMachine(machine: replaced, owner: owner, epoch: 1, desired: .stopped, policy: nil)),
            .addMachine(machine: vm.machine, owner: owner, epoch: 1), .renameMachine(machine: web, to: other),
            .changeEncryption(change: .addKey(key: key, isCurrent: true)))
        let rejection = #expect(throws: CommandRejection.self) { _ = try state.conversionTarget(of: other, isEncrypted: true, nonce: id) }
        #expect(rejection.map { "\($0)".contains(replaced.definition.id.uuidString.lowercased()) } == true)
    }

    @Test("A rejected in-place restore changes nothing", arguments: ["running", "moved", "incomplete", "replica", "repeated", "level"])
    mutating func inPlaceRejection(cause: String) throws {
        state.level = ClusterState.hardwareLevel
        let staging = try add(other, number: 9)
        let command = inPlaceRestore(from: staging)
        switch cause {
        case "running": state.machines[web]?.desired = .running
        case "moved": state.machines[web]?.owner = StateFixture.id(2)
        case "incomplete": state.machines[other]?.machine.isIncomplete = true
        case "replica": state.machines[web]?.replication?.role = .replica
        case "repeated": try run(command)
        default: state.level = 20
        }
        var changed = state
        #expect(throws: CommandRejection.self) { try apply(command, at: StateFixture.place(), to: &changed) }
        #expect(changed == state)
    }

    @Test("The event of a manual backup run names its user")
    mutating func manualRun() throws {
        state.level = ClusterState.hardwareLevel
        var place = StateFixture.place()
        place.requestedBy = "anna"
        try apply(.changeBackups(change: .beginRun(plan: nightly, due: place.time)), at: place, to: &state)
        try run(.changeBackups(change: .endRun(plan: nightly, problem: nil)))
        #expect(state.history.last?.user == "anna")
    }

    @Test("A VM that replaces its original gets all settings back", arguments: ["web", "other"], [false, true])
    mutating func replacement(name: String, isPurged: Bool) throws {
        let (former, number) = (try #require(ProtectionSettings(of: id, in: state)), isPurged ? 7 : 9)
        try run(isPurged ? .removeMachine(machine: web, epoch: 1) : .shelveMachine(machine: web, epoch: 1))
        #expect(ProtectionSettings(of: id, in: state) == (isPurged ? nil : former))
        let warnings = try restore(as: VMName(unchecked: name), number: number, former)
        #expect(ProtectionSettings(of: StateFixture.uuid(number), in: state) == former)
        #expect(warnings.count == 1 && warnings[0].contains("apus replica remove web"))
    }

    @Test("A VM with the UUID of a purged one awaits its first copy until the other site accepts it")
    mutating func firstCopy() throws {
        #expect(state.machines[web]?.awaitsFirstCopy == false)
        state.level = ClusterState.recoveryLevel
        let former = ProtectionSettings(of: id, in: state)
        try run(.removeMachine(machine: web, epoch: 1))
        let warnings = try restore(as: web, number: 7, former)
        #expect(warnings.count == 1 && warnings[0].contains("apus replica remove web"))

        let remove = ClusterCommand.changeReplication(vm: id, change: .disable)
        let add = ClusterCommand.changeReplication(vm: id, change: .configure(site: site.id, settings: ReplicationSettings()))
        try run(remove, .shelveMachine(machine: web, epoch: 1), .restoreMachine(id: id, name: web, owner: StateFixture.id(1)), add)
        #expect(state.machines[web]?.awaitsFirstCopy == true)
        try run(.changeReplication(vm: id, change: .beginFirstCopy), add, remove, add)
        #expect(state.machines[web]?.awaitsFirstCopy == false)
    }

    @Test("A copy gets no settings and names them")
    mutating func copy() throws {
        let warnings = try restore(as: other, ProtectionSettings(of: id, in: state))
        #expect(warnings.count == 1 && warnings[0].contains("high availability policy, backup plans, replication"))
        #expect(state.machines[other]?.policy == nil && state.machines[other]?.replication == nil)
    }

    @Test("Another cluster restores what it can from format 1, and names the rest")
    mutating func otherCluster() throws {
        let text = """
            {"version":1,"plans":["nightly"],"policy":{"startsByItself":true,"priority":"high","possibleOwners":["node9"],
            "preferredOwners":[],"startAfter":["db"]},
            "replication":{"site":"\(site.id)","siteName":"dr","settings":{"intervalSeconds":90,"keepHours":24}}}
            """
        state = try StateFixture.cluster(nodes: 1)
        state.level = ClusterState.protectionLevel
        let warnings = try restore(as: web, number: 7, JSONDecoder().decode(ProtectionSettings.self, from: Data(text.utf8)))
        #expect(state.machines[web]?.policy == MachinePolicy(priority: .high))
        for part in ["node9", "do not exist: db", "No backup plan", "not paired with site dr"] { #expect(warnings.joined().contains(part)) }
    }

    @Test("A backup without settings is restored with a warning")
    mutating func oldBackup() throws {
        try run(.removeMachine(machine: web, epoch: 1))
        let warnings = try restore(as: web, number: 7, nil)
        #expect(warnings.count == 1 && warnings[0].contains("no readable record"))
    }

    @Test("A rename and an undeletion under a new name keep all settings", arguments: [false, true])
    mutating func newName(isUndeleted: Bool) throws {
        let former = ProtectionSettings(of: id, in: state)
        if isUndeleted {
            try run(.shelveMachine(machine: web, epoch: 1), .restoreMachine(id: id, name: other, owner: StateFixture.id(1)))
        } else {
            try run(.renameMachine(machine: web, to: other))
        }
        #expect(state.machines[other] != nil && ProtectionSettings(of: id, in: state) == former)
    }

    @Test("Older levels keep their behavior")
    mutating func oldLevel() throws {
        state.level = ClusterState.protectionLevel - 1
        try run(.shelveMachine(machine: web, epoch: 1), .restoreMachine(id: id, name: other, owner: StateFixture.id(1)))
        #expect(state.backups?.plans[nightly]?.plan.machines == [web])
        try add(web, number: 9)
        try run(.changeBackups(change: .removePlan(plan: nightly)))
        #expect(endedBackups.isEmpty)
    }

    @Test("A warning and an event occur exactly when a VM leaves its last plan", arguments: UInt64(0)..<20)
    mutating func impact(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        for _ in 0..<50 {
            var vm = try #require(state.machines[Bool.random(using: &random) ? web : db]).machine
            let name = BackupPlanName(unchecked: Bool.random(using: &random) ? "nightly" : "hourly")
            let tag = Bool.random(using: &random) ? shop : nil
            let plan = Self.plan(name, machines: Bool.random(using: &random) ? [vm.name] : nil, tag: tag)
            vm.definition.tags = tag.map { [$0] }
            let changes: [(ProtectionImpactRequest, ClusterCommand)] = [
                (.init(tags: [vm.name.rawValue: vm.definition.tags ?? []]), .changeMachine(machine: vm)),
                (.init(plans: [plan]), .changeBackups(change: .setPlan(plan: plan))),
                (.init(removedPlans: [name]), .changeBackups(change: .removePlan(plan: name))),
            ]
            let (request, command) = changes[Int.random(in: 0..<(state.backups?.plans[name] == nil ? 2 : 3), using: &random)]
            let (before, losses) = (Set(state.lastBackups.keys), state.protectionImpact(of: request).losses ?? [])
            state.history = []
            try run(command)
            let count = before.isSubset(of: state.lastBackups.keys) ? 0 : 1
            #expect(min(losses.count { $0.protection == .backup }, 1) == count && endedBackups.count == count)
        }
    }

    @Test("A deletion names the replica and the dependents that stay")
    func deletion() {
        #expect(state.protectionImpact(of: .init(deletedVMs: [db])).warnings.joined().contains("start order of web"))
        let both = state.protectionImpact(of: .init(deletedVMs: [db, web, other])).warnings
        #expect(both.count == 1 && both[0].contains("Site dr keeps the replica"))
    }

    @Test("A site move and a site failover name what the VM lacks afterward")
    func sites() throws {
        let vm = try #require(state.machines[web])
        for isBackedUp in [true, false] {
            let ruleSets = vm.machine.definition.ruleSetNames(in: state.ruleSets ?? [:])
            let terms = SiteMoveTerms(isBackedUp: isBackedUp, hasFailover: false, ruleSets: ruleSets, consent: LossConsent())
            let losses = state.losses(moving: vm, to: site, on: terms)
            #expect(losses.map(\.protection) == (isBackedUp ? [.failover] : [.backup, .failover]))
            let text = (losses.summary + state.siteMoveWarnings(about: vm, to: site)).joined()
            #expect(text.contains("no longer backs up web") == !isBackedUp)
            #expect(text.contains("only one node") && text.contains("preferred owners") && text.contains("between web and db"))
        }
        #expect(state.siteFailoverWarnings(about: [vm])[web]?.count == 1)
        #expect(try StateFixture.cluster(nodes: 1).siteFailoverWarnings(about: [vm])[web]?.first?.contains("No backup plan") == true)
    }

    @Test("A disaster recovery names missing owners, replication and rules")
    mutating func recovery() throws {
        try run(.changeReplicas(batch: .add(vms: [], tag: shop, site: site.id, options: ReplicationOptions())))
        let (backup, new) = (try #require(ClusterBackup(of: state)), try StateFixture.cluster(nodes: 1))
        #expect(new.recoveryWarnings(about: backup, restoresSites: true).count == 1)
        let text = new.recoveryWarnings(about: backup, restoresSites: false).joined()
        #expect(text.contains("web: node2") && text.contains("replication of web") && text.contains("not restored: shop"))
    }
}

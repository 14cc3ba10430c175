import ClusterModel
import ClusterRules
import Foundation

/// A command sequence that records every event, in every variant of its text.
///
/// The digests in `EventCodeTests` depend on it. Put the commands of later levels into another sequence.
enum EventFixture {
    /// Applies the sequence to a new cluster at a level, and calls `visit` after each command.
    static func run(level: Int, visit: (ClusterState) throws -> Void) throws {
        var state = try StateFixture.cluster(nodes: 3, witness: .none)
        let raise: [ClusterCommand] = level > 1 ? [.raiseLevel(level: level)] : []
        let groups = [raise, quorum, vms, backups, users, receivers, security, updates, nodes]
        for (offset, command) in groups.joined().enumerated() {
            var place = StateFixture.place(UInt64(offset) + 2, by: offset.isMultiple(of: 3) ? "anna" : nil)
            var command = command
            if case .setIsolated(let node, _, let isIsolated) = command {
                command = .setIsolated(node: node, loss: state.nodes[node]?.lossIndex, isIsolated: isIsolated)
            }
            if case .recordForcedQuorum(_, _, reason: "") = command { (place.proposer, place.requestedBy) = (nil, nil) }
            try apply(command, at: place, to: &state)
            try visit(state)
        }
    }

    /// An FNV-1a hash of the encoded state after each command.
    static func digest(level: Int) throws -> UInt64 {
        var hash: UInt64 = 0xcbf2_9ce4_8422_2325
        try run(level: level) { state in
            for byte in try ClusterCoding.bytes(of: state) { hash = (hash ^ UInt64(byte)) &* 0x100_0000_01b3 }
        }
        return hash
    }

    private static let (n1, n2, n3, n4) = (StateFixture.id(1), StateFixture.id(2), StateFixture.id(3), StateFixture.id(4))
    private static let (web, db) = (VMName(unchecked: "web"), VMName(unchecked: "db"))
    private static let time = WallTime(milliseconds: 1)
    private static let tags = [MachineTag(unchecked: "shop"), MachineTag(unchecked: "test")]

    private static var quorum: [ClusterCommand] {
        var (limits, fallback) = (ResilienceSettings(), ResilienceSettings())
        (limits.isolationLimitSeconds, limits.stopsPausedVMs, limits.usesMigrationNetwork) = (600, false, false)
        (fallback.tokenMilliseconds, fallback.stopsPausedVMs, fallback.usesMigrationNetwork) = (4_500, true, true)
        let spare = DiskID("naa.0003")
        return [
            .setQuorumOptions(isDynamic: true, secondsUntilStop: 60), .setQuorumOptions(isDynamic: false, secondsUntilStop: 90),
            .setResilience(settings: limits), .setResilience(settings: fallback, removesIsolationLimit: true),
            .setWitness(witness: .fileShare(path: "/mnt/a, b=c"), number: 1),
            .setQuorumModel(model: .nodeAndFileShareMajority, isAutomatic: false), .witnessLost(reason: "timeout"), .witnessReturned,
            .setQuorumModel(model: .nodeMajority, isAutomatic: true), .setWitness(witness: .disk(id: StateFixture.witnessDisk), number: 2),
            .setWitnessMaintenance(isOn: true, reason: "firmware"), .setWitnessMaintenance(isOn: false, reason: ""),
            .setQuorumModel(model: .diskOnly, isAutomatic: false), .setQuorumModel(model: .nodeAndDiskMajority, isAutomatic: false),
            .setQuorumModel(model: .nodeMajority, isAutomatic: false), .setWitness(witness: .none, number: 0),
            .changeVotes(table: VoteTable(version: 2, nodes: [:], witness: 1), reason: "r"),
            .changeVotes(table: VoteTable(version: 3, nodes: [n1: 1, n2: 0, StateFixture.id(9): 1], witness: 0), reason: "r"),
            .recordForcedQuorum(table: VoteTable(version: 5, nodes: [n1: 1], witness: 0), nodes: [n1], reason: ""),
            .recordForcedQuorum(table: VoteTable(version: 7, nodes: [n1: 1], witness: 0), nodes: [n2, n1], reason: "site failure"),
            .addDisk(disk: ClusterDisk(id: spare, use: .witness, addedAt: time)), .removeDisk(disk: spare),
            .changeVolume(change: .setDraining(disk: StateFixture.dataDisk, isDraining: true)),
            .changeVolume(change: .setDraining(disk: StateFixture.dataDisk, isDraining: false)), .setMemoryPromise(percent: 150),
            .noteEvent(note: EventNote(node: n1, severity: .warning, cause: "a cause", sentence: "A note.")),
        ]
    }

    private static var vms: [ClusterCommand] {
        let macs = ["52:54:00:00:00:01", "52:54:00:00:00:02"].compactMap { MACAddress($0) }
        var (first, second) = (StateFixture.machine("web"), StateFixture.machine("old", number: 8))
        second.definition.interfaces = zip(["lan", "dmz"], macs).map { VMInterface(name: $0, mac: $1, bridge: "br0") }
        var incomplete = second
        incomplete.isIncomplete = true
        let added = ClusterCommand.addMachine(machine: first, owner: n1, epoch: 1)
        first.definition.memoryMiB = 1_024
        var planned = first.definition
        planned.vcpus = 2
        let (image, network) = (ImageName(unchecked: "debian"), NetworkName(unchecked: "office"))
        let extent = Extent(disk: StateFixture.dataDisk, byteOffset: 0, byteCount: 1 << 20)
        return [
            added, .changeMachine(machine: first), .addMachine(machine: incomplete, owner: n1, epoch: 1), .changeMachine(machine: second),
            .planMachine(machine: web, definition: planned), .planMachine(machine: web, definition: nil),
            .renameMachine(machine: second.name, to: db), .shelveMachine(machine: db, epoch: 1),
            .restoreMachine(id: second.definition.id, name: db, owner: n1), .shelveMachine(machine: db, epoch: 2),
            .restoreMachine(id: second.definition.id, name: db, owner: n2, macAddresses: ["lan": macs[1], "dmz": macs[0]]),
            .startMachine(machine: web),
            .changeOwner(change: OwnerChange(machine: web, from: n1, to: n3, epoch: 2, cause: .migration)),
            .changeOwner(change: OwnerChange(machine: web, from: n3, to: n3, epoch: 3, cause: .reconciliation)),
            .changeOwner(change: OwnerChange(machine: web, from: n3, to: n2, epoch: 4, cause: .reconciliation)),
            .recordReconciliation(node: n2, findings: [ReconciliationFinding(machine: web, problem: "p", sentence: "A finding.")]),
            .setImage(name: image, image: LibraryImage(extent: extent, byteCount: 1, digest: "d", addedAt: time)),
            .removeImage(name: image),
            .setNetwork(network: ClusterNetwork(name: network, uplink: nil)),
            .setNetwork(network: ClusterNetwork(name: network, uplink: "bond0")),
            .setNetwork(network: ClusterNetwork(name: network, uplink: "bond0", vlan: 20, isIsolated: true)),
            .removeNetwork(network: network),
        ]
    }

    private static var backups: [ClusterCommand] {
        let name = BackupPlanName(unchecked: "nightly")
        func plan(_ vms: [VMName]?, _ tag: MachineTag?, every minutes: Int?) -> BackupChange {
            var plan = BackupPlan(
                name: name, repository: "/b", machines: vms, tag: tag, minute: 90, timeZone: "UTC", keep: BackupRetention(days: 7))
            plan.intervalMinutes = minutes
            return .setPlan(plan: plan)
        }
        func check(_ vms: [String?], packs: [String] = [], problem: String? = nil) -> BackupChange {
            let damaged = vms.map { DamagedBackup(id: "1", machine: $0.map { VMName(unchecked: $0) }, madeAt: time) }
            return .recordCheck(location: "/c", check: RepositoryCheck(at: time, damaged: damaged, damagedPacks: packs, problem: problem))
        }
        let changes: [BackupChange] = [
            .setKey(key: Secret("k")), plan(nil, tags[0], every: 30), plan([web, db], tags[0], every: 240), plan(nil, nil, every: nil),
            .beginRun(plan: name, due: time), .recordBackup(plan: name, machine: db, madeAt: nil, problem: nil),
            .recordBackup(plan: name, machine: web, madeAt: time, problem: nil, unfrozen: "no agent"),
            .recordConfiguration(plan: name, problem: "p"), .endRun(plan: name, problem: "p"),
            .beginRun(plan: name, due: WallTime(milliseconds: 2)), .recordBackup(plan: name, machine: db, madeAt: time, problem: nil),
            .recordBackup(plan: name, machine: web, madeAt: time, problem: nil), .endRun(plan: name, problem: nil),
            .recordVerification(plan: name, machine: web, problem: nil), .recordVerification(plan: name, machine: web, problem: "p"),
            .removePlan(plan: name), .setRepository(location: "/c", repository: BackupRepository(id: "1"), login: nil), check(["web"]),
            check(["web"]), check([nil] + (1...12).map { "vm\($0)" }, problem: "A problem."), check([], packs: ["1"]), check([]),
            .removeRepository(location: "/c"),
        ]
        var restored = StateFixture.machine("copy", number: 9)
        let origin = BackupOrigin(repository: "/b", id: "1")
        restored.origin = origin
        return changes.map { .changeBackups(change: $0) } + [
            .addMachine(machine: restored, owner: n1, epoch: 1),
            .changeBackups(change: .endRestore(machine: restored.name, origin: origin)),
            .removeMachine(machine: restored.name, epoch: 1),
        ]
    }

    private static var users: [ClusterCommand] {
        let (user, label) = (UserName(unchecked: "tom"), TokenLabel(unchecked: "ci"))
        let password = ClusterUser.Credential.password(hash: PasswordHash(salt: Data([1]), key: Data([2]), rounds: 1))
        let factor = SecondFactor(key: Secret("k"), words: ["a", "b"], lastStep: 0)
        let provider = SignOnProvider(issuer: "https://id.example.com", client: "c", secret: nil, groups: [.init(name: "g", role: .reader)])
        return [
            .setUser(change: UserChange(name: user, role: .administrator, credential: password)),
            .setUser(change: UserChange(name: user, role: .operator, tags: tags)),
            .setUser(change: UserChange(name: user, secondFactor: .set(factor: factor))), .takeProof(user: user, proof: .word(hash: "a")),
            .setUser(change: UserChange(name: user, secondFactor: .remove)),
            .addAccessToken(user: user, token: AccessToken(label: label, hash: "h", role: .reader, expiresAt: nil)),
            .removeAccessToken(user: user, label: label), .removeUser(user: user), .setSignOn(provider: provider),
            .setSignOn(provider: nil),
        ]
    }

    private static var receivers: [ClusterCommand] {
        let name = ReceiverName(unchecked: "ops")
        let mail = MailSettings(server: "mail.example.com", sender: "apus@example.com", recipients: ["a@example.com", "b@example.com"])
        let webhook = Webhook(url: "https://example.com:8443/private-path")
        return [
            .setReceiver(receiver: NotificationReceiver(name: name, leastSeverity: .information, channel: .mail(mail))),
            .setReceiver(receiver: NotificationReceiver(name: name, leastSeverity: .warning, channel: .webhook(webhook))),
            .setReceiver(receiver: NotificationReceiver(name: name, leastSeverity: .error, channel: .webhook(webhook))),
            .recordDeliveries(reports: [DeliveryReport(receiver: name, sentUpTo: 0, problem: "p")]),
            .recordDeliveries(reports: [DeliveryReport(receiver: name, sentUpTo: 0, problem: nil)]), .removeReceiver(receiver: name),
        ]
    }

    private static var security: [ClusterCommand] {
        let id = StateFixture.uuid(30)
        func begin(_ kind: PendingOperation.Kind, _ subject: NodeID?) -> ClusterCommand {
            .beginOperation(operation: PendingOperation(id: id, kind: kind, subject: subject, driver: n1, beganAt: time, step: "s"))
        }
        func issue(_ serial: String, to node: NodeID?) -> ClusterCommand {
            .recordCertificate(
                certificate: IssuedCertificate(facts: StateFixture.certificate(serial), subject: "tom", node: node, issuedAt: time))
        }
        let authority = ClusterAuthority(certificatePEM: "NEW", privateKeyPEM: Secret("k"), formerCertificatePEMs: ["CERTIFICATE"])
        return [
            .renewAuthority(authority: authority), issue("a", to: nil), issue("b", to: n2),
            .setCorosyncKey(key: Secret(Data(count: 128).base64EncodedString())), begin(.addNode, nil), .endOperation(id: id, problem: "p"),
            begin(.addNode, n4), .addNode(node: StateFixture.newNode(4)), .endOperation(id: id, problem: nil), .nodeUp(node: n4),
            begin(.replaceWitness, nil), .endOperation(id: id, problem: nil),
        ]
    }

    private static var updates: [ClusterCommand] {
        let all = [n1, n2, n3, n4]
        func begin(_ nodes: [NodeID], release: String?) -> ClusterCommand {
            let isForSome = nodes != all
            return .beginUpdate(
                update: ClusterUpdate(
                    id: StateFixture.uuid(31), nodes: nodes, packages: nil, release: release, isForSome: isForSome, beganAt: time))
        }
        let failures: [ClusterCommand] = [
            begin(all, release: "forky"), .endUpdate(problem: "p"), begin([n2], release: "forky"), .endUpdate(problem: "p"),
            begin([n2, n3], release: nil), .pauseNode(node: n2, drain: true, reason: "update"), .nodeDrained(node: n2),
            .endUpdate(problem: "p"), .resumeNode(node: n2), begin(all, release: nil),
        ]
        return failures + all.map { .nodeUpdated(node: $0) }
    }

    private static var nodes: [ClusterCommand] {
        let failure: [ClusterCommand] = [
            .nodeDown(node: n3, presence: .lost, reason: "r"), .nodeDown(node: n3, presence: .fenced, reason: "r"), .nodeUp(node: n3),
        ]
        let (second, fourth) = (NodeName(unchecked: "node2"), NodeName(unchecked: "node4"))
        let rest: [ClusterCommand] = [
            .setFenceDevice(node: n2, device: FenceDevice(agent: "fence_ipmilan", options: [:])), .setFenceDevice(node: n2, device: nil),
            .setFencingOrder(levels: [.agent]), .pauseNode(node: n1, drain: false, reason: "repair"), .resumeNode(node: n1),
            .nodeAwaited(node: n2), .nodeUp(node: n2), .nodeLate(node: n2), .setIsolated(node: n2, loss: nil, isIsolated: true),
            .setIsolated(node: n2, loss: nil, isIsolated: false), .requestFence(node: n2), .confirmNodeOff(node: n2, reason: "r"),
            .changeOwner(change: OwnerChange(machine: web, from: n2, to: n1, epoch: 5, cause: .failover)),
            .changeOwner(change: OwnerChange(machine: db, from: n2, to: n1, epoch: 4, cause: .failover)), .stopMachine(machine: web),
            .setPolicy(machine: web, policy: MachinePolicy(possibleOwners: [fourth])),
            .setPolicy(machine: db, policy: MachinePolicy(possibleOwners: [second, fourth])),
            .nodeDown(node: n4, presence: .stopped, reason: "r"), .evictNode(node: n4, reason: "r"), .destroyCluster(reason: "r"),
        ]
        return Array(repeatElement(failure, count: 3).joined()) + rest
    }
}

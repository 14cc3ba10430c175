import ClusterModel
import ClusterRules
import Foundation
import SeededRandom
import TestSupport
import Testing

/// Three nodes with a SAN volume and an NFS volume. `web` is on the SAN and `db` is on NFS, and both run on node3.
@Suite("Volumes on NFS")
struct NFSRulesTests {
    private static let disk = DiskID("naa.6001")
    private static let share = FileShare(name: ShareName(unchecked: "nas"), kind: .nfs, server: "nas", path: "/vms", use: .volumes)
    private static let file = NFSFile(share: share.name, name: "nfs1.img")
    private static let (web, database) = (VMName(unchecked: "web"), VMName(unchecked: "db"))
    private static let (one, three) = (StateFixture.id(1), StateFixture.id(3))
    private static let now = WallTime(milliseconds: 0)

    private static func add(_ file: NFSFile) -> ClusterCommand { .changeVolume(change: .addBackend(disk: disk, backend: .nfs(file))) }

    private static func onNFS(_ name: String, number: Int) -> VirtualMachine {
        var machine = StateFixture.machine(name, number: number)
        machine.extents["root"] = Extent(disk: disk, byteOffset: UInt64(number) << 30, byteCount: 1 << 30)
        return machine
    }

    private static func cluster() throws -> ClusterState {
        var state = try StateFixture.cluster(nodes: 3, witness: .none)
        try run(
            [
                .raiseLevel(level: ClusterCoding.oldestSupportedLevel), .setShare(record: ShareRecord(share: share)), add(file),
                .addDisk(disk: ClusterDisk(id: disk, use: .clusterSharedVolume(id: StateFixture.uuid(9), label: "nfs1"), addedAt: now)),
                .addMachine(machine: StateFixture.machine("web", number: 10), owner: three, epoch: 1), .startMachine(machine: web),
                .addMachine(machine: onNFS("db", number: 11), owner: three, epoch: 1), .startMachine(machine: database),
            ], &state)
        return state
    }

    private static func partlyFenced(_ state: ClusterState) throws -> ClusterState {
        var state = state
        try run([.nodeDown(node: three, presence: .lost, reason: "It left.")], &state)
        try run([.recordPartialFence(node: three, reason: "Its key was removed.", loss: state.nodes[three]?.lossIndex)], &state)
        return state
    }

    private static func failover(of vm: ClusterMachine, to node: NodeID) -> ClusterCommand {
        .changeOwner(change: OwnerChange(machine: vm.name, from: vm.owner, to: node, epoch: vm.epoch + 1, cause: .failover))
    }

    /// An event for each code of this subject.
    static func events() throws -> [ClusterEvent] { try partlyFenced(cluster()).history.suffix(1) }

    @Test("The stored form names its fields")
    func format() throws {
        let stored = Data(#"{"nfs":{"file":{"share":"nas","name":"nfs1.img"}}}"#.utf8)
        #expect(try JSONDecoder().decode(DiskBackend.self, from: stored).location == "/mnt/apus-shares/nas/apus-volumes/nfs1.img")
    }

    @Test("A volume needs an NFS share for volumes, which then cannot change")
    func shares() throws {
        var state = try Self.cluster()
        var (moved, smb, backups) = (Self.share, Self.share, Self.share)
        moved.path = "/other"
        (smb.kind, smb.path) = (.smb, "vms")
        (backups.name, backups.use) = (ShareName(unchecked: "old"), .backups)
        #expect(state.rejection(of: .removeShare(share: Self.share.name)).contains("stores the volume nfs1. Drain"))
        #expect(state.rejection(of: .setShare(record: ShareRecord(share: moved))).contains("stores the volume nfs1"))
        #expect(smb.problem?.contains("Volumes need an NFS share") == true)
        #expect(state.witnessProblem(ofDirectory: Self.share.name.mountPoint + "/witness") != nil)
        #expect(state.problem(storing: NFSFile(share: backups.name, name: "a"))?.contains("does not exist") == true)
        try run([.setShare(record: ShareRecord(share: backups))], &state)
        #expect(state.problem(storing: NFSFile(share: backups.name, name: "a"))?.contains("--use volumes") == true)
    }

    @Test("An accepted file name stays in the directory of its share")
    func names() {
        var random = SeededGenerator(seed: 119)
        let pieces = ["a", "7", ".", "..", "/", "-", "_", " ", "\0", "\n", "é", "/\u{301}"]
        var accepted = 0
        for _ in 0..<2_000 {
            let file = NFSFile(share: Self.share.name, name: (0..<random.below(4)).map { _ in pieces[random.below(pieces.count)] }.joined())
            guard file.problem == nil else { continue }
            accepted += 1
            #expect(!file.name.utf8.contains(0) && !file.name.utf8.contains(0x2f) && !["", ".", ".."].contains(file.name), "\(file)")
        }
        #expect(accepted > 100)
    }

    @Test("A partial fence releases only the VMs without data on NFS, and no space")
    func partialFence() throws {
        var state = try Self.cluster()
        let extent = try #require(state.machines[Self.database]?.machine.extents["root"])
        try run([.changeLeases(change: .acquire(node: Self.three, id: StateFixture.uuid(50), extents: [extent]))], &state)
        state = try Self.partlyFenced(state)
        #expect(FailoverDuties(in: state, at: Self.now).orphans.map(\.name) == [Self.web])
        #expect(state.rejection(of: Self.failover(of: try #require(state.machines[Self.web]), to: Self.one)) == "accepted")
        let mayWrite = "\(CommandRejection.nodeMayStillWrite(StateFixture.newNode(3).name))"
        #expect(state.rejection(of: Self.failover(of: try #require(state.machines[Self.database]), to: Self.one)) == mayWrite)
        #expect(state.rejection(of: .evictNode(node: Self.three, reason: "")) == mayWrite)
        #expect(state.leases(on: Self.disk).count == 1)

        try run([.confirmNodeOff(node: Self.three, reason: "")], &state)
        #expect(FailoverDuties(in: state, at: Self.now).orphans.count == 2 && state.leases == nil)
    }

    @Test("A VM on NFS that waits for the fence keeps its memory against a VM with a lower priority")
    func priority() throws {
        var (state, policy) = (try Self.cluster(), MachinePolicy())
        policy.priority = .high
        try run([.setPolicy(machine: Self.database, policy: policy)], &state)
        state = try Self.partlyFenced(state)
        let duties = FailoverDuties(in: state, at: Self.now)
        func reassigned(freeMiB: Int, waiting: [ClusterMachine]) -> [VMName] {
            let facts = NodeFacts.sample("node1", freeMiB: freeMiB, disks: [StateFixture.dataDisk, Self.disk])
            return NewOwners(of: duties.orphans, waiting: waiting, in: state, on: [Self.one: facts]).changes.joined().map(\.machine)
        }
        #expect(reassigned(freeMiB: 900, waiting: duties.waiting) == [])
        #expect(reassigned(freeMiB: 900, waiting: []) == [Self.web])
        #expect(reassigned(freeMiB: 4_096, waiting: duties.waiting) == [Self.web])
    }

    @Test("A partial fence ends when the node returns, and does not count for its next failure")
    func laterLoss() throws {
        var state = try Self.partlyFenced(Self.cluster())
        let late = ClusterCommand.recordPartialFence(node: Self.three, reason: "", loss: state.nodes[Self.three]?.lossIndex)
        for command in [ClusterCommand.nodeUp(node: Self.three), .nodeDown(node: Self.three, presence: .lost, reason: "")] {
            try run([command], &state)
            #expect(state.rejection(of: late) != "accepted")
            #expect(FailoverDuties(in: state, at: Self.now).orphans.isEmpty)
        }
    }

    @Test("Of 8,000 VMs, a partial fence releases exactly those on the SAN")
    func large() throws {
        var state = try Self.partlyFenced(Self.cluster())
        for number in 100..<8_098 {
            let machine =
                number.isMultiple(of: 2) ? Self.onNFS("n\(number)", number: number) : StateFixture.machine("s\(number)", number: number)
            state.machines[machine.name] = ClusterMachine(machine: machine, owner: Self.three, epoch: 1, desired: .running, policy: nil)
        }
        let orphans = FailoverDuties(in: state, at: Self.now).orphans
        #expect(orphans.count == 4_000 && !orphans.contains { $0.name.rawValue.hasPrefix("n") || $0.name == Self.database })
    }

    @Test("The protection report lists a failed share once, with its nodes and its contents")
    func failedShare() throws {
        let state = try Self.cluster()
        var (healthy, failed) = (NodeCondition(), NodeCondition())
        healthy.shareFaults = ["removed": "An outdated fault."]
        failed.shareFaults = ["nas": "nas does not respond."]
        let assessment = ProtectionAssessment(
            of: state, forecast: state.failoverForecast(facts: [:], at: Self.now),
            conditions: [Self.one: healthy, StateFixture.id(2): failed, Self.three: failed], at: Self.now)
        let problems = assessment.report.problems.filter { $0.message.hasPrefix("Share ") }
        #expect(problems.map(\.remedy) == ["nas does not respond. See: apus share list"])
        #expect(["node2", "node3", "the volume nfs1"].allSatisfy { problems.first?.message.contains($0) == true })
    }

    @Test("A configuration backup has the shares without passwords, and explains what a restore cannot add")
    func backup() throws {
        var state = try Self.cluster()
        let smb = FileShare(name: ShareName(unchecked: "files"), kind: .smb, server: "fs1", path: "q$", use: .backups, user: "anna")
        try run([.setShare(record: ShareRecord(share: smb, password: Secret("TOPSECRET")))], &state)
        let backup = try #require(ClusterBackup(of: state))
        #expect(backup.shares == [smb, Self.share])
        #expect(!String(decoding: try JSONEncoder().encode(backup), as: UTF8.self).contains("TOPSECRET"))
        let empty = try StateFixture.cluster(nodes: 3)
        #expect(backup.missingShareAdvice(in: empty).map { $0.contains("add files '//fs1/q$' --use backups --user 'anna'") } == [true])
        #expect(backup.missingBackendAdvice(in: empty).map { $0.hasSuffix("add nfs nas --file nfs1.img --label nfs1") } == [true])
        #expect(backup.missingShareAdvice(in: state) + backup.missingBackendAdvice(in: state) == [])
    }

    /// Cuts off nodes, fences them with levels that work at random, and reconnects them. A kernel keeps its write until its host is off.
    ///
    /// - Parameter trustsReservations: A deliberate defect: the fence ignores NFS.
    /// - Returns: How often `db` failed over, and whether a write of an earlier owner arrived afterward.
    private func simulate(seed: UInt64, trustsReservations: Bool) throws -> (failovers: Int, isCorrupted: Bool) {
        var (random, state) = (SeededGenerator(seed: seed), try Self.cluster())
        var (pendingEpochs, failovers) = ([NodeID: UInt64](), 0)
        for _ in 0..<60 {
            let (id, vm) = (StateFixture.id(UInt16(1 + random.below(3))), try #require(state.machines[Self.database]))
            let node = try #require(state.nodes[id])
            switch (node.presence, random.below(3)) {
            case (.up, 0):
                if vm.owner == id { pendingEpochs[id] = vm.epoch }
                try run([.nodeDown(node: id, presence: .lost, reason: "")], &state)
            case (.up, _):
                for orphan in FailoverDuties(in: state, at: Self.now).orphans {
                    try run([Self.failover(of: orphan, to: id)], &state)
                    if orphan.name == Self.database { failovers += 1 }
                }
            case (_, 0):
                if let epoch = pendingEpochs.removeValue(forKey: id), epoch < vm.epoch { return (failovers, true) }
                try run([.nodeUp(node: id)], &state)
            case (.lost, _):
                var attempt = FencingAttempt(levels: FencingLevel.allCases.shuffled(using: &random), hasNFS: !trustsReservations)
                while let (level, _) = attempt.next {
                    let works = random.chance(level == .reservations ? 800 : 200)
                    attempt.note(works ? .proven("") : .failed(""), of: level)
                    if works, level != .reservations { pendingEpochs[id] = nil }
                    guard works, state.needsPartialFence(id) else { continue }
                    try run([.recordPartialFence(node: id, reason: "", loss: node.lossIndex)], &state)
                }
                if case .proven = attempt.outcome { try run([.nodeDown(node: id, presence: .fenced, reason: "")], &state) }
            default: break
            }
        }
        return (failovers, false)
    }

    @Test("A node that reconnects never writes over its successor, unless the fence trusts reservations", arguments: [false, true])
    func lateWrites(trustsReservations: Bool) throws {
        let results = try (UInt64(0)..<100).map { try simulate(seed: $0, trustsReservations: trustsReservations) }
        #expect(results.contains(where: \.isCorrupted) == trustsReservations)
        #expect(results.map(\.failovers).reduce(0, +) > 20)
    }
}

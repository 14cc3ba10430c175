import ClusterModel
import ClusterRules
import Foundation
import SeededRandom
import Testing

@Suite("VM generation IDs in the log")
struct GenerationIDTests {
    private enum Operation: CaseIterable {
        case revert, restore, failover, secondFailover
        case restart, saveAndResume, migrate, rename, undelete, edit, siteMove

        var changesID: Bool { [.revert, .restore, .failover, .secondFailover].contains(self) }
    }

    /// A paired cluster with one VM. Only a creation advances the index and time, as if the other commands were one transaction.
    private struct Log {
        let peer = PeerSite(id: StateFixture.uuid(99), name: SiteName(unchecked: "peer"), grant: SiteGrant(quotaBytes: 1 << 40))
        let machine = StateFixture.machine("web")
        var state: ClusterState
        var index: UInt64 = 1
        var vm: ClusterMachine { get throws { try #require(state.machines[machine.name]) } }
        var generation: UInt64 { get throws { try #require(try vm.replication?.generation) } }

        init(level: Int = ClusterState.recoveryLevel) throws {
            state = try StateFixture.cluster(nodes: 2)
            state.sites = SiteSettings()
            state.sites?.peers[peer.name] = peer
            try run(.raiseLevel(level: level))
            try create()
        }

        mutating func run(_ commands: ClusterCommand...) throws {
            for command in commands { try apply(command, at: StateFixture.place(index), to: &state) }
        }

        mutating func replicate(_ changes: ReplicationChange...) throws {
            for change in changes { try run(.changeReplication(vm: machine.definition.id, change: change)) }
        }

        mutating func create() throws {
            index += 1
            try run(.addMachine(machine: machine, owner: StateFixture.id(1), epoch: 1))
            try replicate(.configure(site: peer.id, settings: ReplicationSettings()))
        }

        mutating func demote() throws { try replicate(.supersede(generation: generation + 1), .failBack) }

        /// Receives the VM from a site whose only message is its claim, as after an interrupted move.
        mutating func acquire(_ id: UUID?) throws {
            try demote()
            let local = try #require(try vm.replication)
            var remote = ReplicationState(site: peer.id, role: .replica, generation: local.generation + 1, settings: local.settings)
            remote.handover = SiteHandover(move: peer.id, point: peer.id, starts: false, generationID: id)
            let change = try #require(SiteOwnership.step(local: local, remote: SiteClaim(vm: machine.definition.id, remote)))
            try replicate(change)
        }

        mutating func save(layout: HardwareLayout) throws {
            let old = try vm
            let image = MemoryImage(
                extent: "memory.1", byteCount: 0, checksum: "sum", savedAt: WallTime(milliseconds: 0), hardware: [:],
                layout: layout.rawValue, acceleration: .tcg, cpuVendor: nil)
            try run(.changePower(machine: old.name, epoch: old.epoch, change: .save(image: image, staysStopped: true)))
        }

        mutating func perform(_ operation: Operation) throws {
            let old = try vm
            let (name, point) = (old.name, StateFixture.uuid(50))
            switch operation {
            case .revert:
                try run(.changePower(machine: name, epoch: old.epoch, change: .revert(snapshot: SnapshotName(unchecked: "before"))))
                let begun = try vm
                #expect(begun.generationID != old.generationID, "The ID must change before the disks do.")
                try run(.changeMachine(machine: old.machine))
            case .restore:
                try run(.removeMachine(machine: name, epoch: old.epoch))
                try create()
            case .failover:
                try demote()
                try replicate(.failOver(generation: generation))
            case .secondFailover:
                try demote()
                try replicate(.failOver(generation: generation, keeping: peer.id), .finishRestore(point: peer.id))
                let first = try vm.generationID
                try replicate(.switchPoint(point: point))
                let second = try vm.generationID
                try replicate(.finishRestore(point: point), .commitFailover)
                let committed = try vm.generationID
                #expect(first != old.generationID && second != first && committed == second)
            case .restart: try run(.startMachine(machine: name), .stopMachine(machine: name))
            case .saveAndResume:
                try save(layout: .generationID)
                try run(.changePower(machine: name, epoch: old.epoch, change: .restore(checksum: "sum")))
            case .migrate:
                let other = StateFixture.id(old.owner == StateFixture.id(1) ? 2 : 1)
                try run(
                    .changeOwner(change: OwnerChange(machine: name, from: old.owner, to: other, epoch: old.epoch + 1, cause: .migration)))
            case .rename:
                let other = VMName(unchecked: "other")
                try run(.renameMachine(machine: name, to: other), .renameMachine(machine: other, to: name))
            case .undelete:
                try run(
                    .shelveMachine(machine: name, epoch: old.epoch),
                    .restoreMachine(id: machine.definition.id, name: name, owner: old.owner))
            case .edit:
                var changed = old.machine
                changed.definition.memoryMiB += 1
                try run(.changeMachine(machine: changed))
            case .siteMove: try acquire(old.generationID)
            }
        }
    }

    @Test("Each rollback creates an unused ID, and no other operation changes it", arguments: UInt64(0)..<20)
    func storm(seed: UInt64) throws {
        var (log, follower, random) = (try Log(), try Log(), SeededGenerator(seed: seed))
        var ids = [try #require(try log.vm.generationID)]
        for _ in 0..<60 {
            let operation = Operation.allCases[random.below(Operation.allCases.count)]
            try log.perform(operation)
            try follower.perform(operation)
            let id = try #require(try log.vm.generationID)
            #expect(operation.changesID ? !ids.contains(id) : id == ids.last, "\(operation)")
            #expect(try follower.vm.generationID == id)
            ids.append(id)
        }
    }

    @Test("A moved VM keeps the source's ID, and gets a new one if the source has none") func siteMove() throws {
        var log = try Log()
        let source = StateFixture.uuid(60)
        try log.acquire(source)
        #expect(try log.vm.generationID == source)
        try log.acquire(nil)
        let renewed = try #require(try log.vm.generationID)
        #expect(renewed != source)
    }

    @Test("The state has no IDs below level 19, and then each VM gets its own") func upgrade() throws {
        var log = try Log(level: ClusterState.recoveryLevel - 1)
        for operation: Operation in [.restore, .failover, .undelete] { try log.perform(operation) }
        try log.acquire(StateFixture.uuid(60))
        #expect(try !String(decoding: ClusterCoding.bytes(of: log.state), as: UTF8.self).contains("generationID"))
        for number in 1..<1_000 {
            var machine = log.machine
            (machine.definition.name, machine.definition.id) = (VMName(unchecked: "vm\(number)"), UUID())
            log.state.machines[machine.name] = ClusterMachine(machine: machine, owner: StateFixture.id(1), epoch: 1, desired: .stopped)
        }
        try log.run(.raiseLevel(level: ClusterState.recoveryLevel))
        #expect(Set(log.state.machines.values.compactMap(\.generationID)).count == 1_000)
    }

    @Test("A saved VM reports an ID only if its guest has the device", arguments: [HardwareLayout.paravirtual, .generationID])
    func savedState(layout: HardwareLayout) throws {
        var log = try Log()
        try log.save(layout: layout)
        let vm = try log.vm
        #expect((vm.generationIDAtStart != nil) == (layout == .generationID))
    }
}

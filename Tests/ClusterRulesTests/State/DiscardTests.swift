import ClusterModel
import ClusterRules
import Foundation
import SeededRandom
import Testing

/// Goal: all space that is freed on Ceph is discarded, and none that has a user.
@Suite("Discards of freed space")
struct DiscardTests {
    private let disk = StateFixture.dataDisk
    private let node = StateFixture.id(1)

    private func cluster(level: Int = ClusterState.outcomeLevel, isOnCeph: Bool = true) throws -> ClusterState {
        var state = try StateFixture.cluster(nodes: 3)
        try run([.raiseLevel(level: level)], &state)
        if isOnCeph { state.backends = [disk: CephFixture.backend] }
        return state
    }

    private func extent(_ gibibytes: Range<Int>) -> Extent {
        Extent(disk: disk, UInt64(gibibytes.lowerBound) << 30..<UInt64(gibibytes.upperBound) << 30)
    }

    private func vm(_ number: Int, at gibibytes: Range<Int>) -> VirtualMachine {
        var vm = StateFixture.machine("vm\(number)", number: number)
        vm.extents["root"] = extent(gibibytes)
        return vm
    }

    private func purge(_ vm: VirtualMachine) -> [ClusterCommand] {
        [.shelveMachine(machine: vm.name, epoch: 1), .discardMachine(id: vm.definition.id), .forgetMachine(id: vm.definition.id)]
    }

    private func begin(_ extent: Extent) -> ClusterCommand {
        .changeLeases(change: .beginDiscard(node: node, id: StateFixture.uuid(100), extent: extent))
    }

    private func releaseAll(_ state: ClusterState) -> ClusterCommand { .changeLeases(change: .release(leases: state.leases ?? [])) }

    @Test("A purged VM is discarded after its lease, and a deleted VM is not") func purgedVM() throws {
        var state = try cluster()
        let (old, new) = (vm(1, at: 1..<3), vm(2, at: 2..<3))
        try run([.addMachine(machine: old, owner: node, epoch: 1), purge(old)[0]], &state)
        #expect(state.pendingDiscards == nil)
        try run(Array(purge(old)[1...]), &state)
        #expect(state.pendingDiscards == [extent(1..<3)] && state.nextDiscardStep(on: disk, free: [extent(1..<9)]) == nil)
        #expect(throws: CommandRejection.self) { try run([begin(extent(1..<3))], &state) }
        try run([releaseAll(state), begin(extent(1..<3))], &state)
        #expect(state.contents(of: disk).isEmpty)
        for command in [.addMachine(machine: new, owner: node, epoch: 1), ClusterCommand.removeDisk(disk: disk)] {
            #expect(throws: CommandRejection.self) { try run([command], &state) }
        }
        try run([.changeLeases(change: .endDiscard(extents: [extent(1..<2)])), releaseAll(state)], &state)
        #expect(state.pendingDiscards == [extent(2..<3)])
        try run([.addMachine(machine: new, owner: node, epoch: 1)], &state)
        #expect(state.pendingDiscards == nil)
        #expect(throws: CommandRejection.self) { try run([begin(extent(2..<3))], &state) }
    }

    @Test("A SAN and an older cluster record nothing", arguments: [true, false]) func untracked(isOnCeph: Bool) throws {
        var state = try cluster(level: isOnCeph ? ClusterState.hardwareLevel : ClusterState.outcomeLevel, isOnCeph: isOnCeph)
        let old = vm(1, at: 1..<3)
        try run([.addMachine(machine: old, owner: node, epoch: 1)] + purge(old), &state)
        #expect(state.pendingDiscards == nil)
    }

    @Test("After an update, a volume of 64 TiB returns all space that both the log and its partition table show as free")
    func spaceOfEarlierVersions() throws {
        var state = try cluster(level: ClusterState.hardwareLevel)
        try run([.addMachine(machine: vm(1, at: 20..<21), owner: node, epoch: 1), .raiseLevel(level: ClusterState.outcomeLevel)], &state)
        // The table lacks the VM of the log, and lists one that the log lacks.
        let free = [extent(1..<30), extent(31..<65_536)]
        var discarded: [Extent] = []
        while let step = state.nextDiscardStep(on: disk, free: free) {
            switch step {
            case .skip(let extents): try run([.changeLeases(change: .endDiscard(extents: extents))], &state)
            case .discard(let next):
                try #require(next.byteCount <= 16 << 30)
                discarded.append(next)
                try run([.changeLeases(change: .endDiscard(extents: [next]))], &state)
            }
        }
        #expect(discarded.merged == [extent(1..<20), extent(21..<30), extent(31..<65_536)] && state.pendingDiscards == nil)
    }

    @Test("Space with data is allocated, leased or pending, and a discard never meets a user", arguments: UInt64(0)..<20)
    func randomCommands(seed: UInt64) throws {
        var (random, state) = (SeededGenerator(seed: seed), try cluster())
        var written: [Extent] = []
        var discardCount = 0
        for _ in 0..<200 {
            let (number, start) = (1 + random.below(3), 1 + random.below(8))
            let place = start..<start + 1 + random.below(2)
            let (machine, iso, id) = (vm(number, at: place), ImageName(unchecked: "iso"), StateFixture.uuid(100 + number))
            let image = LibraryImage(extent: extent(place), byteCount: 1, addedAt: WallTime(milliseconds: 0), maker: node)
            let transfer = ExtentTransfer(
                id: id, node: node, subject: .image(name: iso, digest: ""), extents: [NamedExtent(name: "", extent: extent(place))])
            let choices: [ClusterCommand] =
                purge(machine) + [
                    .addMachine(machine: machine, owner: node, epoch: 1), .changeMachine(machine: machine),
                    .removeMachine(machine: machine.name, epoch: 1), .setImage(name: iso, image: image), .removeImage(name: iso),
                    .changeVolume(change: .beginTransfer(transfer: transfer)), .changeVolume(change: .endTransfer(id: id)),
                    .changeLeases(change: .reserve(node: node, id: id, extent: extent(place))), releaseAll(state), releaseAll(state),
                    begin(state.discardableExtents(on: disk).first ?? extent(place)), begin(extent(place)),
                ]
            let before = state
            do { try run([choices[random.below(choices.count)]], &state) } catch { try #require(state == before) }
            let users = (state.leases ?? []).filter { !$0.isDiscard }.flatMap(\.extents)
            let used = state.room(on: disk, besides: nil).extents.map(\.extent) + users
            let discards = state.discardLeases(on: disk).flatMap(\.extents)
            try #require(discards.excluding(used) == discards.merged, "seed \(seed)")
            written = (written + used).merged
            if !discards.isEmpty, random.chance(500) {
                written = written.excluding(discards)
                discardCount += 1
                try run([.changeLeases(change: .endDiscard(extents: discards))], &state)
            }
            try #require(written.excluding(used + (state.pendingDiscards ?? [])).isEmpty, "seed \(seed)")
        }
        #expect(discardCount > 0)
    }

    @Test("Extents behave as sets of bytes", arguments: UInt64(0)..<4) func setOperations(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        func extents() -> [Extent] {
            (0..<random.below(7)).map { _ in
                Extent(disk: DiskID("d\(random.below(2))"), byteOffset: UInt64(random.below(20)), byteCount: UInt64(random.below(9)))
            }
        }
        func bytes(_ extents: [Extent]) -> [String] { extents.flatMap { extent in extent.byteRange.map { "\(extent.disk) \($0)" } } }
        for _ in 0..<100 {
            let (one, other) = (extents(), extents())
            let difference = one.excluding(other)
            #expect(bytes(difference).sorted() == Set(bytes(one)).subtracting(bytes(other)).sorted())
            #expect(bytes(one.merged).sorted() == Set(bytes(one)).sorted() && difference == difference.merged)
        }
    }
}

import ClusterModel
import ClusterRules
import Foundation
import SeededRandom
import Testing

/// Goal: the log allocates no space on which a node may have I/O, and every lease can end.
@Suite("Extent leases in the log")
struct ExtentLeaseTests {
    private let one = StateFixture.id(1)
    private let two = StateFixture.id(2)
    private let iso = ImageName(unchecked: "iso")
    private let id = StateFixture.uuid(100)

    private func cluster(level: Int = ClusterState.concurrencyLevel) throws -> ClusterState {
        var state = try StateFixture.cluster(nodes: 3)
        try run([.raiseLevel(level: level)], &state)
        return state
    }

    private func extent(_ place: Int) -> Extent { Extent(disk: StateFixture.dataDisk, byteOffset: UInt64(place) << 30, byteCount: 1 << 30) }

    private func vm(_ number: Int, at place: Int, isIncomplete: Bool = true) -> VirtualMachine {
        var vm = StateFixture.machine("vm\(number)", number: number)
        (vm.extents["root"], vm.isIncomplete) = (extent(place), isIncomplete)
        return vm
    }

    private func addImage(at place: Int) -> ClusterCommand {
        .setImage(name: iso, image: LibraryImage(extent: extent(place), byteCount: 1, addedAt: WallTime(milliseconds: 0), maker: two))
    }

    private func acquire(_ place: Int) -> ClusterCommand { .changeLeases(change: .acquire(node: two, id: id, extents: [extent(place)])) }
    private func releaseAll(_ state: ClusterState) -> ClusterCommand { .changeLeases(change: .release(leases: state.leases ?? [])) }

    @Test("A spool leases only free space, which is not allocated until the lease ends")
    func reservation() throws {
        func reserve(_ place: Int, on node: NodeID) -> ClusterCommand {
            .changeLeases(change: .reserve(node: node, id: id, extent: extent(place)))
        }
        var state = try cluster(level: ClusterState.recoveryLevel)
        try run([addImage(at: 1), reserve(2, on: two), reserve(2, on: two)], &state)
        #expect(state.leases?.count == 1)
        let create = ClusterCommand.addMachine(machine: vm(1, at: 2), owner: one, epoch: 1)
        for command in [create, reserve(1, on: one), reserve(2, on: one)] {
            #expect(throws: CommandRejection.self) { try run([command], &state) }
        }
        try run([releaseAll(state), create], &state)
    }

    @Test("The space of a removed image is reused only after its lease has ended", arguments: ["release", "fence", "confirm", "evict"])
    func removedImage(end: String) throws {
        var state = try cluster()
        try run([addImage(at: 1), acquire(1), acquire(1)], &state)
        #expect(state.leases?.count == 1)
        #expect(state.allowsWrites(to: [extent(1)], by: two) && !state.allowsWrites(to: [extent(1)], by: one))
        try run([.removeImage(name: iso), .nodeDown(node: two, presence: end == "evict" ? .stopped : .lost, reason: "")], &state)
        let create = ClusterCommand.addMachine(machine: vm(1, at: 1), owner: one, epoch: 1)
        for command in [create, addImage(at: 1), .removeDisk(disk: StateFixture.dataDisk)] {
            #expect(throws: CommandRejection.self) { try run([command], &state) }
        }
        #expect(state.contents(of: StateFixture.dataDisk) == [.lease(node: "node2")])
        switch end {
        case "release": try run([releaseAll(state)], &state)
        case "fence": try run([.nodeDown(node: two, presence: .fenced, reason: "")], &state)
        case "confirm": try run([.confirmNodeOff(node: two, reason: "")], &state)
        default:
            state.votes.nodes[two] = 0
            try run([.evictNode(node: two, reason: "")], &state)
        }
        #expect(state.leases == nil && !state.protects([extent(1)], for: two, under: id))
        try run([create], &state)
    }

    @Test("Free space cannot be leased, and a delayed release does not end a later lease")
    func lateCommands() throws {
        var state = try cluster()
        #expect(throws: CommandRejection.self) { try run([acquire(1)], &state) }
        let life: [ClusterCommand] = [
            .addMachine(machine: vm(1, at: 1), owner: two, epoch: 1), .removeMachine(machine: vm(1, at: 1).name, epoch: 1),
        ]
        try run(life, &state)
        let release = releaseAll(state)
        try run([release] + life + [release], &state)
        #expect(state.isAllocated(extent(1)))
    }

    @Test("A cluster with older nodes records no leases")
    func olderLevel() throws {
        var state = try cluster(level: ClusterState.concurrencyLevel - 1)
        try run([.addMachine(machine: vm(1, at: 1), owner: two, epoch: 1), .removeMachine(machine: vm(1, at: 1).name, epoch: 1)], &state)
        #expect(state.leases == nil)
    }

    @Test("Only the extents of complete disks and images are written back to a partition table")
    func transientExtents() throws {
        var state = try cluster()
        let complete = vm(1, at: 1, isIncomplete: false).adding(["unused": extent(2)])
        try run(
            [
                .addMachine(machine: complete, owner: one, epoch: 1), .addMachine(machine: vm(3, at: 3), owner: one, epoch: 1),
                addImage(at: 4),
            ], &state)
        #expect(state.transientExtents == Set((2...4).map(extent)))
    }

    /// Method: a model tracks the extents that nodes have open, while random commands allocate and free four extents.
    @Test("No sequence of commands allocates an open extent or leaks a lease", arguments: UInt64(0)..<30)
    func randomCommands(seed: UInt64) throws {
        struct Handle {
            let node: NodeID
            let id: UUID
            let extent: Extent
        }
        var (state, generator) = (try cluster(), SeededGenerator(seed: seed))
        func pick(_ count: Int) -> Int { Int.random(in: 0..<count, using: &generator) }
        func allocated(_ state: ClusterState) -> Set<Extent> {
            Set(state.room(on: StateFixture.dataDisk, besides: nil).extents.map(\.extent))
        }
        var (handles, releases, freedWhileOpen) = ([Handle](), [releaseAll(state)], 0)
        for step in 0..<1_000 {
            let (node, place, number) = ([one, two][pick(2)], pick(4), pick(3))
            let machine = vm(number, at: place)
            let owned = state.ownedVM(with: [extent(place)], on: node)
            let handle = Handle(node: node, id: owned ?? StateFixture.uuid(1_000 + step), extent: extent(place))
            var (commands, opens): ([ClusterCommand], Bool) = ([], false)
            switch pick(14) {
            case 0: commands = [addImage(at: place)]
            case 1: commands = [.removeImage(name: iso)]
            case 2: commands = [.forgetMachine(id: machine.definition.id), .addMachine(machine: machine, owner: node, epoch: 1)]
            case 3: commands = [.changeMachine(machine: vm(number, at: place, isIncomplete: false))]
            case 4: commands = [.removeMachine(machine: machine.name, epoch: 1)]
            case 5: commands = [.shelveMachine(machine: machine.name, epoch: 1)]
            case 6: if !handles.isEmpty { handles.remove(at: pick(handles.count)) }
            case 7, 8:
                let unused = (state.leases ?? []).filter { lease in
                    !handles.contains { $0.node == lease.node && $0.id == lease.id && lease.extents.contains($0.extent) }
                }
                releases.append(.changeLeases(change: .release(leases: unused)))
                // An earlier release arrives again.
                commands = [releases[pick(releases.count)]] + releases.suffix(1)
            case 9:
                let isFenced = pick(3) == 0
                if isFenced { handles.removeAll { $0.node == node } }
                let losses: [NodePresence] = isFenced ? [.lost, .fenced] : [.lost]
                commands = losses.map { .nodeDown(node: node, presence: $0, reason: "") } + [.nodeUp(node: node)]
            default:
                opens = true
                if owned == nil { commands = [.changeLeases(change: .acquire(node: node, id: handle.id, extents: [handle.extent]))] }
            }
            for command in commands {
                let before = state
                do { try run([command], &state) } catch {
                    try #require(state == before)
                    opens = false
                }
                let open = handles.map(\.extent)
                try #require(allocated(state).subtracting(allocated(before)).isDisjoint(with: open), "step \(step): \(command)")
                freedWhileOpen += allocated(before).subtracting(allocated(state)).intersection(open).count
            }
            if opens { handles.append(handle) }
            try #require(handles.allSatisfy { state.protects([$0.extent], for: $0.node, under: $0.id) }, "step \(step)")
        }
        #expect(freedWhileOpen > 0)
        #expect(try ClusterCoding.state(from: ClusterCoding.bytes(of: state)).leases == state.leases)
        try run([releaseAll(state)], &state)
        #expect(Set((0..<4).map(extent).filter(state.isAllocated)) == allocated(state))
    }
}

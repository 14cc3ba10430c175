import ClusterModel
import ClusterRules
import SeededRandom
import Testing

/// Goal: no block and no ownership slot ever belongs to two machines, whoever orders it, and of two that were given the same room before
/// that rule never more than one is to run.
@Suite("Room of machines in the log")
struct MachineRoomTests {
    private let one = StateFixture.id(1)

    private static func machine(_ name: String, _ number: Int, at mebibytes: UInt64, size: UInt64 = 64, slot: Int? = nil) -> VirtualMachine
    {
        var machine = StateFixture.machine(name, number: number)
        machine.extents = ["root": Extent(disk: StateFixture.dataDisk, byteOffset: mebibytes << 20, byteCount: size << 20)]
        machine.ownershipSlot.index = slot ?? number
        machine.isIncomplete = true
        return machine
    }
    private func add(_ machine: VirtualMachine, to state: inout ClusterState) throws {
        try apply(.addMachine(machine: machine, owner: one, epoch: 1), at: StateFixture.place(2), to: &state)
    }
    private func complete(_ machine: VirtualMachine, in state: inout ClusterState) throws {
        var machine = machine
        machine.isIncomplete = false
        try apply(.changeMachine(machine: machine), at: StateFixture.place(3), to: &state)
    }

    @Test(
        "Room that belongs to another machine is refused",
        arguments: [
            (17, 64, nil, true), (80, 1, nil, true), (0, 18, nil, true), (81, 64, nil, false), (0, 17, nil, false), (200, 64, 1, true),
        ]
            as [(UInt64, UInt64, Int?, Bool)])
    func refused(offset: UInt64, size: UInt64, slot: Int?, isTaken: Bool) throws {
        var state = try StateFixture.cluster(nodes: 2)
        try add(Self.machine("a", 1, at: 17), to: &state)
        let other = Self.machine("b", 2, at: offset, size: size, slot: slot)
        let before = state
        if isTaken {
            #expect(throws: CommandRejection.roomTaken(VMName(unchecked: "b"), by: VMName(unchecked: "a"))) { try add(other, to: &state) }
            #expect(state == before)
        } else {
            try add(other, to: &state)
        }
    }

    @Test("UEFI variables take room like a disk, and a machine cannot grow into another one")
    func otherWays() throws {
        var state = try StateFixture.cluster(nodes: 2)
        var uefi = Self.machine("a", 1, at: 17)
        uefi.firmwareVariables = Extent(disk: StateFixture.dataDisk, byteOffset: 100 << 20, byteCount: 1 << 20)
        try add(uefi, to: &state)
        #expect(throws: CommandRejection.self) { try add(Self.machine("b", 2, at: 100), to: &state) }
        let b = Self.machine("b", 2, at: 101)
        try add(b, to: &state)
        var grown = b
        grown.extents["root"]?.byteOffset = 90 << 20
        #expect(throws: CommandRejection.roomTaken(b.name, by: uefi.name)) {
            try apply(.changeMachine(machine: grown), at: StateFixture.place(4), to: &state)
        }
    }

    @Test("A machine is told as created when it is complete, and starts only then; one that goes is stopped first")
    func incomplete() throws {
        var state = try StateFixture.cluster(nodes: 2)
        let machine = Self.machine("a", 1, at: 17)
        let start = ClusterCommand.startMachine(machine: machine.name)
        try add(machine, to: &state)
        #expect(!state.history.contains { $0.kind == .machineAdded })
        #expect(throws: CommandRejection.machineIncomplete(machine.name)) { try apply(start, at: StateFixture.place(3), to: &state) }
        try complete(machine, in: &state)
        #expect(state.history.last?.kind == .machineAdded)
        try apply(start, at: StateFixture.place(4), to: &state)
        #expect(throws: CommandRejection.machineNotStopped(machine.name)) {
            try apply(.changeMachine(machine: machine), at: StateFixture.place(5), to: &state)
        }
    }

    /// What clusters have whose machines were made at the same time by version 0.2: their logs must be read as they were written.
    @Test("Machines from before the rule stay, and never both run")
    func legacy() throws {
        var state = try StateFixture.cluster(nodes: 2)
        for (name, number) in [("a", 1), ("b", 2)] {
            var machine = Self.machine(name, number, at: 17)
            machine.isIncomplete = false
            try add(machine, to: &state)
        }
        let (a, b) = (VMName(unchecked: "a"), VMName(unchecked: "b"))
        #expect(
            overlaps(in: state.machines.values.map(\.machine)) == [
                MachineOverlap(first: a, second: b, shared: .blocks(of: StateFixture.dataDisk))
            ])
        try apply(.startMachine(machine: b), at: StateFixture.place(3), to: &state)
        #expect(state.rival(of: b) == nil && state.rival(of: a) == b)
        #expect(throws: CommandRejection.sharesRoom(a, with: b)) {
            try apply(.startMachine(machine: a), at: StateFixture.place(4), to: &state)
        }
        // Both were running when the rule came.
        state.machines[a]?.desired = .running
        #expect(state.rival(of: a) == nil && state.rival(of: b) == a)
        #expect(Set(state.overlapProblems.keys) == [a, b])
        try apply(.stopMachine(machine: a), at: StateFixture.place(5), to: &state)
        try apply(.removeMachine(machine: a, epoch: 1), at: StateFixture.place(6), to: &state)
        #expect(state.rival(of: b) == nil)
    }

    /// Method: the sweep over sorted extents against every pair compared.
    @Test("Overlaps are found as by comparing every pair", arguments: UInt64(0)..<50)
    func sweep(seed: UInt64) throws {
        var generator = SeededGenerator(seed: seed)
        let machines = (0..<40).map { number in
            Self.machine(
                "m\(number)", number, at: UInt64.random(in: 0..<600, using: &generator), size: UInt64.random(in: 1...30, using: &generator),
                slot: Int.random(in: 0..<400, using: &generator))
        }
        var expected: Set<Set<VMName>> = []
        for (index, machine) in machines.enumerated() {
            for other in machines[..<index] {
                let (mine, theirs) = (machine.namedExtents[0].extent, other.namedExtents[0].extent)
                let isShared =
                    mine.byteOffset < theirs.byteOffset + theirs.byteCount && theirs.byteOffset < mine.byteOffset + mine.byteCount
                if isShared || machine.ownershipSlot == other.ownershipSlot { expected.insert([machine.name, other.name]) }
            }
        }
        let found = overlaps(in: machines)
        #expect(Set(found.map { [$0.first, $0.second] }) == expected && found.count == expected.count)
    }
}

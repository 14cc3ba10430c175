import ClusterModel
import ClusterRules
import Testing

/// Goal: what is done about a node that is gone follows from the configuration, and a node that fails again and again gets no machines.
@Suite("Lost nodes")
struct LostNodesTests {
    private let one = StateFixture.id(1)
    private let three = StateFixture.id(3)
    private let web = VMName(unchecked: "web")

    private func cluster(level: Int = 2) throws -> ClusterState { try StateFixture.cluster(level: level, runningWebOn: three) }
    /// The entry is one of the minute, and so is the time.
    private func lose(_ minutes: [UInt64], in state: inout ClusterState) throws {
        for minute in minutes {
            let place = CommandPlace(index: minute, time: WallTime(milliseconds: Int64(minute) * 60_000))
            try apply(.nodeDown(node: three, presence: .lost, reason: "silent"), at: place, to: &state)
            try apply(.nodeUp(node: three), at: place, to: &state)
        }
    }

    @Test(
        "A node that is lost three times within an hour gets no machines until an operator agrees",
        arguments: [([10, 30, 60], true), ([10, 30, 71], false), ([10, 30], false), ([10, 40, 75, 95], true)] as [([UInt64], Bool)])
    func quarantine(minutes: [UInt64], isQuarantined: Bool) throws {
        var state = try cluster()
        try lose(minutes, in: &state)
        #expect(state.nodes[three]?.state == (isQuarantined ? .quarantined : .up))
        #expect(state.nodes[three]?.takesMachines == !isQuarantined)
        #expect(state.history.count { $0.kind == .nodeQuarantined } == (isQuarantined ? 1 : 0))
        #expect(state.machines[web]?.owner == three && state.machines[web]?.desired == .running, "what it has goes on")
        guard isQuarantined else { return }
        #expect(state.nodeWarnings(at: WallTime(milliseconds: 0)).first?.contains("apus node resume node3") == true)
        try apply(.resumeNode(node: three), at: StateFixture.place(99), to: &state)
        #expect(state.nodes[three]?.takesMachines == true && state.nodeWarnings(at: WallTime(milliseconds: 0)).isEmpty)
        try lose([100, 101], in: &state)
        #expect(state.nodes[three]?.takesMachines == true, "it is counted anew")
    }

    @Test("An older version would not know of it, so nothing is kept before all have the new one")
    func oldLevel() throws {
        var state = try cluster(level: 1)
        try lose([1, 2, 3], in: &state)
        #expect(state.nodes[three]?.losses == nil && state.nodes[three]?.takesMachines == true)
    }

    @Test("A fence that ended late says nothing of a later loss")
    func lateFence() throws {
        var state = try cluster()
        try apply(.nodeDown(node: three, presence: .lost, reason: ""), at: StateFixture.place(10), to: &state)
        let late = ClusterCommand.nodeDown(node: three, presence: .fenced, reason: "", loss: state.nodes[three]?.lossIndex)
        try apply(.nodeUp(node: three), at: StateFixture.place(11), to: &state)
        try apply(.nodeDown(node: three, presence: .lost, reason: ""), at: StateFixture.place(12), to: &state)
        #expect(throws: CommandRejection.fencedBefore(NodeName(unchecked: "node3"))) {
            try apply(late, at: StateFixture.place(13), to: &state)
        }
    }

    @Test("Lost, fenced, a new owner: what is next follows from the configuration")
    func duties() throws {
        var state = try cluster()
        let now = WallTime(milliseconds: 20_000)
        #expect(FailoverDuties(in: state, at: now).orphans.isEmpty)
        try apply(.nodeDown(node: three, presence: .lost, reason: ""), at: StateFixture.place(10), to: &state)
        #expect(FailoverDuties(in: state, at: now).orphans.isEmpty)
        try apply(.nodeDown(node: three, presence: .fenced, reason: ""), at: StateFixture.place(11), to: &state)
        #expect(FailoverDuties(in: state, at: now).orphans.map(\.name) == [web])
        try apply(.setPolicy(machine: web, policy: MachinePolicy(startsByItself: false)), at: StateFixture.place(12), to: &state)
        let duties = FailoverDuties(in: state, at: now)
        #expect(duties.orphans.isEmpty && duties.toLeaveOff == [web: "The high availability policy of the VM disables automatic restart."])
        try apply(.stopMachine(machine: web), at: StateFixture.place(13), to: &state)
        #expect(FailoverDuties(in: state, at: now).orphans.map(\.name) == [web], "it is off, and gets an owner all the same")
    }

    @Test("After a power cut of all, machines wait two minutes for their node, or until an operator says that it is off")
    func powerCut() throws {
        var state = try cluster()
        let ring = [one, StateFixture.id(2)]
        #expect(
            state.absences(ring: ring, newcomers: [one]) == [
                .nodeDown(node: three, presence: .lost, reason: "The node left the Corosync membership.")
            ], "one of them was there all the time")
        #expect(state.absences(ring: ring, newcomers: Set(ring)) == [.nodeAwaited(node: three)])
        // The entry's time is ten seconds.
        try apply(.nodeAwaited(node: three), at: StateFixture.place(10), to: &state)
        func isAwaited(atSecond second: Int64) -> Bool { state.nodes[three]?.isAwaited(at: WallTime(milliseconds: second * 1_000)) == true }
        #expect(isAwaited(atSecond: 11) && isAwaited(atSecond: 129) && !isAwaited(atSecond: 130))
        #expect(!isAwaited(atSecond: -3_600), "a clock that is set back an hour does not prolong it")
        #expect(state.nodeWarnings(at: WallTime(milliseconds: 11_000)).first?.contains("apus node confirm-off node3") == true)
        #expect(state.nodes[three]?.losses == nil, "it was not the node's own fault")
        try apply(.nodeDown(node: three, presence: .fenced, reason: "root vouches"), at: StateFixture.place(12), to: &state)
        #expect(FailoverDuties(in: state, at: WallTime(milliseconds: 12_000)).orphans.map(\.name) == [web])
    }
}

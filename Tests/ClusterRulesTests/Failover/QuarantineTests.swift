import ClusterModel
import ClusterRules
import TestSupport
import Testing

/// node3 of three nodes is quarantined, and the VM `web` runs on node1.
@Suite("Quarantine")
struct QuarantineTests {
    private static let (one, two, three) = (StateFixture.id(1), StateFixture.id(2), StateFixture.id(3))
    private static let web = VMName(unchecked: "web")

    private static func cluster() throws -> ClusterState {
        var state = try StateFixture.cluster(level: ClusterState.protectionLevel, runningWebOn: one)
        for index in UInt64(4)...6 { try fail(three, at: index, in: &state) }
        return state
    }

    private static func fail(_ node: NodeID, at index: UInt64, in state: inout ClusterState) throws {
        for presence in [NodePresence.lost, .fenced] {
            try apply(.nodeDown(node: node, presence: presence, reason: ""), at: StateFixture.place(index), to: &state)
        }
        try apply(.nodeUp(node: node), at: StateFixture.place(index), to: &state)
    }

    /// The events of a quarantine that ends automatically.
    static func events() throws -> [ClusterEvent] {
        var state = try cluster()
        try apply(.endQuarantine(node: three, loss: 6), at: StateFixture.place(7), to: &state)
        return state.history.filter { [.nodeQuarantined, .nodeResumed].contains($0.kind) }
    }

    private func destinations(freeMiB: [NodeID: Int], in state: ClusterState) throws -> [NodeID: NodeFacts] {
        let definition = try #require(state.machines[Self.web]).machine.definition
        let facts = state.nodes.mapValues { node in
            NodeFacts.sample(
                node.name, machineTypes: [definition.machineType], cpuModels: [definition.cpuModel], totalMiB: 4 * definition.memoryMiB,
                freeMiB: freeMiB[node.id] ?? 0, bridges: definition.interfaces.map(\.bridge))
        }
        return state.destinations(among: facts)
    }

    @Test("A quarantined node receives a VM only if no other node can run it")
    func lastChoice() throws {
        let state = try Self.cluster()
        let both = try destinations(freeMiB: [Self.two: 20_000, Self.three: 90_000], in: state)
        #expect(place(state.machines.values, on: both).nodes[Self.web] == Self.two)
        let only = try destinations(freeMiB: [Self.three: 90_000], in: state)
        #expect(place(state.machines.values, on: only).nodes[Self.web] == Self.three)
    }

    @Test("Balancing skips a quarantined node")
    func balancing() throws {
        var state = try Self.cluster()
        let free = [Self.three: try 4 * #require(state.machines[Self.web]).machine.definition.memoryMiB, Self.two: 1]
        #expect(try balance(state.machines.values, on: destinations(freeMiB: free, in: state)).isEmpty)
        try apply(.resumeNode(node: Self.three), at: StateFixture.place(7), to: &state)
        #expect(try balance(state.machines.values, on: destinations(freeMiB: free, in: state)).count == 1)
    }

    @Test("A failure restarts the stable period and invalidates a delayed command")
    func stablePeriod() throws {
        var state = try Self.cluster()
        var timer = QuarantineTimer()
        #expect(timer.observe(state, at: .zero).isEmpty)
        #expect(timer.observe(state, at: .seconds(3_599)).isEmpty)
        let delayed = try #require(timer.observe(state, at: .seconds(3_600)).first)
        try Self.fail(Self.three, at: 7, in: &state)
        #expect(throws: CommandRejection.self) { try apply(delayed, at: StateFixture.place(8), to: &state) }
        #expect(timer.observe(state, at: .seconds(3_610)).isEmpty)
        let due = try #require(timer.observe(state, at: .seconds(7_210)).first)
        try apply(due, at: StateFixture.place(9), to: &state)
        #expect(state.history.last?.code == EventCode.nodeQuarantineEnded.rawValue)
        try Self.fail(Self.three, at: 10, in: &state)
        #expect(state.nodes[Self.three]?.state == .up, "earlier failures no longer count")
    }

    @Test("The end of a quarantine does not resume a paused node")
    func paused() throws {
        var state = try Self.cluster()
        try apply(.pauseNode(node: Self.three, drain: false, reason: ""), at: StateFixture.place(7), to: &state)
        #expect(!state.acceptsVMs(Self.three))
        try apply(.endQuarantine(node: Self.three, loss: 6), at: StateFixture.place(8), to: &state)
        #expect(state.nodes[Self.three]?.state == .paused)
    }
}

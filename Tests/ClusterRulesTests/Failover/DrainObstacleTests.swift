import ClusterModel
import ClusterRules
import Testing

@Suite("Drains that can never complete")
struct DrainObstacleTests {
    private let web = StateFixture.machine("web")

    private func obstacle(
        nodes: Int, _ policy: MachinePolicy? = nil, isRunning: Bool = true, facts: [NodeID: NodeFacts] = [:],
        _ change: (inout ClusterState) -> Void = { _ in }
    ) throws -> String? {
        var state = try StateFixture.cluster(nodes: nodes, witness: .none)
        state.machines[web.name] = ClusterMachine(machine: web, owner: StateFixture.id(1), epoch: 1, desired: .running, policy: policy)
        change(&state)
        return state.obstacle(toDraining: StateFixture.id(1), running: isRunning ? [web.name] : [], facts: facts)
    }

    @Test("A single server can be drained only if no VM has to migrate")
    func singleServer() throws {
        let message = try #require(try obstacle(nodes: 1))
        #expect(message.contains("web cannot migrate. node1 is the only node.") && message.hasSuffix("apus vm set web drain=stop"))
        #expect(try obstacle(nodes: 1, MachinePolicy(departure: .quick)) != nil)
        #expect(try obstacle(nodes: 1, MachinePolicy(departure: .stop)) == nil)
        #expect(try obstacle(nodes: 1, isRunning: false) == nil)
    }

    @Test("A VM needs another possible owner, even one that is down or paused")
    func possibleOwners() throws {
        let names = ["node1", "node2"].map { NodeName(unchecked: $0) }
        #expect(try obstacle(nodes: 3, MachinePolicy(possibleOwners: [names[0]]))?.contains("only possible owner of web") == true)
        #expect(try obstacle(nodes: 3, MachinePolicy(possibleOwners: names)) { $0.nodes[StateFixture.id(2)]?.presence = .fenced } == nil)
        #expect(try obstacle(nodes: 2) { $0.nodes[StateFixture.id(2)]?.service = .paused } == nil)
    }

    @Test("An incompatible CPU is an obstacle if all other nodes are known to have one, but a lack of memory is not")
    func hosts() throws {
        let (id, name) = (StateFixture.id(2), NodeName(unchecked: "node2"))
        let older = [id: PendingStartTests.facts(of: name, cpuModel: "qemu64")]
        #expect(try obstacle(nodes: 2, facts: older)?.contains("node2 cannot run CPU model Nehalem") == true)
        #expect(try obstacle(nodes: 3, facts: older) == nil)
        #expect(try obstacle(nodes: 2, facts: [id: PendingStartTests.facts(of: name, freeMiB: 0)]) == nil)
    }
}

import ClusterModel
import ClusterRules
import TestSupport
import Testing

/// Goal: an administrator knows before a node fails which machines would stay down.
@Suite("Room for the loss of a node")
struct ShortageTests {
    private func facts(_ free: [Int]) -> [NodeID: NodeFacts] {
        Dictionary(
            uniqueKeysWithValues: free.enumerated().map { offset, free in
                let id = StateFixture.id(UInt16(offset + 1))
                return (
                    id,
                    NodeFacts.sample("node\(id)", freeMiB: free).healthy
                )
            })
    }
    private func shortages(in state: ClusterState, freeMiB: [Int]) -> [NodeShortage] {
        state.failoverForecast(facts: facts(freeMiB), at: WallTime(milliseconds: 0)).shortages
    }
    /// Machines of 512 MiB each, dealt out to the nodes in turn.
    private func cluster(nodes: Int, machines: Int) throws -> ClusterState {
        var state = try StateFixture.cluster(nodes: nodes)
        for number in 0..<machines {
            let machine = ClusterMachine(
                machine: StateFixture.machine("vm\(number)", number: number), owner: StateFixture.id(UInt16(number % nodes + 1)), epoch: 1,
                desired: .running)
            state.machines[machine.name] = machine
        }
        return state
    }

    @Test("Each node in turn: those of high priority find room first, the rest is named")
    func named() throws {
        var state = try cluster(nodes: 2, machines: 4)
        state.machines[VMName(unchecked: "vm2")]?.policy = MachinePolicy(priority: .high)
        let shortages = self.shortages(in: state, freeMiB: [2_000, 600])
        #expect(shortages == [NodeShortage(node: NodeName(unchecked: "node1"), machines: [VMName(unchecked: "vm0")], count: 1)])
        #expect(self.shortages(in: state, freeMiB: [2_000, 2_000]).isEmpty)
    }

    @Test("A missing CPU feature is not reported as missing memory")
    func incompatible() throws {
        var state = try cluster(nodes: 2, machines: 1)
        state.machines[VMName(unchecked: "vm0")]?.machine.definition.cpuFeatures = ["sha-ni"]
        #expect(self.shortages(in: state, freeMiB: [2_000, 2_000]).map(\.reason) == ["node2 lacks the CPU feature sha-ni."])
    }

    @Test("With a thousand VMs on 16 nodes, only a few are named", .timeLimit(.minutes(1)))
    func large() throws {
        let state = try cluster(nodes: 16, machines: 1_000)
        let shortages = self.shortages(in: state, freeMiB: Array(repeating: 1_000, count: 16))
        #expect(shortages.count == 16 && shortages.allSatisfy { $0.machines.count == NodeShortage.longestList && $0.count > 40 })
    }
}

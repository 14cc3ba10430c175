import ClusterModel
import ClusterRules
import Simulation
import Testing

@Suite("Placement of new and stopped VMs")
struct StartPlacementTests {
    private var state: ClusterState
    private var facts: [NodeID: NodeFacts]
    private var vm: ClusterMachine
    private let ids: [NodeID]
    private let n1 = NodeName(unchecked: "n1")

    /// Three equal nodes, and stopped VMs of 4 GiB on n2.
    init() throws {
        let cluster = GeneratedCluster(nodes: 3, machines: 12, seed: 1)
        var (state, facts) = (cluster.state, cluster.facts)
        let ids = state.nodes.keys.sorted()
        for id in ids {
            facts[id]?.memoryTotalMiB = 100_000
            facts[id]?.memoryAvailableMiB = 50_000
        }
        for var vm in state.machines.values {
            (vm.owner, vm.desired, vm.policy) = (ids[1], .stopped, nil)
            vm.machine.definition.interfaces = []
            vm.machine.definition.memoryMiB = 4_096
            state.machines[vm.name] = vm
        }
        let first = state.machines.values.min { $0.name < $1.name }
        vm = try #require(first)
        (self.state, self.facts, self.ids) = (state, facts, ids)
    }

    @Test("The owner keeps a new VM unless another node has much more free memory", arguments: [(100_000, 5_000), (20_000, 2_048)])
    mutating func margin(total: Int, margin: Int) {
        facts[ids[1]]?.memoryTotalMiB = total
        facts[ids[0]]?.memoryAvailableMiB += margin
        #expect(state.firstStartNode(for: vm, on: facts) == nil)
        facts[ids[0]]?.memoryAvailableMiB += 1
        #expect(state.firstStartNode(for: vm, on: facts) == ids[0])
    }

    @Test("A policy or an unsuitable owner moves a new VM, unless it boots a kernel of the host")
    mutating func criteria() {
        #expect(state.firstStartNode(for: vm, on: [:]) == nil)
        let others = facts.filter { $0.key == ids[2] }
        #expect(state.firstStartNode(for: vm, on: others) == ids[2])
        vm.policy = MachinePolicy(preferredOwners: [n1])
        #expect(state.firstStartNode(for: vm, on: facts) == ids[0])
        vm.machine.definition.firmware = .kernel(path: "/boot/vmlinuz", initrd: nil, commandLine: "")
        #expect(state.firstStartNode(for: vm, on: facts) == nil)
    }

    @Test("Simultaneous starts spread over the nodes")
    func simultaneous() {
        var pending: [VMName: NodeID] = [:]
        for vm in state.machines.values { pending[vm.name] = state.firstStartNode(for: vm, on: facts, pending: pending) ?? vm.owner }
        let counts = ids.map { id in pending.values.count { $0 == id } }
        #expect(counts == [4, 5, 3])
    }

    @Test("A new VM that leaves its owner goes where a failover would place it", arguments: UInt64(0)..<20)
    func matchesFailover(seed: UInt64) {
        let cluster = GeneratedCluster(nodes: 5, machines: 30, seed: seed)
        for vm in cluster.state.machines.values where vm.desired == .running {
            let others = cluster.facts.filter { $0.key != vm.owner }
            let expected = place([vm], on: others, beside: cluster.state.machines.values).nodes[vm.name]
            #expect(cluster.state.firstStartNode(for: vm, on: others) == expected)
            #expect([nil, expected].contains(cluster.state.firstStartNode(for: vm, on: cluster.facts)))
        }
    }

    @Test("A specified destination must be compatible, but needs no free memory")
    mutating func destinations() {
        facts[ids[0]]?.memoryAvailableMiB = 0
        #expect(destination(nil) == "n3")
        #expect(destination(n1) == "n1")
        facts[ids[0]]?.machineTypes = []
        #expect(destination(n1).hasPrefix("n1 does not support the machine type"))
        facts[ids[0]] = nil
        #expect(destination(n1).hasPrefix("n1 does not respond."))
        #expect(destination(NodeName(unchecked: "n9")).hasPrefix("There is no node n9."))
    }

    private func destination(_ name: NodeName?) -> String {
        switch state.moveDestination(for: vm, named: name, on: facts) {
        case .found(let best): best.node.rawValue
        case .impossible(let reason): reason
        }
    }
}

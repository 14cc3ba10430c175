import ClusterModel
import Foundation
import SeededRandom

/// A seeded cluster with VMs of different sizes and policies, for the placement rules. About half of its memory is committed.
public struct GeneratedCluster: Sendable {
    /// The configuration. All nodes are up and have one vote.
    public var state = ClusterState()
    private let nodeMemoryMiB: Int
    private static let features = (1...60).map { "feature-\($0)" }
    private static let bridges = (0..<20).map { "br\($0)" }

    /// Generates the nodes `n1`, `n2`, ... and the VMs `vm0`, `vm1`, ... Nodes with low numbers get more VMs.
    public init(nodes: Int, machines: Int, seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        let time = WallTime(milliseconds: 0)
        let ids = (1...nodes).compactMap { NodeID(rawValue: UInt16($0)) }
        nodeMemoryMiB = max(machines * 7_000 / nodes, 16_384)
        state.identity = ClusterIdentity(id: Self.uuid(0), name: ClusterName(unchecked: "generated"), createdAt: time)
        state.level = ClusterCoding.version
        for id in ids {
            state.nodes[id] = ClusterNode(
                id: id, name: NodeName(unchecked: "n\(id)"), addresses: NodeAddresses(rings: [], migration: ""), presence: .up,
                joinedAt: time,
                certificate: CertificateFacts(serial: "", fingerprint: "", notAfter: time))
            state.votes.nodes[id] = 1
        }
        var usedMiB: [NodeID: Int] = [:]
        for number in 0..<machines {
            let machine = Self.machine(number, &random)
            let owner = ids[min(random.below(nodes), random.below(nodes))]
            let runs = usedMiB[owner, default: 0] + machine.definition.memoryMiB <= nodeMemoryMiB && !random.chance(50)
            if runs { usedMiB[owner, default: 0] += machine.definition.memoryMiB }
            let names = [owner, ids[random.below(nodes)]].compactMap { state.nodes[$0]?.name }
            state.machines[machine.name] = ClusterMachine(
                machine: machine, owner: owner, epoch: 1, desired: runs ? .running : .stopped, policy: Self.policy(number, names, &random))
        }
    }

    /// The facts of the nodes that accept VMs, for the current placement. Every third node lacks the bridge `br0`.
    public var facts: [NodeID: NodeFacts] {
        var usedMiB: [NodeID: Int] = [:]
        for vm in state.machines.values where vm.desired == .running { usedMiB[vm.owner, default: 0] += vm.machine.definition.memoryMiB }
        return state.nodes.filter(\.value.takesMachines).mapValues { node in
            var facts = NodeFacts(
                node: node.name, apusVersion: "1", qemuVersion: "7.2", acceleration: .kvm, accelerationEvidence: "",
                machineTypes: ["pc-q35-7.2"], cpuModels: ["EPYC"], memoryTotalMiB: nodeMemoryMiB,
                memoryAvailableMiB: nodeMemoryMiB - usedMiB[node.id, default: 0],
                bridges: Array(Self.bridges.dropFirst(node.id.rawValue.isMultiple(of: 3) ? 1 : 0)), disks: [], machinesRunning: 0,
                acceptsPostCopy: false, cpuFeatures: Self.features)
            facts.condition = NodeCondition()
            facts.condition?.hasWitnessAccess = true
            return facts
        }
    }

    private static func uuid(_ number: Int) -> UUID {
        UUID(uuid: (0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, UInt8(number >> 8), UInt8(number & 0xff)))
    }

    private static func machine(_ number: Int, _ random: inout SeededGenerator) -> VirtualMachine {
        let bridge = bridges[random.below(bridges.count)]
        let adapters = MACAddress("52:54:00:00:00:01").map { [VMInterface(name: "lan", mac: $0, bridge: bridge)] } ?? []
        var definition = VMDefinition(
            name: VMName(unchecked: "vm\(number)"), id: uuid(number + 1), memoryMiB: 1_024 << random.below(4), vcpus: 1 << random.below(3),
            cpuModel: "EPYC", machineType: "pc-q35-7.2", firmware: .bios, disks: [], interfaces: adapters)
        // A copy, as after decoding. Arrays that share their storage compare faster.
        definition.cpuFeatures = features.map(\.self)
        return VirtualMachine(
            definition: definition, extents: [:], firmwareVariables: nil, ownershipSlot: OwnershipSlot(disk: DiskID("naa.1"), index: number)
        )
    }

    private static func policy(_ number: Int, _ nodes: [NodeName], _ random: inout SeededGenerator) -> MachinePolicy? {
        var policy = MachinePolicy()
        switch random.below(20) {
        case 0: policy.possibleOwners = nodes
        case 1: policy.preferredOwners = nodes
        case 2, 3: policy.apart = "apart\(number / 40)"
        case 4, 5: policy.together = "together\(number / 40)"
        case 6: policy.priority = .high
        case 7: policy.startsByItself = false
        case 8: policy.isExcludedFromBalancing = true
        case 9 where number > 0: policy.startAfter = [VMName(unchecked: "vm\(random.below(number))")]
        default: return nil
        }
        return policy
    }
}

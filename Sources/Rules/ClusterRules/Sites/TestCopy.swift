import ClusterModel
import Foundation

/// Derives the VMs of a test failover from their replicas.
public enum TestCopy {
    /// The network of all test copies. It has no uplink, so the copies must run on one node.
    public static let network = ClusterNetwork(
        name: NetworkName(unchecked: "failover-test"), uplink: nil, note: "Isolated network for test failovers")

    /// The definition of a copy. It keeps the MAC addresses, on which the guest's network settings can depend.
    ///
    /// - Throws: If the name of the copy is too long.
    public static func definition(of replica: VMDefinition, id: UUID) throws(InvalidName) -> VMDefinition {
        var copy = replica
        copy.name = try VMName("\(replica.name)-test")
        copy.id = id
        copy.description = "Test copy of \(replica.name)"
        // Tags would add the copy to backup plans and replication rules.
        copy.tags = nil
        // A node starts a VM that was reassigned to it only with this setting.
        copy.onCrash = .restart
        for index in copy.interfaces.indices {
            copy.interfaces[index].bridge = ""
            copy.interfaces[index].network = network.name
            copy.interfaces[index].vlans = nil
        }
        return copy
    }

    /// The test copy of a VM, if it has one.
    public static func copy(of original: ClusterMachine, in state: ClusterState) -> ClusterMachine? {
        state.machines.values.first { $0.replication?.original == original.machine.definition.id }
    }

    /// The policy of a copy. It stays on one node, and starts after the copies of its replica's dependencies.
    public static func policy(of replica: ClusterMachine, on node: NodeName, in state: ClusterState) -> MachinePolicy {
        var policy = MachinePolicy(startsByItself: false, priority: .low, possibleOwners: [node], departure: .stop)
        let dependencies = (replica.policy?.startAfter ?? []).compactMap { state.machines[$0] }.compactMap { copy(of: $0, in: state)?.name }
        policy.startAfter = dependencies.isEmpty ? nil : dependencies
        policy.readiness = replica.policy?.readiness
        policy.readinessTimeoutSeconds = replica.policy?.readinessTimeoutSeconds
        return policy
    }

    /// The node for new copies: that of the existing copies, or else the one that can run the most replicas and has the most free memory.
    public static func node(for replicas: [ClusterMachine], among nodes: [NodeID: NodeFacts], in state: ClusterState) -> NodeName? {
        let copies = state.machines.values.filter { $0.replication?.role == .test }
        if let used = copies.compactMap({ $0.policy?.possibleOwners.first }).min() { return used }
        let ranked = nodes.values.map { facts in
            (
                replicas.count { facts.cpuObstacle(for: $0.machine.definition) != nil }, facts.isQuarantined == true ? 1 : 0,
                -facts.memoryAvailableMiB, facts.node
            )
        }
        return ranked.min { $0 < $1 }?.3
    }
}

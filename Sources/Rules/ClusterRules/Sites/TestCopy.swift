import ClusterModel
import Foundation

/// Derives the VMs of a test failover from their replicas.
public enum TestCopy {
    /// The network of all test copies. It has no uplink, so the copies must run on one node.
    public static let network = ClusterNetwork(
        name: NetworkName(unchecked: "failover-test"), uplink: nil, note: "Isolated network for test failovers")

    /// An unused name for the copy of each replica: `VM-test`, or else `VM-test2` and so on. A long VM name is shortened.
    public static func names(for replicas: [VMDefinition], in state: ClusterState) -> [VMName] {
        var used = Set(state.machines.keys).union((state.deletedMachines ?? []).map(\.machine.name))
        return replicas.map { replica in
            // With a short name, the extents of the copy have names without a hash.
            let disks = replica.disks.map(\.name) + (replica.firmware == .uefi ? [VirtualMachine.firmwareVariablesName] : [])
            let limit = disks.map { NamedExtent.maximumNameLength - 1 - $0.utf8.count }.min() ?? 63
            var number = 1
            while true {
                let suffix = number == 1 ? "-test" : "-test\(number)"
                let name = VMName(unchecked: replica.name.rawValue.prefix(max(limit - suffix.count, 1)) + suffix)
                if used.insert(name).inserted { return name }
                number += 1
            }
        }
    }

    /// The definition of a copy. It keeps the MAC addresses, on which the guest's network settings can depend.
    ///
    /// - Parameter ruleSets: The firewall rule sets. The copy has no tags, so its adapters name the sets that select the replica.
    public static func definition(
        of replica: VMDefinition, named name: VMName, id: UUID, ruleSets: [RuleSetName: FirewallRuleSet] = [:]
    ) -> VMDefinition {
        var copy = replica.requiring(replica.ruleSetNames(in: ruleSets), in: [:]).withHostDevices(of: nil)
        copy.name = name
        copy.id = id
        copy.isTemplate = nil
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
}

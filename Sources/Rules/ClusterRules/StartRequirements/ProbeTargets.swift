import ClusterModel

/// What every node must probe for the ``StartRequirement``s of the cluster's VMs. Nodes probe all volumes in any case.
public struct ProbeTargets: Hashable, Sendable {
    /// The firmware and kernel files.
    public private(set) var files: Set<String> = []
    /// The bridges that adapters name directly.
    public private(set) var bridges: Set<String> = []
    /// The programs, devices and directories.
    public private(set) var facilities: Set<HostFacility> = []
    /// The locations of the repositories that VMs are being restored from.
    public private(set) var repositories: Set<String> = []

    /// Collects the targets of the current and the pending definitions, because a live migration uses the former and a start the latter.
    ///
    /// Nodes probe the firewall as soon as a rule set exists, because any VM can get one of its tags.
    public init(of machines: some Sequence<ClusterMachine>, ruleSets: [RuleSetName: FirewallRuleSet] = [:]) {
        if !ruleSets.isEmpty { facilities.insert(.firewall) }
        for vm in machines {
            add(vm)
            if vm.planned != nil { add(vm.starting) }
        }
    }

    /// Whether two sets of VMs can have different targets. It examines only the VMs that differ, which is much faster than ``init(of:ruleSets:)``.
    public static func mayDiffer(between old: [VMName: ClusterMachine], and new: [VMName: ClusterMachine]) -> Bool {
        guard old.count == new.count else { return true }
        return new.contains { name, vm in
            guard let former = old[name] else { return true }
            return former != vm && ProbeTargets(of: [former]) != ProbeTargets(of: [vm])
        }
    }

    private mutating func add(_ vm: ClusterMachine) {
        for requirement in StartRequirement.networks(for: vm) + StartRequirement.probed(for: vm, images: [:], ruleSets: [:]) {
            switch requirement {
            case .file(let path): files.insert(path)
            case .network(let attachment): if attachment.adapter.network == nil { bridges.insert(attachment.adapter.bridge) }
            case .facility(let facility): facilities.insert(facility)
            case .backupRepository(let location): repositories.insert(location)
            case .cpu, .savedState, .machineType, .checkpoints, .package, .volume, .systemDisk: break
            }
        }
    }
}

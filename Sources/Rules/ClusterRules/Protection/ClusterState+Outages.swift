import ClusterModel

/// The problems that interrupt guests now: a volume that no node can reach, and the faults of VMs.
extension ClusterState {
    /// More faults than this are one problem.
    private static let listedFaults = 3

    /// The volumes that every node that is up reports as failed.
    func unreachableVolumes(conditions: [NodeID: NodeCondition]) -> [DiskID: String] {
        let up = nodes.values.filter { $0.presence == .up }
        return volumes.filter { disk, _ in !up.isEmpty && up.allSatisfy { conditions[$0.id]?.access(to: disk) == .failed } }
    }

    /// The VMs that should run and need one of the volumes, sorted by name.
    func runningVMs(on disks: Set<DiskID>) -> [ClusterMachine] {
        guard !disks.isEmpty else { return [] }
        return machines.values.filter { $0.desired == .running && !disks.isDisjoint(with: $0.machine.neededDisks) }
            .sorted { $0.name < $1.name }
    }

    /// One problem for all unreachable volumes; nil if there are none.
    func outageProblem(of unreachable: [DiskID: String]) -> ProtectionProblem? {
        guard !unreachable.isEmpty else { return nil }
        let (labels, vms) = (unreachable.values.sorted(), runningVMs(on: Set(unreachable.keys)))
        // A guest waits until its request times out, and QEMU then pauses it.
        let paused = vms.count { $0.problem != nil && $0.pendingStart == nil }
        let effects = [(paused, "paused"), (vms.count - paused, "waiting for the storage")].filter { $0.0 > 0 }.map { count, state in
            " \(counted(count, "VM")) \(count == 1 ? "is" : "are") \(state)."
        }
        var problem = ProtectionProblem(
            .storage, .critical, "No node can reach \(abbreviatedList(labels))." + effects.joined(),
            remedy: "Check the storage and its network. Paused VMs continue when it returns. See: apus disk list", machines: vms.map(\.name)
        )
        problem.volumes = labels
        return problem
    }

    /// The faults that owners have reported, except those of the VMs in an outage.
    func faultProblems(besides outage: ProtectionProblem?) -> [ProtectionProblem] {
        let covered = Set(outage?.machines ?? [])
        let faults = machines.values.compactMap { vm -> (name: VMName, text: String)? in
            guard let text = vm.pendingStart?.problem ?? vm.problem, nodes[vm.owner]?.presence == .up, !covered.contains(vm.name) else {
                return nil
            }
            return (vm.name, text)
        }.sorted { $0.name < $1.name }
        guard faults.count <= Self.listedFaults else {
            let names = faults.map(\.name)
            return [.init(.vm, .critical, "\(VMSelection(names: names)) have faults.", remedy: "See: apus vm list", machines: names)]
        }
        return faults.map {
            .init(.vm, .critical, "\($0.name) has a fault. \($0.text)", remedy: "See: apus vm show \($0.name)", machines: [$0.name])
        }
    }
}

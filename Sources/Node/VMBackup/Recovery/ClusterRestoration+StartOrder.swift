import ClusterModel
import ClusterRules

extension ClusterRestoration {
    /// Restores the start dependencies between the restored VMs. It runs after all of them exist.
    func restoreDependencies() async throws {
        let current = try await state().machines
        let restored = backup.machines.filter { current[$0.name]?.machine.definition.id == $0.machine.definition.id }
        let names = Set(restored.map(\.name))
        for former in restored where former.policy?.startAfter != nil {
            let (name, state) = (former.name, try await state())
            var policy = state.machines[name]?.policy ?? MachinePolicy()
            let existing = policy.startAfter ?? []
            let missing = (former.policy?.startAfter ?? []).filter { names.contains($0) && !existing.contains($0) }
            // An administrator may have reversed a dependency since an earlier restore.
            guard !missing.isEmpty, StartDependencies(in: state).problem(of: name, startingAfter: missing) == nil else { continue }
            policy.startAfter = existing + missing
            try await order(.setPolicy(machine: name, policy: policy)) { [policy] in $0.machines[name]?.policy == policy }
        }
    }

    /// Marks VMs as running. Their owners start each of them when its dependencies are ready.
    func startInOrder(_ names: Set<VMName>) async throws {
        for name in StartDependencies(in: try await state()).startOrder where names.contains(name) {
            try await order(.startMachine(machine: name)) { $0.machines[name]?.desired == .running }
        }
    }
}

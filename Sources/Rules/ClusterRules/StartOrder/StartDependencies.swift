import ClusterModel

/// The graph of the VMs that start after other VMs.
public struct StartDependencies: Sendable {
    /// Has an entry for every VM.
    private var dependencies: [VMName: [VMName]]

    /// Creates the graph from the policies of all VMs.
    public init(policies: [VMName: MachinePolicy]) { dependencies = policies.mapValues { $0.startAfter ?? [] } }

    /// Creates the graph of a cluster.
    public init(in state: ClusterState) { dependencies = state.machines.mapValues { $0.policy?.startAfter ?? [] } }

    /// Why the dependencies of a VM are invalid; nil if all of them exist and none depends on the VM.
    ///
    /// - Parameter proposed: Replaces the current dependencies of the VM.
    public func problem(of name: VMName, startingAfter proposed: [VMName]? = nil) -> String? {
        let direct = proposed ?? dependencies[name] ?? []
        if direct.contains(name) { return "\(name) cannot start after itself." }
        if let unknown = direct.first(where: { dependencies[$0] == nil }) {
            return "\(name) cannot start after \(unknown), because there is no VM \(unknown). See: apus vm list"
        }
        // A breadth-first search finds the shortest cycle.
        var reachedFrom: [VMName: VMName] = [:]
        var queue = [name][...]
        while let current = queue.popFirst(), reachedFrom[name] == nil {
            for next in current == name ? direct : dependencies[current] ?? [] where reachedFrom[next] == nil {
                reachedFrom[next] = current
                queue.append(next)
            }
        }
        guard let last = reachedFrom[name] else { return nil }
        let cycle = sequence(first: last) { $0 == name ? nil : reachedFrom[$0] }.reversed() + [name]
        return
            "The start order would have a cycle: \(cycle.map(\.rawValue).joined(separator: " after ")). Remove one of these dependencies."
    }

    /// All VMs, each after the VMs that it depends on.
    public var startOrder: [VMName] {
        var pending = dependencies.mapValues(\.count)
        var dependents: [VMName: [VMName]] = [:]
        for (name, needed) in dependencies { for dependency in needed { dependents[dependency, default: []].append(name) } }
        var order = pending.filter { $0.value == 0 }.keys.sorted()
        var index = 0
        while index < order.count {
            for dependent in dependents[order[index], default: []].sorted() {
                pending[dependent]? -= 1
                if pending[dependent] == 0 { order.append(dependent) }
            }
            index += 1
        }
        return order
    }
}

extension ClusterState {
    /// Updates the VMs that depend on a VM that was renamed, or deleted if `new` is nil.
    mutating func replaceDependency(_ old: VMName, with new: VMName?, at place: CommandPlace) {
        func replace(in policy: inout MachinePolicy?) {
            guard let names = policy?.startAfter?.compactMap({ $0 == old ? new : $0 }) else { return }
            policy?.startAfter = names.isEmpty ? nil : names
            if policy == MachinePolicy() { policy = nil }
        }
        for var dependent in machines.values.filter({ $0.policy?.startAfter?.contains(old) == true }).sorted(by: { $0.name < $1.name }) {
            replace(in: &dependent.policy)
            machines[dependent.name] = dependent
            guard new == nil else { continue }
            recordEvent(
                .vmDependencyRemoved, .warning, node: dependent.owner, vm: dependent.name, with: ["dependency": old.rawValue], at: place)
        }
        // An undeleted VM must not depend on another VM that has taken the name.
        deletedMachines = deletedMachines?.map { deleted in
            var deleted = deleted
            replace(in: &deleted.policy)
            return deleted
        }
    }
}

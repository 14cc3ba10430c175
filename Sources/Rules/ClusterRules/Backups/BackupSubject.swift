import ClusterModel
import Foundation

/// Which VM a name refers to in a list of backups. Names are reused and swapped, so only the UUID identifies a VM.
public enum BackupSubject: Hashable, Sendable {
    /// No backup matches the name.
    case none
    /// The name refers to the VM with this UUID.
    case machine(UUID)
    /// The administrator has to select one of these VMs, which are in the order of their newest backups.
    case ambiguous([UUID])

    /// - Parameters:
    ///   - name: The name that the administrator gave.
    ///   - backups: The UUID and the name at that time of each backup, newest first.
    ///   - state: The cluster's existing and deleted VMs.
    public init(_ name: VMName, among backups: [(id: UUID, name: VMName)], in state: ClusterState) {
        if let id = state.machines[name]?.machine.definition.id, backups.contains(where: { $0.id == id }) {
            self = .machine(id)
            return
        }
        let holders = state.machineIDs(named: name)
        var seen: Set<UUID> = []
        let candidates = backups.filter { $0.name == name || holders.contains($0.id) }.map(\.id).filter { seen.insert($0).inserted }
        guard let only = candidates.first, candidates.count == 1 else {
            self = candidates.isEmpty ? .none : .ambiguous(candidates)
            return
        }
        // If the VM was renamed, or another VM has had the name since, the administrator can mean a VM that has no backup.
        let lastName = state.knownMachines.first { $0.id == only }?.name ?? backups.first { $0.id == only }?.name
        let known = state.knownMachines.filter { $0.name == name }
        self = lastName == name && (known.isEmpty || known.contains { $0.id == only }) ? .machine(only) : .ambiguous(candidates)
    }
}

extension ClusterState {
    /// The definitions of the existing and the deleted VMs.
    public var knownMachines: [VMDefinition] {
        machines.values.map(\.machine.definition) + (deletedMachines ?? []).map(\.machine.definition)
    }

    /// The UUIDs of the existing and the deleted VMs that have `name`, and of the VM that had it last.
    public func machineIDs(named name: VMName) -> Set<UUID> {
        Set(knownMachines.filter { $0.name == name }.map(\.id) + [lastHolder(of: name)].compactMap(\.self))
    }
}

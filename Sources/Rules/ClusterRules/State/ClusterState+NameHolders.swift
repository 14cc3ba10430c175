import ClusterModel
import Foundation

/// Remembers which VM has had a name last, so that a restore by that name can offer it after a rename or a purge.
extension ClusterState {
    /// The maximum number of records. A rename adds two.
    private static let nameHolderLimit = 500

    /// The UUID of the VM that has a name, or that had it last; nil if it is unknown.
    public func lastHolder(of name: VMName) -> UUID? {
        machines[name]?.machine.definition.id ?? nameHolders?.first { $0.name == name }?.id
            ?? deletedMachines?.last { $0.machine.name == name }?.machine.definition.id
    }

    /// Records that a VM has had these names last.
    mutating func recordHolder(_ id: UUID, of names: VMName...) {
        guard hasLevel(Self.outcomeLevel) else { return }
        let others = (nameHolders ?? []).filter { !names.contains($0.name) }
        nameHolders = Array((others + names.map { NameHolder(name: $0, id: id) }).suffix(Self.nameHolderLimit))
    }

    /// Removes the record of a name that a new VM has taken. The backups of that VM have the name.
    mutating func forgetHolder(of name: VMName) {
        nameHolders?.removeAll { $0.name == name }
        if nameHolders?.isEmpty == true { nameHolders = nil }
    }
}

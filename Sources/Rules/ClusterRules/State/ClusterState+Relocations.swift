import ClusterModel
import Foundation

/// Records the VMs that change sites, so that `apus apply` neither duplicates nor prunes them (decision 0052).
extension ClusterState {
    /// The maximum number of records for VMs that no longer exist at this site.
    private static let departureLimit = 2_000

    /// The stored records. Below level 19, they are derived from the VMs and the deleted VMs.
    public var knownRelocations: [RelocatedVM] {
        if hasLevel(Self.recoveryLevel) { return relocatedVMs ?? [] }
        // The site of origin owns generation 1, and each move or failover adds one.
        func record(_ vm: VirtualMachine, _ replication: ReplicationState?, hasLeft: Bool) -> RelocatedVM? {
            guard let replication, replication.generation > 1, replication.role.mayRun != hasLeft else { return nil }
            let isRemote = replication.generation.isMultiple(of: 2) != hasLeft
            return RelocatedVM(vm.definition, site: siteName(replication.site), hasRemoteOrigin: isRemote, hasLeft: hasLeft)
        }
        let departed = (deletedMachines ?? []).compactMap { record($0.machine, $0.replication, hasLeft: true) }
        return departed + machines.values.compactMap { record($0.machine, $0.replication, hasLeft: false) }.sorted { $0.name < $1.name }
    }

    /// Records that a replica has become the primary.
    mutating func recordArrival(of vm: ClusterMachine) { recordRelocation(of: vm, hasLeft: false) }

    /// Updates the records after the deletion of a VM.
    mutating func recordRelocations(afterDeleting vm: ClusterMachine) {
        if vm.isStandby {
            if vm.demotions != nil { recordRelocation(of: vm, hasLeft: true) }
        } else {
            // The name has been reused, so a file with that name no longer describes the VM that left.
            relocatedVMs?.removeAll { $0.hasLeft && ($0.name == vm.name || $0.id == vm.machine.definition.id) }
        }
    }

    private mutating func recordRelocation(of vm: ClusterMachine, hasLeft: Bool) {
        guard hasLevel(Self.recoveryLevel), let site = vm.replication?.site else { return }
        let (definition, known) = (vm.machine.definition, Set(knownMachines.map(\.id)))
        var records = relocatedVMs ?? []
        let isRemote = records.first { $0.id == definition.id }?.hasRemoteOrigin ?? (vm.demotions == nil)
        records.removeAll { $0.id == definition.id || !($0.hasLeft || known.contains($0.id)) }
        records.append(RelocatedVM(definition, site: siteName(site), hasRemoteOrigin: isRemote, hasLeft: hasLeft))
        if records.count(where: \.hasLeft) > Self.departureLimit, let oldest = records.firstIndex(where: \.hasLeft) {
            records.remove(at: oldest)
        }
        relocatedVMs = records
    }
}

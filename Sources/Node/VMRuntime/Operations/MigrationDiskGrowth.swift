import ClusterAPI
import ClusterModel
import Logging
import MachineRules
import NodeContext
import NodeStorage
import VMMigration
import VMProcess

/// Grows thin disks before a migration. They cannot grow during it, because the destination opens them with the extents of the offer.
enum MigrationDiskGrowth {
    /// Gives each thin disk the space that the guest is predicted to fill during the migration.
    ///
    /// If the volume has too little space, the migration continues with a warning.
    /// - Throws: If QEMU may have other extents than the offer would name.
    static func grow(_ vm: isolated some VMHandle, for order: MigrationOrder, to peer: any PeerOperations) async throws(APIError) {
        guard vm.stored.machine.definition.hasThinDisks else { return }
        // The lock also waits for `growDisksWhileQueued()`.
        try await vm.withOperationLock(for: .step) { () async throws(APIError) in
            guard let local = vm.local, await local.state == .running else { return }
            do {
                let needed = try await DiskGrowthForecast.bytesToAdd(
                    to: vm.stored.machine, in: local, for: order, peer: peer, departures: vm.tools.departures)
                if !needed.isEmpty, let machine = try await vm.allocator.change(.extend(machine: vm.name, disks: needed)).machine {
                    try vm.update { $0.machine = machine }
                    vm.logger.info("thin disks grown for a migration", metadata: ["vm": "\(vm.name)", "bytes": "\(needed)"])
                }
            } catch  where !Task.isCancelled {
                vm.recordCondition(
                    vm.name,
                    "The thin disks of \(vm.name) could not be grown before its migration: \(error) If one fills up, \(vm.name) pauses until "
                        + "the migration ends.")
            } catch { throw vm.translate(error, while: "Growing the thin disks of \(vm.name)") }
            let disks = vm.stored.machine.definition.disks.map(\.name)
            guard disks.map(local.machine.room(of:)) != disks.map(vm.stored.machine.room(of:)) else { return }
            do { try await vm.followDefinition() } catch { throw vm.translate(error, while: "Growing the thin disks of \(vm.name)") }
        }
    }
}

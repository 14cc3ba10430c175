import ClusterAPI
import ClusterModel
import Executors
import Foundation
import MachineRules
import NodeContext
import NodeStorage

/// Keeps an incomplete VM from being removed while an import fills its disks.
package struct ImportReservation: Codable, Hashable, Sendable {
    var id: UUID
    /// The ownership epoch. Another owner may have begun to free the disks, so a later epoch voids the reservation.
    var epoch: UInt64

    package init(id: UUID, epoch: UInt64) { (self.id, self.epoch) = (id, epoch) }

    /// Removes the reservation of a VM. Without a reservation, the controller also removes the VM in the background.
    package static func end(on vm: isolated some VMHandle, destroys: Bool) async throws(APIError) {
        try await vm.withOperationLock(for: .step, while: "Removing \(vm.name)") {
            // Only the log may have the last extents of a thin disk. The removal in the background needs them too.
            if destroys { try await vm.refreshStored() }
            try vm.update { $0.importing = nil }
            if destroys, vm.stored.machine.isIncomplete { try await Deletion.destroy(vm) }
        }
    }
}

extension MachineService {
    /// The files that were uploaded to this node.
    package var uploads: UploadFolder { images.uploads }

    /// Reads the ownership record after a restart, because reconciliation skips an incomplete VM.
    package func readOwnership(ofIncomplete name: VMName) async throws {
        let vm = try controller(of: name)
        if await vm.record == nil { await vm.setRecord(try await registry.findRecord(of: vm.stored.machine)) }
    }

    /// Cancels the import that fills a local VM, and waits until the VM is removed.
    ///
    /// - Returns: False if the VM is not being imported.
    func cancelImport(of name: VMName) async throws(APIError) -> Bool {
        guard let vm = roster[name], let reservation = await vm.stored.importing else { return false }
        guard let job = jobs[reservation.id], !job.isFinished else {
            try await ImportReservation.end(on: vm, destroys: true)
            return true
        }
        try await job.requestCancellation(by: requester)
        guard await poll(within: .seconds(45), every: .milliseconds(50), until: { roster[name] !== vm }) else {
            throw error(.timeout, "The import of \(name) is still being canceled. See: apus import show \(name)")
        }
        return true
    }
}

import ClusterAPI
import ClusterModel
import Executors
import Foundation
import NodeContext
import NodeStorage

extension MachineService {
    /// The files that were uploaded to this node.
    package var uploads: UploadFolder { images.uploads }

    /// Cancels the import that fills a local VM, and waits until the VM is removed.
    ///
    /// - Returns: False if the VM is not being imported.
    func cancelImport(of name: VMName) async throws(APIError) -> Bool {
        guard let vm = roster[name], let reservation = await vm.stored.importing else { return false }
        guard let job = jobs[reservation.id], !job.isFinished else {
            try await ImportTarget.endReservation(vm, destroys: true)
            return true
        }
        try await job.requestCancellation(by: requester)
        let deadline = ContinuousClock.now + .seconds(45)
        while roster[name] === vm {
            guard ContinuousClock.now < deadline, await pause(for: .milliseconds(50)) else {
                throw error(.timeout, "The import of \(name) is still being canceled. See: apus import show \(name)")
            }
        }
        return true
    }
}

import ClusterModel
import Foundation

extension Samples {
    static var waitingForGuest: VMStatus {
        var status = vmStatus
        status.machine.pendingRemovals = [VMDevice(.disk, "root"), VMDevice(.adapter, "lan")]
        status.guestRequests = GuestRequests()
        status.guestRequests?.setShutdown(.restart, at: Date(timeIntervalSince1970: 1_800_000_000))
        status.guestRequests?.isThawPending = true
        return status
    }
}

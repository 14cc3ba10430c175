import ClusterAPI
import ClusterModel
import Foundation
import Logging
import NodeContext
import VMProcess

/// Tracks the requests that the guest has not completed (decision 0096).
extension VMController {
    /// Why the guest was asked to shut down; nil if no such request is pending.
    var pendingShutdown: GuestRequests.ShutdownReason? { stored.guestRequests?.pending(at: clock.wallTime.date)?.shutdown }

    /// Whether the VM must start again if its guest shuts down now.
    var restartsAfterShutdown: Bool {
        get async {
            switch pendingShutdown {
            case .restart: true
            // The drain has ended before the guest responded.
            case .drain: await !mustRest
            case .stop, nil: false
            }
        }
    }

    /// Records a shutdown request before it is sent. nil removes the record.
    func setPendingShutdown(_ reason: GuestRequests.ShutdownReason?) {
        let now = clock.wallTime.date
        changeGuestRequests { $0.setShutdown(reason, at: now) }
    }

    /// Like ``shutDown(_:)``. The request stays pending if the guest may have received it.
    func shutDown(_ local: LocalMachine, for reason: GuestRequests.ShutdownReason) async throws(APIError) -> Bool {
        setPendingShutdown(reason)
        do { return try await shutDown(local) } catch {
            if error.code == .refused { setPendingShutdown(nil) }
            throw error
        }
    }

    /// Repeats a thaw that the guest agent has not confirmed, and stores whether it is still pending.
    func retryThaw(of local: LocalMachine, isRunning: Bool) async {
        do { if isRunning { try await local.retryThaw() } } catch { log("a guest may still be frozen", error, .error) }
        let isPending = await local.isThawPending
        changeGuestRequests { $0.isThawPending = isPending }
    }

    /// Completes pending device removals after the VM has stopped. The caller holds the lock.
    func completeRemovals() async {
        do { try await DeviceRemoval.completeWhileStopped(self) } catch {
            log("failed to complete a device removal, will retry later", error, .info)
        }
    }

    /// A full state directory must not prevent a shutdown, so a failed write is repeated later.
    func changeGuestRequests(_ change: (inout GuestRequests) -> Void) {
        var requests = stored.guestRequests ?? GuestRequests()
        change(&requests)
        let pending = requests.pending(at: clock.wallTime.date)
        guard pending != stored.guestRequests else { return }
        notes.stored.guestRequests = pending
        notes.isUnsaved = true
        saveAgain()
    }
}

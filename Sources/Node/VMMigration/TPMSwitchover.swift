import ClusterModel
import Logging

/// Moves the TPM of an incoming VM to its volume with a single command in the pause, if the volume already has its state (decision 0103).
///
/// It holds the connection to the TPM's storage daemon from the preparation until the guest runs. Releasing the actor closes it.
package actor TPMSwitchover {
    private let vm: VMName
    private let logger: Logger
    private var connection: IncomingTPM?
    private var isPrepared = false
    private var isStateOnVolume = false
    private var switching: Task<Bool, Never>?

    init(vm: VMName, logger: Logger) { (self.vm, self.logger) = (vm, logger) }

    /// Opens the connection before the transfer. Only the first call has an effect.
    package func prepare(_ connect: @Sendable () async -> IncomingTPM?) async {
        guard !isPrepared else { return }
        isPrepared = true
        connection = await connect()
    }

    /// Call this when QEMU has loaded the VM. Neither TPM changes its state from then until the guest resumes.
    func compareWithVolume() async {
        guard let connection else { return }
        do { isStateOnVolume = try await connection.pendingWrite() == nil } catch { log("failed to compare the TPM state", error) }
    }

    /// Call this only after the decision to resume the guest on this node. Safe to repeat.
    ///
    /// - Returns: Whether the TPM uses the volume. If not, the connection is closed, and the caller must write the state.
    package func switchToVolume() async -> Bool {
        if let switching { return await switching.value }
        guard let connection else { return false }
        let task = Task {
            do {
                if isStateOnVolume {
                    try await connection.switchToVolume()
                    return true
                }
            } catch { log("failed to switch the TPM to the volume", error) }
            await connection.close()
            return false
        }
        switching = task
        return await task.value
    }

    /// Removes the local file and closes the connection, when the guest runs. Reconciliation repeats a removal that fails.
    func finish() async {
        guard let connection else { return }
        self.connection = nil
        if await switching?.value == true {
            do { try await connection.removeLocalFile() } catch { log("failed to remove the local copy of the TPM state", error) }
        }
        await connection.close()
    }

    private func log(_ message: Logger.Message, _ error: any Error) {
        logger.info(message, metadata: ["vm": "\(vm)", "reason": "\(error)"])
    }
}

/// The requests of the node service to the checkpoint relay of one VM. Every request can be repeated.
public protocol CheckpointRelayControl: Sendable {
    /// Opens the devices, and closes all others. Call it before QEMU starts, and before QEMU adds or reopens a device.
    ///
    /// The relay opens every disk again, so the next NBD connection sees its current size. While a standby exists, the set of disk names
    /// cannot change.
    func configure(_ devices: CheckpointDevices) async throws(CheckpointError)

    /// Source: connects to the standby at the Unix socket `link`, and listens at ``CheckpointPaths/outgoingStream``.
    ///
    /// - Parameters:
    ///   - generation: The generation of the standby in the log.
    ///   - link: The socket of the sending `apus-relay`.
    ///   - failureTimeout: How long the standby may be unresponsive, and how long the transfer of a checkpoint may take.
    func protect(generation: UInt64, link: String, failureTimeout: Duration) async throws(CheckpointError)

    /// Source: reports that QEMU's migration has the status `colo`. The guest is paused until this request.
    func confirmCOLO(generation: UInt64) async throws(CheckpointError)

    /// Source: writes and sends all held output, and then passes output through. **The log must have dropped this standby.**
    ///
    /// Afterward, send `x-colo-lost-heartbeat` if QEMU's migration has the status `colo`.
    func continueAlone(generation: UInt64) async throws(CheckpointError)

    /// Source: keeps the guest paused at the end of a checkpoint, because every checkpoint resumes a guest that QMP has stopped.
    ///
    /// After `setPaused(true)` has returned, the relay causes no resume. Send `stop` too, because the relay cannot pause a guest without
    /// checkpoints. `x-colo-lost-heartbeat` always resumes the guest.
    func setPaused(_ isPaused: Bool) async throws(CheckpointError)

    /// Standby: connects to QEMU at ``CheckpointPaths/incomingStream``, and listens for the source at the Unix socket `link`.
    func receive(generation: UInt64, link: String) async throws(CheckpointError)

    /// Standby: replays the writes of the last checkpoint, sends its device state to QEMU, and then passes output through.
    /// **The source must be fenced.**
    ///
    /// Afterward, wait until QEMU has left the state `inmigrate`, and send `cont`.
    ///
    /// - Parameters:
    ///   - generation: The generation that the log has named in the ownership change.
    ///   - disks: The current locations, because a thin disk may have grown.
    func takeOver(generation: UInt64, disks: [CheckpointDisk]) async throws(CheckpointError)

    /// Returns the status.
    ///
    /// - Parameter revision: Waits up to five seconds until ``CheckpointStatus/revision`` differs from this value. nil does not wait.
    func status(after revision: UInt64?) async throws(CheckpointError) -> CheckpointStatus
}

extension CheckpointRelayControl {
    /// Returns the status without waiting.
    public func status() async throws(CheckpointError) -> CheckpointStatus { try await status(after: nil) }
}

import Executors

/// Controls a running `apus-checkpoint` through its socket. It has no state, so it also works after a restart of the node service.
///
/// Every request can be repeated.
public struct CheckpointRelayClient: Sendable {
    /// The sockets of the relay.
    public let paths: CheckpointPaths

    /// Creates a client for the relay that was started with `directory`.
    public init(directory: String) { paths = CheckpointPaths(directory: directory) }

    /// The arguments of `apus-checkpoint`. Start it as the VM's user.
    ///
    /// - Parameter isStandby: Whether its QEMU is a standby. Such a relay rejects all writes and sends no frames until a takeover.
    public func arguments(isStandby: Bool) -> [String] { ["--directory", paths.directory] + (isStandby ? ["--standby"] : []) }

    /// Opens the devices, and closes all others. Call it before QEMU starts.
    ///
    /// The relay opens every disk again, so the next NBD connection sees its current size. While a standby exists, the set of disk names
    /// cannot change.
    public func configure(_ devices: CheckpointDevices) async throws(CheckpointError) { try await call(.configure(devices: devices)) }

    /// Source: connects to the standby at the Unix socket `link`, and listens at ``CheckpointPaths/outgoingStream``.
    ///
    /// - Parameters:
    ///   - generation: The generation of the standby in the log.
    ///   - link: The socket of the sending `apus-relay`.
    ///   - failureTimeout: How long the standby may be unresponsive, and how long the transfer of a checkpoint may take.
    public func protect(generation: UInt64, link: String, failureTimeout: Duration) async throws(CheckpointError) {
        try await call(.protect(generation: generation, link: link, failureTimeoutMilliseconds: Int(failureTimeout / .milliseconds(1))))
    }

    /// Source: reports that QEMU's migration has the status `colo`. The guest is paused until this request.
    public func confirmCOLO(generation: UInt64) async throws(CheckpointError) { try await call(.confirmCOLO(generation: generation)) }

    /// Source: writes and sends all held output, and then passes output through. **The log must have dropped this standby.**
    ///
    /// Afterward, send `x-colo-lost-heartbeat` if QEMU's migration has the status `colo`.
    public func continueAlone(generation: UInt64) async throws(CheckpointError) { try await call(.continueAlone(generation: generation)) }

    /// Source: keeps the guest paused at the end of a checkpoint, because every checkpoint resumes a guest that QMP has stopped.
    ///
    /// After `setPaused(true)` has returned, the relay causes no resume. Send `stop` too, because the relay cannot pause a guest without
    /// checkpoints. `x-colo-lost-heartbeat` always resumes the guest.
    public func setPaused(_ isPaused: Bool) async throws(CheckpointError) { try await call(.setPaused(isPaused: isPaused)) }

    /// Standby: connects to QEMU at ``CheckpointPaths/incomingStream``, and listens for the source at the Unix socket `link`.
    public func receive(generation: UInt64, link: String) async throws(CheckpointError) {
        try await call(.receive(generation: generation, link: link))
    }

    /// Standby: replays the writes of the last checkpoint, sends its device state to QEMU, and then passes output through.
    /// **The source must be fenced.**
    ///
    /// Afterward, wait until QEMU has left the state `inmigrate`, and send `cont`.
    ///
    /// - Parameters:
    ///   - generation: The generation that the log has named in the ownership change.
    ///   - disks: The current locations of the disks.
    public func takeOver(generation: UInt64, disks: [CheckpointDisk]) async throws(CheckpointError) {
        try await call(.takeOver(generation: generation, disks: disks))
    }

    /// Returns the status.
    public func status() async throws(CheckpointError) -> CheckpointStatus { try await call(.status) }

    @discardableResult
    private func call(_ request: CheckpointRequest) async throws(CheckpointError) -> CheckpointStatus {
        let path = paths.control
        let reply: CheckpointReply?
        do throws(CheckpointError) {
            reply = try await runBlocking(within: nil) { () throws(CheckpointError) -> CheckpointReply in
                let socket = try StreamSocket(connectingTo: path)
                socket.setTimeout(CheckpointRequest.timeout + .seconds(5))
                try socket.send(json: request)
                return try socket.receive(json: CheckpointReply.self)
            }
        } catch { throw .unavailable(error.description) }
        switch reply {
        case .done(let status): return status
        case .failed(let error): throw error
        case nil: throw .unavailable("the request was canceled")
        }
    }
}

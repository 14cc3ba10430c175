import Executors

/// Controls a running `apus-checkpoint` through its socket. It has no state, so it also works after a restart of the node service.
public struct CheckpointRelayClient: CheckpointRelayControl {
    /// The sockets of the relay.
    public let paths: CheckpointPaths

    /// Creates a client for the relay that was started with `directory`.
    public init(directory: String) { paths = CheckpointPaths(directory: directory) }

    /// The arguments of `apus-checkpoint`. Start it as the VM's user.
    ///
    /// - Parameter isStandby: Whether its QEMU is a standby. Such a relay rejects all writes and sends no frames until a takeover.
    public func arguments(isStandby: Bool) -> [String] { ["--directory", paths.directory] + (isStandby ? ["--standby"] : []) }

    public func configure(_ devices: CheckpointDevices) async throws(CheckpointError) { try await call(.configure(devices: devices)) }

    public func protect(generation: UInt64, link: String, failureTimeout: Duration) async throws(CheckpointError) {
        try await call(.protect(generation: generation, link: link, failureTimeoutMilliseconds: Int(failureTimeout / .milliseconds(1))))
    }

    public func confirmCOLO(generation: UInt64) async throws(CheckpointError) { try await call(.confirmCOLO(generation: generation)) }

    public func continueAlone(generation: UInt64) async throws(CheckpointError) { try await call(.continueAlone(generation: generation)) }

    public func setPaused(_ isPaused: Bool) async throws(CheckpointError) { try await call(.setPaused(isPaused: isPaused)) }

    public func receive(generation: UInt64, link: String) async throws(CheckpointError) {
        try await call(.receive(generation: generation, link: link))
    }

    public func takeOver(generation: UInt64, disks: [CheckpointDisk]) async throws(CheckpointError) {
        try await call(.takeOver(generation: generation, disks: disks))
    }

    public func status(after revision: UInt64?) async throws(CheckpointError) -> CheckpointStatus {
        try await call(.status(afterRevision: revision))
    }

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

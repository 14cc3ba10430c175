import Executors
import Glibc

/// The process `apus-checkpoint`, through which the QEMU of a fault-tolerant VM reaches its disks and taps (decision 0128).
///
/// The relay can write to the disks after QEMU has exited. A VM has therefore stopped only when both processes are gone.
extension MachineFolder {
    private var checkpointRelayRecord: String { file("checkpoint.pid") }
    /// The log of the relay.
    public var checkpointRelayLog: String { file("checkpoint.log") }

    private var checkpointRelay: ProcessHandle? {
        DetachedProgram.running(record: checkpointRelayRecord).flatMap { ProcessHandle($0.identity) }
    }

    /// Whether the relay is running.
    public var hasCheckpointRelay: Bool { DetachedProgram.running(record: checkpointRelayRecord) != nil }

    /// Empties the directory, and starts the relay as the VM's user. The start of QEMU then keeps the directory as it is.
    ///
    /// - Parameter readySocket: The socket that the relay creates when it accepts requests.
    /// - Precondition: No earlier relay of the VM is running.
    public func startCheckpointRelay(arguments: [String], readySocket: String, for user: MachineUser) async throws(MachineProcessError) {
        try await onOwnThread("relay \(path)") { () throws(MachineProcessError) in
            try requireNoProcess()
            MachineTPM.end(in: self)
            try create(for: user)
            let program = try DetachedProgram.path(besideThisOne: "apus-checkpoint")
            let log = try createForRoot(checkpointRelayLog)
            defer { close(log) }
            let record = try createForRoot(checkpointRelayRecord)
            defer { close(record) }
            let identity = try DetachedProgram.spawn(
                program, arguments, log: log, record: record, user: user.userID, group: user.groupID, groups: user.groups)
            try DetachedProgram.awaitStart(of: program, as: identity, log: checkpointRelayLog) { access(readySocket, F_OK) == 0 }
        }
    }

    /// Kills the relay, if there is one, and waits until it can no longer write. The output that it holds is discarded.
    public func killCheckpointRelay() async throws(MachineProcessError) {
        guard let relay = checkpointRelay else { return }
        relay.kill()
        try await onOwnThread("kill \(path)") { () throws(MachineProcessError) in
            guard relay.waitBlocking(milliseconds: 10_000) else { throw .unkillable(processID: relay.identity.processID, seconds: 10) }
        }
    }

    /// Sends a signal to the relay, if there is one.
    func signalCheckpointRelay(_ signal: Int32) { checkpointRelay?.send(signal) }
}

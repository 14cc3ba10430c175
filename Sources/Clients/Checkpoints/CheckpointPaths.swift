/// The sockets of a checkpoint relay, in the runtime directory of its VM.
public struct CheckpointPaths: Hashable, Sendable {
    /// A directory in which the VM's user can create files.
    public let directory: String

    /// Creates the paths for a directory.
    public init(directory: String) { self.directory = directory }

    /// The relay listens here for the node service. It exists when the relay is ready.
    public var control: String { directory + "/ft.sock" }
    /// The relay's NBD server. Each ``CheckpointDisk/name`` is an export.
    public var disks: String { directory + "/ft-disks.sock" }
    /// The source's QEMU migrates to this socket.
    public var outgoingStream: String { directory + "/ft-out.sock" }
    /// The standby's QEMU listens here for its incoming migration.
    public var incomingStream: String { directory + "/ft-in.sock" }

    /// The `local` address of an adapter's `dgram` backend in QEMU.
    public func qemuFrames(port: Int) -> String { directory + "/ft-q\(port).sock" }
    /// The `remote` address of an adapter's `dgram` backend in QEMU.
    public func relayFrames(port: Int) -> String { directory + "/ft-r\(port).sock" }
}

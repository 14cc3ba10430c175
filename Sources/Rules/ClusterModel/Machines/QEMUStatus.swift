/// The QEMU process that runs a VM.
public struct QEMUStatus: Hashable, Sendable, Codable {
    /// Version of the process, with that of its package.
    public var version: String
    /// Whether another QEMU was installed on the node after the process started.
    public var isOutdated: Bool
    /// Whether the process can hand over the guest's memory when it is replaced.
    public var hasSharedMemory: Bool

    /// Describes a process.
    public init(version: String, isOutdated: Bool, hasSharedMemory: Bool) {
        (self.version, self.isOutdated, self.hasSharedMemory) = (version, isOutdated, hasSharedMemory)
    }
}

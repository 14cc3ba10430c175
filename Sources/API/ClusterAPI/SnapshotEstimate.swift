import ClusterModel

/// How long a guest is predicted to pause when a snapshot of its disks is created or deleted.
public struct SnapshotEstimate: Hashable, Described {
    /// Predicted pause, without the time to save the memory. Zero for a stopped VM.
    public var pauseSeconds: Double
    /// Present if the pause exceeds one second.
    public var warning: String?

    /// Describes the predicted pause of a VM.
    public init(pause: Duration, of vm: VMName) {
        pauseSeconds = (pause / .milliseconds(1)).rounded() / 1_000
        guard pauseSeconds > 1 else { return }
        warning = "\(vm) will pause for about \(Int(pauseSeconds.rounded(.up))) s while the metadata of its disks is updated."
    }
}

/// A change to the run state, the saved state or the snapshots of a VM. Only the VM's owner proposes it (decision 0048).
public enum PowerChange: Hashable, Sendable, Codable {
    /// The guest stays paused until ``resume``, a stop or a boot.
    case pause
    /// Ends a pause.
    case resume
    /// A paused VM has lost its memory and boots again.
    case boot
    /// Records a completed restart.
    case restart
    /// Records a completed reset.
    case reset
    /// The image is durable, and the guest has not run since. With `staysStopped`, the VM does not start automatically.
    case save(image: MemoryImage, staysStopped: Bool)
    /// QEMU has loaded the saved state. The guest may run after this entry, so the state cannot be used again.
    case restore(checksum: String)
    /// The next start boots from the disks.
    case discardSavedState
    /// Completes the snapshot that ``VirtualMachine/partialSnapshot`` names.
    case addSnapshot(name: SnapshotName, details: SnapshotDetails)
    /// Begins to delete a snapshot, which becomes the ``VirtualMachine/partialSnapshot``.
    case removeSnapshot(name: SnapshotName)
    /// Begins a revert, and replaces the saved state with the memory of the snapshot.
    case revert(snapshot: SnapshotName)
}

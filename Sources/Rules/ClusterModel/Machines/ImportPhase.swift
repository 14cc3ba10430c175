/// How far the import of a VM has progressed (decision 0085). The names are part of the API and of the node's state files.
public enum ImportPhase: String, Hashable, Sendable, Codable, CaseIterable {
    /// The first copy of the disks is in progress.
    case copying
    /// The node copies changes, and waits for the cutover.
    case ready
    /// The source VM shuts down, and the node copies its last changes.
    case cuttingOver = "cutting-over"
    /// The disks are complete, and the node activates the VM. The import can no longer be canceled.
    case finishing
    /// The node removes the VM, and then restores the source.
    case canceling
    case completed, canceled, failed
    /// The imported VM was deleted, and the source VM can start again.
    case rolledBack = "rolled-back"

    /// Whether no work remains.
    public var isFinal: Bool { [.completed, .canceled, .failed, .rolledBack].contains(self) }
}

import ClusterModel
import DataPath

/// Volumes that do not answer what machines of this node ask for: its guests stand still and do not know why, so the history says it.
package struct SilentVolumes {
    /// A shorter silence passes before anybody would look into it.
    private static let patience = Duration.seconds(5)
    /// Those that were told.
    private var since: [DiskID: ContinuousClock.Instant] = [:]

    package init() {}

    /// - Parameter problem: Why the node has no session to its disks.
    /// - Returns: What is new for the history. When that cannot be written, keep the value from before.
    package mutating func news(
        _ disk: DataPathStatus.Disk, problem: String?, of node: NodeID, in state: ClusterState, at now: ContinuousClock.Instant
    ) -> EventNote? {
        guard let volume = state.volumes[disk.disk] else { return nil }
        let (name, silence) = (state.name(of: node), Duration.milliseconds(disk.oldestMilliseconds ?? 0))
        if let began = since[disk.disk] {
            // When its machines have left nothing is asked any more, and that is no answer.
            guard silence < Self.patience, problem == nil, disk.state == .served else { return nil }
            since[disk.disk] = nil
            return EventNote(
                node: node, severity: .information, cause: nil,
                sentence: "\(name) can access the volume \(volume) again after \((now - began).components.seconds) s.")
        }
        guard disk.openCount > 0, silence >= Self.patience else { return nil }
        since[disk.disk] = now - silence
        return EventNote(
            node: node, severity: .warning, cause: problem ?? "A request has been pending for \(silence.components.seconds) s.",
            sentence: "\(name) cannot access the volume \(volume). VMs on that node are waiting for their disks.")
    }
}

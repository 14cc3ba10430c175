import ClusterModel

/// The state that a task is to reach, for work that no single log entry completes.
///
/// The node stores it in its task history, and compares it with the actual state after a restart. The names are part of that format.
public enum TaskGoal: Hashable, Sendable, Codable {
    /// The files exist. They did not when the task began.
    case backupFiles(backup: MachineBackup)
    case emptyVolume(disk: DiskID)
    /// The VMs are primary and run.
    case failover(vms: [VMName])
    /// The VMs are replicas.
    case failback(vms: [VMName])
    /// A node with this name and an ID above `highestID` is a member.
    case member(name: NodeName, highestID: UInt16)
    case evicted(name: NodeName)
    case presence(name: NodeName, presence: NodePresence)
    case paused(name: NodeName)
    case resumed(name: NodeName)
    case witness(witness: Witness)
}

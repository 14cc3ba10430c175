import ClusterModel

extension Endpoints {
    /// `apus vm restart`.
    public static let restartMachine = Endpoint<RestartMachineRequest, VMStatus>(
        .post, "/v1/machines/{name}/restart", "Shut down a VM and start it with its pending changes", for: .operators,
        allowsTagLimitedUsers: true, deadline: .seconds(300), task: { _, name in "Restarting \(name)" })
    /// `apus vm reset`.
    public static let resetMachine = Endpoint<NoContent, VMStatus>(
        .post, "/v1/machines/{name}/reset", "Reset a VM without shutting down its guest", for: .operators,
        allowsTagLimitedUsers: true, deadline: .seconds(60), task: { _, name in "Resetting \(name)" })
    /// `apus vm pause`.
    public static let pauseMachine = Endpoint<NoContent, VMStatus>(
        .post, "/v1/machines/{name}/pause", "Pause a VM", for: .operators,
        allowsTagLimitedUsers: true, deadline: .seconds(60), task: { _, name in "Pausing \(name)" })
    /// `apus vm resume`.
    public static let resumeMachine = Endpoint<NoContent, VMStatus>(
        .post, "/v1/machines/{name}/resume", "Resume a paused or saved VM", for: .operators,
        allowsTagLimitedUsers: true, deadline: .seconds(36_000), task: { _, name in "Resuming \(name)" })
    /// `apus vm save`.
    public static let saveMachine = Endpoint<NoContent, VMStatus>(
        .post, "/v1/machines/{name}/save", "Save the memory of a VM to its volume and stop the VM", for: .operators,
        allowsTagLimitedUsers: true, deadline: .seconds(36_000), isCancelable: true, task: { _, name in "Saving \(name)" })
    /// `apus vm save --discard`.
    public static let discardSavedState = Endpoint<NoContent, VMStatus>(
        .delete, "/v1/machines/{name}/saved-state", "Discard the saved state of a VM", for: .operators,
        allowsTagLimitedUsers: true, deadline: .seconds(60), task: { _, name in "Discarding the saved state of \(name)" })
    /// `apus vm convert-disks`.
    public static let convertDisks = Endpoint<ConvertDisksRequest, VMStatus>(
        .post, "/v1/machines/{name}/convert-disks", "Convert the disks of a stopped VM to thin or thick provisioning", for: .operators,
        deadline: .seconds(36_000), isCancelable: true, task: { _, name in "Converting disks of \(name)" })
    /// `apus cluster shutdown --save`.
    public static let saveCluster = Endpoint<NoContent, ClusterChange>(
        .post, "/v1/cluster/save", "Save all VMs before you power off all hosts", for: .operators, role: .administrator,
        deadline: .seconds(30))
}

/// The body of ``Endpoints/restartMachine``.
public struct RestartMachineRequest: Hashable, Sendable, Codable, Described {
    /// Power off the VM instead of shutting down the guest.
    public var force: Bool

    /// Creates the request.
    public init(force: Bool) { self.force = force }
}

/// The body of ``Endpoints/convertDisks``.
public struct ConvertDisksRequest: Hashable, Sendable, Codable, Described {
    /// True converts to thin provisioning, false to thick.
    public var isThin: Bool
    /// Names of the disks. Absent for all disks.
    public var disks: [String]?

    /// Creates the request.
    public init(isThin: Bool, disks: [String]? = nil) { (self.isThin, self.disks) = (isThin, disks) }
}

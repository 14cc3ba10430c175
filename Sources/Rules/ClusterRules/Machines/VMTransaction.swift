import ClusterModel

/// The log commands of one request that changes the definition, pending definition, policy or name of a VM.
public struct VMTransaction: Sendable {
    /// The VM before the change.
    public let original: ClusterMachine
    /// The current and the pending definition after the change.
    public let change: DefinitionChange
    /// The name after the change.
    public let name: VMName
    /// The spelling of a new name.
    private let displayName: DisplayName?
    /// The conditions under which the log applies the commands.
    public let preconditions: [Precondition]
    private let policy: MachinePolicy?

    /// Describes a change. If `policy` is nil, the VM keeps its policy.
    public init(
        of original: ClusterMachine, _ change: DefinitionChange, name: VMName, displayName: DisplayName? = nil, policy: MachinePolicy?,
        policyRevision: Revision?
    ) {
        self.displayName = displayName
        (self.original, self.change, self.name, self.policy) = (original, change, name, policy)
        preconditions = SettingsKey.policy(vm: original.name).expecting(policyRevision)
    }

    /// Whether the current definition changes.
    public var redefines: Bool { change.now != original.machine.definition }

    /// Throws if the log would reject the change. The VM does not need to have space for its new disks yet.
    public func check(in state: ClusterState) throws(CommandRejection) {
        // A pending definition gets the same checks as a current one, except for its space.
        try state.dryRun(commands(redefining: .planMachine(machine: original.name, definition: change.now)), if: preconditions)
    }

    /// Returns the commands, given the VM with the space for its new disks.
    public func commands(for allocated: VirtualMachine) -> [ClusterCommand] {
        commands(redefining: .changeMachine(machine: allocated.redefined(as: change.now)))
    }

    /// Whether a configuration contains the change.
    public func isApplied(in state: ClusterState) -> Bool {
        var (now, later) = (change.now, change.later)
        if name != original.name {
            now.spelledName = SpelledName(name, as: displayName)
            later?.spelledName = now.spelledName
        }
        guard let vm = state.machines[name] else { return false }
        return vm.machine.definition == now && vm.planned == later && (policy == nil || policy == vm.policy ?? MachinePolicy())
    }

    /// Returns the transaction that undoes the change of a running VM. A policy that another request has set since then is kept.
    public func rollback(to machine: VirtualMachine, in state: ClusterState) -> (commands: [ClusterCommand], preconditions: [Precondition])
    {
        let commands: [ClusterCommand] = [.changeMachine(machine: machine), .planMachine(machine: name, definition: original.planned)]
        let (key, revision) = (SettingsKey.policy(vm: name), Revision(of: policy))
        guard state.revision(of: key) == revision else { return (commands, []) }
        return (commands + [.setPolicy(machine: name, policy: original.policy ?? MachinePolicy())], key.expecting(revision))
    }

    private func commands(redefining redefinition: ClusterCommand) -> [ClusterCommand] {
        var commands: [ClusterCommand] = []
        if let policy { commands.append(.setPolicy(machine: original.name, policy: policy)) }
        if change.later != original.planned { commands.append(.planMachine(machine: original.name, definition: change.later)) }
        if redefines { commands.append(redefinition) }
        if name != original.name { commands.append(.renameMachine(machine: original.name, to: name, displayName: displayName)) }
        return commands
    }
}

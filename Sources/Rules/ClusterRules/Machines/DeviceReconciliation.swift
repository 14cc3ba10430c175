import ClusterModel

/// Reconciles the definition of a VM with the devices that its QEMU has (decision 0096).
///
/// A device leaves the definition only if its removal is pending. A removed disk stays with the VM as a detached disk.
public struct DeviceReconciliation: Hashable, Sendable {
    /// The devices whose pending removal completes.
    public let removed: [VMDevice]
    /// The devices that QEMU lacks although no removal is pending. They must be attached again.
    public let ejected: [VMDevice]
    /// The VM after the reconciliation.
    public let machine: VirtualMachine
    /// The commands of the transaction that records the result; empty if the log is up to date.
    public let commands: [ClusterCommand]

    /// - Parameter missing: The devices of the definition that QEMU lacks; nil if the VM has no QEMU.
    public init(of vm: ClusterMachine, missing: [VMDevice]?) {
        let pending = vm.machine.pendingRemovals ?? []
        // A saved guest continues with its devices. The primary site decides the definition of a standby VM.
        let absent = missing ?? (vm.savedState == nil && !vm.isStandby ? pending : [])
        removed = absent.filter(pending.contains)
        ejected = absent.filter { !pending.contains($0) }
        if removed.isEmpty {
            machine = missing == nil && vm.isStandby ? vm.machine.withPendingRemovals([]) : vm.machine
        } else {
            machine = vm.machine.redefined(as: vm.machine.definition.removing(removed))
        }
        var commands: [ClusterCommand] = []
        if !removed.isEmpty, let planned = vm.planned {
            commands.append(.planMachine(machine: vm.name, definition: planned.removing(removed)))
        }
        if machine != vm.machine { commands.append(.changeMachine(machine: machine)) }
        self.commands = commands
    }
}

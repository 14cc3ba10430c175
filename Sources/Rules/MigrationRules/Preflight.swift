import ClusterModel

/// What pre-flight looks at. All of it is read before anything is touched.
public struct PreflightFacts: Hashable, Sendable {
    public var machine: VirtualMachine
    public var state: VMRunState
    public var owner: NodeName?
    public var source: NodeFacts
    public var destination: NodeFacts
    /// Whether the destination already owns a VM with this name.
    public var isOnDestination: Bool
    /// Whether another migration of this machine is under way.
    public var isMigrating: Bool
    /// What its QEMU was built with; nil when there is none.
    public var layout: HardwareLayout?
    /// The accelerator of the running VM. It can differ from the one that its node uses for new VMs.
    public var acceleration: Acceleration
    /// Whether the running VM has enlarged ``VirtioQueues``.
    public var hasEnlargedQueues: Bool
    /// The cluster's firewall rule sets.
    public var ruleSets: [RuleSetName: FirewallRuleSet]
    /// The memory of a running VM that has a minimum.
    public var dynamicMemory: DynamicMemoryStatus?

    public init(
        machine: VirtualMachine, state: VMRunState, owner: NodeName?, source: NodeFacts, destination: NodeFacts,
        isOnDestination: Bool, isMigrating: Bool, layout: HardwareLayout? = nil, acceleration: Acceleration? = nil,
        hasEnlargedQueues: Bool = false, ruleSets: [RuleSetName: FirewallRuleSet] = [:]
    ) {
        self.ruleSets = ruleSets
        self.hasEnlargedQueues = hasEnlargedQueues
        self.acceleration = acceleration ?? source.acceleration
        self.machine = machine
        self.state = state
        self.owner = owner
        self.source = source
        self.destination = destination
        self.isOnDestination = isOnDestination
        self.isMigrating = isMigrating
        self.layout = layout
    }
}

/// Memory a node keeps for itself: QEMU needs more than the guest's memory, and the host must not swap.
public let memoryReserveMiB = 128

/// Why a machine cannot go where it was ordered to; each a sentence. Empty when it may.
public func refusals(of order: MigrationOrder, given facts: PreflightFacts) -> [String] {
    var reasons: [String] = []
    let vm = order.vm
    let destination = order.destination
    if facts.source.node == destination {
        reasons.append("\(vm) is already on \(destination). Specify another node with --to.")
        return reasons
    }
    if !facts.machine.definition.canMigrate, facts.state != .stopped { return [VMDefinition.migrationRefusal(ofPassthroughVM: vm)] }
    if facts.isMigrating {
        reasons.append("\(vm) is already being migrated. Wait for the migration, or cancel it with: apus vm migrate \(vm) --cancel")
    }
    switch facts.state {
    // One that waits for its disk takes the refused requests along; the destination must see the disk, as always.
    case .running, .paused, .migrating, .ioError: break
    case .stopped: reasons.append("\(vm) is not running (stopped). Start it, or move it with: apus vm move \(vm)")
    default: reasons.append("\(vm) is not running (\(facts.state.rawValue)). Start it with: apus vm start \(vm)")
    }
    let definition = facts.machine.definition
    if facts.state == .ioError, let obstacle = definition.failedRequestObstacle { reasons.append(obstacle) }
    let guest = RunningGuest(
        host: facts.source.node, layout: facts.layout?.rawValue, acceleration: facts.acceleration, cpuVendor: facts.source.cpuVendor,
        hasEnlargedQueues: facts.hasEnlargedQueues)
    reasons += refusals(
        toRun: definition, as: guest, on: facts.destination, named: destination.rawValue, ruleSets: facts.ruleSets,
        assignedMiB: facts.dynamicMemory?.migrationMiB)
    if order.postCopy {
        for node in [facts.source, facts.destination] where !node.acceptsPostCopy {
            reasons.append(
                """
                \(node.node) does not allow post-copy, which needs QEMU 8.0 or later with access to /dev/userfaultfd. Migrate without \
                --post-copy, or run `sysctl vm.unprivileged_userfaultfd=1` on that node, which applies to all its users.
                """
            )
        }
    }
    for disk in facts.machine.neededDisks where !facts.destination.disks.contains(disk) {
        reasons.append("\(destination) cannot access shared disk \(disk). Check its storage connection with: apus disk list")
    }
    for volume in facts.destination.condition?.volumes ?? [] where facts.machine.neededDisks.contains(volume.disk) {
        guard let fault = volume.writeFault, fault.severity == .blocking else { continue }
        // The VM loses nothing if the volume is read-only on the source too.
        let onSource = facts.source.condition?.volumes.first { $0.disk == volume.disk }
        if onSource?.writeFault?.severity != .blocking { reasons.append("\(destination) \(fault.problem). \(fault.remedy)") }
    }
    if facts.isOnDestination {
        reasons.append("\(destination) already has a VM named \(vm).")
    }
    return reasons
}

/// The properties of a running guest that a migration must preserve.
public struct RunningGuest: Hashable, Sendable, Codable {
    public var host: NodeName
    /// The raw value of its ``HardwareLayout``.
    public var layout: Int?
    public var acceleration: Acceleration
    public var cpuVendor: String?
    /// Whether it has enlarged ``VirtioQueues``.
    public var hasEnlargedQueues: Bool?

    public init(host: NodeName, layout: Int?, acceleration: Acceleration, cpuVendor: String?, hasEnlargedQueues: Bool? = nil) {
        self.hasEnlargedQueues = hasEnlargedQueues
        (self.host, self.layout, self.acceleration, self.cpuVendor) = (host, layout, acceleration, cpuVendor)
    }
}

/// Why the QEMU, CPUs, memory or networks of a node do not suit a VM; empty if they do.
///
/// - Parameters:
///   - guest: nil if the VM boots on the node.
///   - ruleSets: The firewall rule sets of the node's cluster.
///   - assignedMiB: The size that a VM with dynamic memory needs; nil for its maximum.
public func refusals(
    toRun definition: VMDefinition, as guest: RunningGuest?, on node: NodeFacts, named destination: String,
    ruleSets: [RuleSetName: FirewallRuleSet] = [:], assignedMiB: Int? = nil
) -> [String] {
    let vm = definition.name
    var reasons: [String] = []
    if !node.machineTypes.contains(definition.machineType) {
        reasons.append(
            "QEMU \(node.qemuVersion) on \(destination) does not support machine type \(definition.machineType). "
                + "Install the same QEMU version as on the source node, or a newer one.")
    }
    if let shortage = node.deviceShortage(for: definition) { reasons.append("\(destination) \(shortage). See: apus device list") }
    if let layout = guest?.layout, !node.layouts.contains(layout) {
        reasons.append(unknownDevices(of: vm, on: destination))
    }
    if guest?.hasEnlargedQueues == true, VirtioQueues.areRejected(byQEMU: node.qemuVersion) {
        reasons.append(
            VirtioQueues.refusal(of: vm, on: destination, qemuVersion: node.qemuVersion)
                + " Stop the VM and start it on \(destination). This is needed only once.")
    }
    if let obstacle = node.cpuObstacle(for: definition) {
        let remedy =
            node.accelerationProblem == nil ? " Choose another node, or a CPU model that every node supports (cpu=best)." : ""
        reasons.append("\(destination) \(obstacle).\(remedy)")
    }
    if let guest, guest.acceleration == .kvm, node.acceleration == .kvm, let from = guest.cpuVendor,
        let to = node.cpuVendor, from != to
    {
        reasons.append(
            "\(guest.host) has \(from) CPUs and \(destination) has \(to) CPUs. A running VM cannot change its CPU vendor. "
                + "Stop the VM and start it on \(destination).")
    }
    if let guest, node.accelerationProblem == nil, !node.accelerations.contains(guest.acceleration) {
        reasons.append(
            "\(vm) runs with \(guest.acceleration.rawValue), and \(destination) runs VMs with \(node.acceleration.rawValue). "
                + "A running VM cannot change its accelerator. Stop the VM and start it on \(destination).")
    }
    let needed = definition.requiredMemoryMiB(assignedMiB: assignedMiB)
    if node.memoryCapacityMiB < needed + memoryReserveMiB {
        reasons.append(
            "\(destination) has \(node.memoryCapacityMiB) MiB of memory \(node.memoryCapacityAdjective), but \(vm) needs \(needed) MiB "
                + "and \(memoryReserveMiB) MiB are reserved for the host.")
    }
    reasons += Set(
        definition.interfaces.compactMap { adapter in
            let cure =
                adapter.network.map { "For details, run: apus network show \($0)" }
                ?? "Create the bridge and connect it to the same network."
            return node.lack(for: adapter).map { "\(destination) \($0). \(cure)" }
        }
    ).sorted()
    for facility in [HostFacility.firewall, .senderFilter] where facility.isNeeded(by: definition, ruleSets: ruleSets) {
        guard let fault = node.condition?.facilityFaults?[facility.rawValue], fault.severity == .blocking else { continue }
        reasons.append("\(destination) \(fault.problem). \(fault.remedy)")
    }
    return reasons
}

private func unknownDevices(of vm: VMName, on node: String) -> String {
    "\(node) does not support all devices that \(vm) was started with, because it runs an older version of Apus. Update Apus on \(node)."
}

/// What a destination looks at before it receives a machine.
public struct ArrivalFacts: Hashable, Sendable {
    public var node: NodeName
    /// Who owns the machine, as the destination reads it.
    public var record: OwnershipRecord
    /// Whether it has a machine of that name that does not come from the same source.
    public var holdsAnother: Bool
    /// The free and the reclaimable memory.
    public var memoryAvailableMiB: Int
    /// The size that a VM with dynamic memory arrives with; nil for its maximum.
    public var assignedMiB: Int?
    /// Files that the machine boots from and that the node does not have.
    public var missingFiles: [String]
    /// Whether it can build what the machine was booted with.
    public var knowsLayout: Bool

    public init(
        node: NodeName, record: OwnershipRecord, holdsAnother: Bool, memoryAvailableMiB: Int, missingFiles: [String], knowsLayout: Bool
    ) {
        self.node = node
        self.record = record
        self.holdsAnother = holdsAnother
        self.memoryAvailableMiB = memoryAvailableMiB
        self.missingFiles = missingFiles
        self.knowsLayout = knowsLayout
    }
}

/// Why a destination does not receive a machine; each a sentence. Empty when it does.
///
/// - Parameters:
///   - source: The node that sends it.
///   - epoch: Under which the source says to own it.
public func objections(
    to machine: VirtualMachine, from source: NodeName, under epoch: UInt64, given facts: ArrivalFacts
) -> [String] {
    let (vm, node, record) = (machine.name, facts.node, facts.record)
    var reasons: [String] = []
    if record.owner != source || record.epoch != epoch {
        reasons.append(
            "The ownership record shows that \(record.owner) owns \(vm) at epoch \(record.epoch), not \(source) at epoch \(epoch).")
    }
    if facts.holdsAnother { reasons.append("\(node) already has a VM named \(vm).") }
    let needed = machine.definition.requiredMemoryMiB(assignedMiB: facts.assignedMiB)
    if facts.memoryAvailableMiB < needed {
        reasons.append("\(node) has \(facts.memoryAvailableMiB) MiB of memory free, but \(vm) needs \(needed) MiB.")
    }
    if !facts.knowsLayout { reasons.append(unknownDevices(of: vm, on: node.rawValue)) }
    for file in facts.missingFiles {
        reasons.append(
            "\(node) has no file \(file), which \(vm) boots from. Copy the file to \(node), or install the package that provides it.")
    }
    return reasons
}

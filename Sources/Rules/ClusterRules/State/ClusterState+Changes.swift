import ClusterModel
import Foundation

/// What operators change of machines that are there.
extension ClusterState {
    mutating func planMachine(_ definition: VMDefinition?, of name: VMName, at place: CommandPlace) throws(CommandRejection) {
        let machine = try machine(name)
        if let definition {
            guard definition.id == machine.machine.definition.id, definition.name == name else { throw .machineChangesIdentity(name) }
            try checkImages(of: definition)
            try checkNetworks(of: definition, before: machine.machine.definition)
        }
        if let problem = definition.flatMap(machine.machine.definition.encryptionObstacle) { throw .invalidSetting(problem) }
        let definition = definition.map { keepingFiltered($0.matching(machine.machine.encryption), at: place) }
        let planned = definition == machine.machine.definition ? nil : definition
        guard planned != machine.planned else { return }
        try checkFaultTolerance(of: machine) { $0.planned = planned }
        machines[name]?.planned = planned
        recordEvent(planned == nil ? .vmChangesCleared : .vmChangesPending, node: machine.owner, vm: name, at: place)
    }

    mutating func renameMachine(
        _ name: VMName, to new: VMName, spelled spelling: DisplayName?, at place: CommandPlace
    ) throws(CommandRejection) {
        var machine = try machine(name)
        guard machine.desired == .stopped else { throw .machineNotStopped(name) }
        guard !machine.machine.isIncomplete else { throw .machineIncomplete(name) }
        guard machines[new] == nil else { throw .machineNameUsed(new) }
        machine.machine.definition.spelledName = SpelledName(new, as: spelling)
        machine.planned?.spelledName = SpelledName(new, as: spelling)
        machines[name] = nil
        machines[new] = machine
        recordNaming(of: new, at: place)
        recordHolder(machine.machine.definition.id, of: name, new)
        renameInBackups(name, to: new)
        renameInRehearsals(name, to: new)
        replaceDependency(name, with: new, at: place)
        recordEvent(.vmRenamed, node: machine.owner, vm: new, with: ["previousName": name.rawValue], at: place)
    }

    // MARK: Deleted machines

    mutating func shelveMachine(_ name: VMName, epoch: UInt64, at place: CommandPlace) throws(CommandRejection) {
        let machine = try machine(name)
        guard machine.epoch == epoch else { throw .staleEpoch(name, proposed: epoch, current: machine.epoch) }
        guard machine.desired == .stopped else { throw .machineNotStopped(name) }
        guard !machine.machine.isIncomplete else { throw .machineIncomplete(name) }
        try machine.requireNoSiteMove()
        machines[name] = nil
        leaseExtents(of: machine, at: place)
        var deleted = DeletedMachine(
            machine: machine.machine, epoch: epoch, policy: machine.policy, deletedAt: place.time, deletedBy: place.requestedBy)
        (deleted.savedState, deleted.snapshots) = (machine.savedState, machine.snapshots)
        deleted.replication = machine.replication
        deleted.formerReplication = machine.formerReplication
        deleted.demotions = machine.demotions
        deleted.awaitsFirstCopy = machine.awaitsFirstCopy
        deleted.uncommittedFailover = machine.uncommittedFailover
        deleted.generationID = machine.generationID
        deletedMachines = (deletedMachines ?? []) + [deleted]
        startRetentionPeriods(at: place)
        recordRelocations(afterDeleting: machine)
        recordEvent(
            .vmDeleted, node: machine.owner, vm: name, with: ["vmDisplayName": machine.machine.definition.displayName?.description],
            at: place)
        replaceDependency(name, with: nil, at: place)
    }

    mutating func restoreMachine(
        _ id: UUID, as name: VMName, spelled spelling: DisplayName?, owner: NodeID, macAddresses: [String: MACAddress],
        at place: CommandPlace
    ) throws(CommandRejection) {
        _ = try member(owner)
        guard let deleted = deletedMachines?.first(where: { $0.machine.definition.id == id }), !deleted.isDiscarded,
            deleted.epoch < .max
        else { throw .notRestorable }
        guard machines[name] == nil else { throw .machineNameUsed(name) }
        var machine = deleted.machine
        machine.definition.spelledName = SpelledName(name, as: spelling ?? machine.definition.displayName)
        var replaced: [String] = []
        for (index, interface) in deleted.machine.definition.interfaces.enumerated() {
            guard let mac = macAddresses[interface.name] else { continue }
            machine.definition.interfaces[index].mac = mac
            // cloud-init selects adapters by MAC address, and accepts the adapter's name in its place.
            let network = machine.definition.cloudInit?.network
            machine.definition.cloudInit?.network = network?.replacingOccurrences(
                of: interface.mac.description, with: interface.name, options: .caseInsensitive)
            replaced.append("\(interface.name)=\(mac)")
        }
        machine.definition.emptyDrives { !isInsertable($0) }
        try isolateIfCopy(&machine.definition, of: deleted, at: place)
        machines[name] = ClusterMachine(machine: machine, owner: owner, epoch: deleted.epoch + 1, desired: .stopped, policy: deleted.policy)
        recordNaming(of: name, at: place)
        recordHolder(id, of: name)
        keepInBackups(deleted.machine.definition, as: name)
        machines[name]?.snapshots = deleted.snapshots
        machines[name]?.replication = deleted.replication
        trackUndeletion(of: name, from: deleted)
        machines[name]?.demotions = deleted.demotions
        machines[name]?.awaitsFirstCopy = deleted.awaitsFirstCopy
        machines[name]?.uncommittedFailover = deleted.uncommittedFailover
        keepGenerationID(deleted.generationID, of: name, at: place)
        if deleted.savedState?.changedHardware(in: machine.definition).isEmpty == true { machines[name]?.savedState = deleted.savedState }
        dropDeletedMachines { $0.machine.definition.id == id }
        recordEvent(.vmUndeleted, node: owner, vm: name, with: ["macAddresses": replaced.isEmpty ? nil : replaced.eventField], at: place)
    }

    /// - Parameter isExpired: Whether no request has named the VM.
    mutating func discardMachine(_ id: UUID, isExpired: Bool = false, at place: CommandPlace) throws(CommandRejection) {
        guard let index = deletedMachines?.firstIndex(where: { $0.machine.definition.id == id }), let deleted = deletedMachines?[index]
        else { throw .notRestorable }
        deletedMachines?[index].isDiscarded = true
        guard hasLevel(Self.safeDefaultsLevel), !deleted.isDiscarded else { return }
        let fields = ["id": id.uuidString.lowercased(), "expired": isExpired ? "true" : nil]
        recordEvent(.vmPurged, vm: deleted.machine.name, with: fields, at: place)
    }

    mutating func dropDeletedMachines(where isGone: (DeletedMachine) -> Bool) {
        scheduleDiscard(of: (deletedMachines ?? []).filter(isGone).flatMap(\.machine.allExtents))
        deletedMachines?.removeAll(where: isGone)
        if deletedMachines?.isEmpty == true { deletedMachines = nil }
    }
}

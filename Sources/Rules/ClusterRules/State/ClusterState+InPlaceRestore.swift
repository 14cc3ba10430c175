import ClusterModel
import Foundation

/// An in-place restore exchanges the disks of two VMs in one log entry. The restored VM keeps its UUID, and with it all its protection.
extension ClusterState {
    /// Throws unless the disks of a VM can be replaced once it is stopped.
    public func checkInPlaceRestore(of name: VMName) throws(CommandRejection) {
        let vm = try machine(name)
        guard hasLevel(Self.hardwareLevel) else {
            throw .invalidSetting("An in-place restore needs the same version of Apus on all nodes. Restore the backup as a new VM.")
        }
        guard !vm.machine.isIncomplete else { throw .machineIncomplete(name) }
        try vm.requireNoSiteMove()
        guard (vm.replication?.role ?? .primary) == .primary else {
            throw .invalidSetting("\(name) is a replica or a test copy. Restore the VM at its primary site, or restore it as a new VM.")
        }
        guard vm.uncommittedFailover == nil else {
            throw .invalidSetting("The failover of \(name) is not committed. Commit it first with: apus replica commit \(name)")
        }
        guard vm.machine.moves == nil else { throw .invalidSetting("The disks of \(name) are being moved. Try again after the move.") }
        guard vm.machine.erasure == nil else { throw .invalidSetting("The previous disks of \(name) are being erased. Try again later.") }
    }

    mutating func restoreInPlace(
        _ definition: VMDefinition, from stagingID: UUID, note: String, at place: CommandPlace
    ) throws(CommandRejection) {
        let name = definition.name
        let old = try machine(name)
        guard old.machine.definition.id == definition.id, stagingID != definition.id else { throw .machineChangesIdentity(name) }
        guard let staging = machine(withID: stagingID), staging.owner == old.owner, staging.machine.definition.disks == definition.disks
        else { throw .invalidSetting("The restored disks of \(name) were deleted, changed or moved to another node.") }
        for vm in [old, staging] {
            try checkInPlaceRestore(of: vm.name)
            guard vm.desired == .stopped else { throw .machineNotStopped(vm.name) }
        }
        // The VM keeps its journal, so all allocations must have one format.
        guard staging.machine.encryption == old.machine.encryption else {
            throw .invalidSetting("The encryption of \(name) changed during the restore. Restore the backup again.")
        }
        try checkImages(of: definition)
        try checkNetworks(of: definition, before: old.machine.definition)

        // An ownership record contains the UUID of its VM, so each slot stays with its UUID.
        var (restored, replaced) = (staging.machine, old.machine)
        (restored.definition, restored.ownershipSlot) = (definition.matching(restored.encryption), old.machine.ownershipSlot)
        (replaced.definition.id, replaced.ownershipSlot) = (stagingID, staging.machine.ownershipSlot)
        // The journal belongs to the replication, which continues.
        restored.place(VirtualMachine.journalName, at: old.machine.extents(of: VirtualMachine.journalName))
        replaced.place(VirtualMachine.journalName, at: [])
        (restored.hasJournal, replaced.hasJournal) = (old.machine.hasJournal, false)

        var deleted = DeletedMachine(
            machine: replaced, epoch: staging.epoch, policy: old.policy, deletedAt: place.time, deletedBy: place.requestedBy)
        (deleted.savedState, deleted.snapshots) = (old.savedState, old.snapshots)
        if hasLevel(Self.consoleLevel) { deleted.isReplacedByRestore = true }
        if hasLevel(Self.safeDefaultsLevel) { deleted.originalID = definition.id }
        deletedMachines = (deletedMachines ?? []) + [deleted]
        startRetentionPeriods(at: place)
        var new = old
        (new.machine, new.planned, new.savedState, new.snapshots, new.balloon) = (restored, nil, nil, nil, nil)
        machines[name] = new
        machines[staging.name] = nil
        leaseExtents(of: old, keeping: restored.allExtents, at: place)
        leaseExtents(of: staging, at: place)
        replaceDependency(staging.name, with: nil, at: place)
        renewGenerationID(of: name, at: place)
        recordEvent(.vmNote, node: old.owner, vm: name, with: ["text": note], at: place)
    }
}

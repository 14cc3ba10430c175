import ClusterModel

extension VMOperation {
    /// Completes the sentence "web1 is …" while the operation holds the lock.
    public var progressText: String {
        switch self {
        case .start, .restartAfterCrash: "being started"
        case .restart: "being restarted"
        case .shutDown, .hostShutdown, .clusterShutdown: "being shut down"
        case .powerOff: "being powered off"
        case .failover: "being failed over"
        case .save: "being saved"
        case .migrate, .moveToSite, .drain, .rescue: "being prepared for migration"
        case .change, .editTemplate, .editMetadata, .snapshot, .control: "being changed"
        case .clone, .backUp, .moveDisks, .convertDisks, .replicate: "being copied"
        case .replaceQEMU: "being moved to a new QEMU process"
        case .delete: "being deleted"
        case .create: "being created"
        case .growDisk: "running out of space on a thin disk"
        case .resizeMemory: "being resized"
        case .buildStandby: "being copied to its standby"
        case .reconcile, .step: "being reconciled"
        }
    }
}

extension VMActivity {
    /// Completes the phrase "the … of web1".
    public var noun: String {
        switch self {
        case .shortOperation: "current operation"
        case .creation: "creation"
        case .saving: "save"
        case .backup: "backup"
        case .scheduledBackup: "scheduled backup"
        case .clone: "cloning"
        case .diskMove: "disk move"
        case .conversion: "disk conversion"
        case .zeroing: "disk zeroing"
        case .migration: "migration"
        case .siteMove: "site move"
        case .handover: "handover"
        case .importing: "import"
        case .liveRestore: "live restore"
        case .standby: "replica role"
        case .interruptedRevert: "interrupted revert"
        case .template: "template role"
        case .passthrough: "passthrough"
        case .checkpointing: "fault tolerance"
        }
    }

    /// Explains why the activity keeps an operation from running, and what to do.
    public func obstacle(to operation: VMOperation, on vm: VMName) -> String {
        switch self {
        case .shortOperation, .creation, .saving, .backup, .scheduledBackup, .clone, .diskMove, .conversion, .zeroing:
            "The \(noun) of \(vm) is in progress. Wait for it, or find it in `apus tasks` and cancel it with: apus task cancel ID"
        case .migration where operation.admission(during: self) == .cancel:
            "\(vm) is being migrated, and it is too late to cancel the migration. Try again when it has finished."
        case .migration:
            "\(vm) is \(operation.beginsMigration ? "already " : "")being migrated. "
                + "Wait for the migration, or cancel it with: apus vm migrate \(vm) --cancel"
        case .siteMove: "\(vm) is being moved between sites. Wait, or cancel the move with: apus vm migrate \(vm) --cancel"
        case .handover: "\(vm) is being transferred between nodes or sites. Try again when the transfer has finished."
        case .liveRestore:
            "\(vm) cannot be migrated, changed or copied until its disks are fully restored from the backup. "
                + "The restore continues only while the VM is running. See: apus vm show \(vm)"
        case .importing: "\(vm) cannot be used until its import is complete. See: apus import show \(vm)"
        case .standby: "\(vm) belongs to the other site. Run the command there."
        case .interruptedRevert: "A revert of \(vm) was interrupted. Complete it with: apus vm start \(vm)"
        case .template where operation == .start: VMDefinition.startRefusal(ofTemplate: vm)
        case .template: VMDefinition.templateRefusal(of: vm, "it cannot run or change")
        case .passthrough where operation == .replaceQEMU:
            VMDefinition.passthroughRefusal(of: vm, "move to a new QEMU process") + " Restart it instead: apus vm restart \(vm)"
        case .passthrough: VMDefinition.migrationRefusal(ofPassthroughVM: vm)
        case .checkpointing where operation == .replaceQEMU:
            "\(vm) is fault-tolerant, so it cannot move to a new QEMU process. Migrate it instead: apus vm migrate \(vm)"
        case .checkpointing where operation == .moveDisks || operation == .convertDisks:
            "The disks of \(vm) cannot be moved or converted while it runs with fault tolerance. Stop it first: apus vm stop \(vm)"
        case .checkpointing:
            "The fault tolerance of \(vm) does not allow this operation. To disable it, run: apus vm set \(vm) faultTolerance=no"
        }
    }
}

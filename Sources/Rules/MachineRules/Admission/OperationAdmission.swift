/// What happens to an operation that meets an activity on the same VM.
public enum OperationAdmission: Hashable, Sendable {
    /// The operation runs beside the activity.
    case run
    /// The operation runs after the activity. A request fails if that takes too long.
    case wait
    /// The operation fails at once.
    case refuse
    /// The operation completes the interrupted activity, and then runs.
    case finishFirst
    /// The operation cancels the activity, and then runs.
    case cancel
    /// The operation waits until the log has dropped the standby, and then runs. The node builds a new standby afterwards.
    case suspend
}

extension VMOperation {
    /// The admission rule (decision 0060). No switch has a default, so every new operation or activity needs all its cells.
    public func admission(during activity: VMActivity) -> OperationAdmission {
        switch self {
        case .start:
            switch activity {
            case .liveRestore: .run
            case .shortOperation, .creation, .saving, .backup, .scheduledBackup, .clone, .diskMove, .conversion, .zeroing: .wait
            case .migration, .siteMove, .handover, .standby, .template, .importing: .refuse
            case .interruptedRevert: .finishFirst
            case .passthrough: .run
            case .checkpointing: .run
            }
        case .restart:
            switch activity {
            case .liveRestore, .interruptedRevert: .run
            case .shortOperation, .creation, .saving, .backup, .scheduledBackup, .clone, .diskMove, .conversion, .zeroing: .wait
            case .migration, .siteMove, .handover, .standby, .template, .importing: .refuse
            case .passthrough: .run
            case .checkpointing: .suspend
            }
        case .control:
            switch activity {
            case .backup, .scheduledBackup, .clone, .diskMove, .zeroing, .liveRestore, .interruptedRevert: .run
            case .shortOperation, .creation, .saving, .conversion: .wait
            case .migration, .siteMove, .handover, .standby, .template, .importing: .refuse
            case .passthrough: .run
            case .checkpointing: .run
            }
        case .shutDown:
            switch activity {
            case .liveRestore, .standby, .interruptedRevert, .template: .run
            case .shortOperation, .creation, .saving: .wait
            case .handover, .importing: .refuse
            case .backup, .scheduledBackup, .clone, .diskMove, .conversion, .zeroing, .migration, .siteMove: .cancel
            case .passthrough: .run
            case .checkpointing: .suspend
            }
        case .powerOff:
            switch activity {
            case .liveRestore, .standby, .interruptedRevert, .template: .run
            case .creation: .wait
            case .handover, .importing: .refuse
            case .shortOperation, .saving, .backup, .scheduledBackup, .clone, .diskMove, .conversion, .zeroing, .migration, .siteMove:
                .cancel
            case .passthrough: .run
            case .checkpointing: .cancel
            }
        case .save, .moveDisks:
            switch activity {
            case .standby, .interruptedRevert, .template: .run
            case .shortOperation, .creation, .saving, .backup, .scheduledBackup, .clone, .diskMove, .conversion, .zeroing: .wait
            case .migration, .siteMove, .handover, .liveRestore, .importing: .refuse
            case .passthrough: self == .save ? .refuse : .run
            case .checkpointing: self == .moveDisks ? .refuse : .suspend
            }
        case .migrate, .moveToSite, .change, .editTemplate, .snapshot, .clone, .backUp:
            switch activity {
            case .shortOperation, .creation, .saving, .backup, .scheduledBackup, .clone, .diskMove, .conversion, .zeroing: .wait
            case .migration, .siteMove, .handover, .liveRestore, .standby, .importing: .refuse
            case .interruptedRevert: .finishFirst
            case .template: self == .change || self == .snapshot ? .refuse : .run
            case .passthrough: self == .migrate ? .refuse : .run
            case .checkpointing: self == .moveToSite ? .refuse : .suspend
            }
        case .editMetadata: activity == .checkpointing ? .run : VMOperation.editTemplate.admission(during: activity)
        case .replaceQEMU:
            switch activity {
            case .interruptedRevert: .run
            case .shortOperation, .creation, .saving, .backup, .scheduledBackup, .clone, .diskMove, .conversion, .zeroing: .wait
            case .migration, .siteMove, .handover, .liveRestore, .standby, .template, .importing: .refuse
            case .passthrough: .refuse
            case .checkpointing: .refuse
            }
        case .convertDisks:
            switch activity {
            case .standby, .template: .run
            case .shortOperation, .creation, .saving, .backup, .scheduledBackup, .clone, .diskMove, .conversion, .zeroing: .wait
            case .migration, .siteMove, .handover, .liveRestore, .importing: .refuse
            case .interruptedRevert: .finishFirst
            case .passthrough: .run
            case .checkpointing: .refuse
            }
        case .delete:
            switch activity {
            case .liveRestore, .standby, .interruptedRevert, .template: .run
            case .shortOperation, .saving, .backup, .scheduledBackup, .clone, .diskMove, .conversion, .zeroing: .wait
            case .migration, .siteMove, .handover: .refuse
            case .creation, .importing: .cancel
            case .passthrough: .run
            case .checkpointing: .suspend
            }
        case .replicate:
            switch activity {
            case .backup, .scheduledBackup, .clone, .diskMove, .conversion, .zeroing, .template: .run
            case .shortOperation, .creation, .saving, .migration, .siteMove, .handover, .interruptedRevert: .wait
            case .liveRestore, .standby, .importing: .refuse
            case .passthrough: .run
            case .checkpointing: .refuse
            }
        case .growDisk:
            switch activity {
            case .backup, .scheduledBackup, .clone, .zeroing, .siteMove, .liveRestore, .standby, .interruptedRevert, .template, .importing:
                .run
            case .shortOperation, .creation, .saving, .migration, .handover: .wait
            // The new location has only the space that the disk had when the copy began.
            case .diskMove, .conversion: .cancel
            case .passthrough: .run
            case .checkpointing: .run
            }
        case .resizeMemory:
            switch activity {
            case .backup, .scheduledBackup, .clone, .diskMove, .conversion, .zeroing, .liveRestore, .standby, .interruptedRevert, .template:
                .run
            case .importing: .refuse
            // Memory images and migrations record the assigned size.
            case .shortOperation, .creation, .saving, .migration, .siteMove, .handover: .wait
            case .passthrough: .run
            case .checkpointing: .run
            }
        case .restartAfterCrash:
            switch activity {
            case .siteMove, .liveRestore: .run
            case .shortOperation, .creation, .saving, .migration, .handover: .wait
            case .standby, .template, .importing: .refuse
            case .interruptedRevert: .finishFirst
            case .backup, .scheduledBackup, .clone, .diskMove, .conversion, .zeroing: .cancel
            case .passthrough: .run
            case .checkpointing: .suspend
            }
        case .drain:
            switch activity {
            case .standby, .interruptedRevert, .template, .importing: .run
            case .shortOperation, .creation, .saving, .backup, .clone, .diskMove, .conversion, .zeroing, .migration, .siteMove, .handover,
                .liveRestore:
                .wait
            // The plan repeats the backup on the next node.
            case .scheduledBackup: .cancel
            case .passthrough: .run
            case .checkpointing: .suspend
            }
        case .rescue:
            switch activity {
            case .interruptedRevert, .template: .run
            case .shortOperation, .creation, .saving: .wait
            case .migration, .siteMove, .handover, .liveRestore, .standby, .importing: .refuse
            case .backup, .scheduledBackup, .clone, .diskMove, .conversion, .zeroing: .cancel
            case .passthrough: .refuse
            case .checkpointing: .suspend
            }
        case .hostShutdown:
            switch activity {
            case .creation, .liveRestore, .standby, .interruptedRevert, .template, .importing: .run
            case .shortOperation, .saving, .migration, .handover: .wait
            case .backup, .scheduledBackup, .clone, .diskMove, .conversion, .zeroing, .siteMove: .cancel
            case .passthrough: .run
            case .checkpointing: .suspend
            }
        case .clusterShutdown:
            switch activity {
            case .creation, .liveRestore, .standby, .interruptedRevert, .template, .importing: .run
            case .saving, .handover: .wait
            case .shortOperation, .backup, .scheduledBackup, .clone, .diskMove, .conversion, .zeroing, .migration, .siteMove: .cancel
            case .passthrough: .run
            case .checkpointing: .suspend
            }
        case .failover:
            switch activity {
            case .migration, .siteMove, .handover, .liveRestore, .standby, .interruptedRevert, .template, .importing: .run
            case .creation: .wait
            case .shortOperation, .saving, .backup, .scheduledBackup, .clone, .diskMove, .conversion, .zeroing: .cancel
            case .passthrough: .run
            case .checkpointing: .cancel
            }
        case .buildStandby:
            switch activity {
            case .shortOperation, .creation, .saving, .backup, .scheduledBackup, .clone, .diskMove, .conversion, .zeroing: .wait
            case .migration, .siteMove, .handover, .liveRestore, .interruptedRevert: .wait
            case .standby, .template, .importing, .passthrough: .refuse
            case .checkpointing: .run
            }
        case .reconcile:
            switch activity {
            case .backup, .scheduledBackup, .clone, .diskMove, .conversion, .zeroing, .migration, .siteMove, .handover, .liveRestore,
                .standby, .interruptedRevert, .template, .importing:
                .run
            case .shortOperation, .creation, .saving: .wait
            case .passthrough: .run
            case .checkpointing: .run
            }
        case .create, .step:
            switch activity {
            case .migration, .siteMove, .handover, .liveRestore, .standby, .interruptedRevert, .template, .importing: .run
            case .shortOperation, .creation, .saving, .backup, .scheduledBackup, .clone, .diskMove, .conversion, .zeroing: .wait
            case .passthrough: .run
            case .checkpointing: .run
            }
        }
    }
}

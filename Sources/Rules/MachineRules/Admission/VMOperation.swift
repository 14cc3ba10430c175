/// Something that a user or the node wants to do to a VM. ``admission(during:)`` decides whether it may begin.
public enum VMOperation: Hashable, Sendable, CaseIterable {
    // Requests of users.
    case start, restart, shutDown, powerOff, save, migrate, moveToSite, change, snapshot, clone, backUp, moveDisks, convertDisks, delete
    /// Pauses, resumes or resets the guest.
    case control
    /// Changes the name, description, tags or cloud-init settings of a template, or converts it to a VM.
    case editTemplate
    /// Changes only the policy or settings that QEMU does not use, such as tags, of a VM that has a standby.
    case editMetadata
    /// Moves the running guest to a new QEMU process on the same node.
    case replaceQEMU

    // Work of the node.
    case create, replicate, growDisk, restartAfterCrash
    /// Changes the assigned size of a VM with dynamic memory.
    case resizeMemory
    /// Begins the checkpoints of a fault-tolerant VM to a new standby.
    case buildStandby
    /// Migrates the VM off a node that is drained for maintenance.
    case drain
    /// Migrates a guest that is paused by I/O errors.
    case rescue
    case hostShutdown, clusterShutdown
    /// Powers off a VM that another node or site takes over, or promotes a replica.
    case failover
    /// Compares the VM with the log and with its QEMU.
    case reconcile
    /// A cleanup, or one step of a migration or of replication that was admitted before.
    case step

    /// What other operations meet while this one holds the lock, unless it begins a bulk copy.
    public var activity: VMActivity {
        switch self {
        case .create: .creation
        case .save: .saving
        case .resizeMemory, .buildStandby: .shortOperation
        case .start, .restart, .shutDown, .powerOff, .migrate, .moveToSite, .change, .editTemplate, .snapshot, .clone, .backUp, .moveDisks,
            .convertDisks,
            .delete, .control, .replicate, .growDisk, .restartAfterCrash, .drain, .rescue, .hostShutdown, .clusterShutdown, .failover,
            .reconcile, .step, .replaceQEMU, .editMetadata:
            .shortOperation
        }
    }

    /// What an operation needs from the VM's QEMU and disks.
    public enum Access: Comparable, Sendable {
        /// It must also work if QEMU does not respond.
        case nothing
        /// It needs the monitor.
        case monitor
        /// It also needs a QEMU without the remains of a disk copy.
        case process
        /// It also needs disks that no memory transfer has left inactive.
        case disks
        /// It also writes to the disks of a stopped VM.
        case diskContent
    }

    /// What the controller must establish before the operation runs.
    public var access: Access {
        switch self {
        case .powerOff, .create, .replicate, .growDisk, .restartAfterCrash, .hostShutdown, .clusterShutdown, .failover, .reconcile, .step:
            .nothing
        case .control, .resizeMemory, .editMetadata: .monitor
        case .start, .restart, .shutDown, .delete: .process
        case .migrate, .moveToSite, .drain, .rescue, .clone, .backUp, .moveDisks, .convertDisks, .replaceQEMU, .buildStandby: .disks
        case .save, .change, .editTemplate, .snapshot: .diskContent
        }
    }

    /// Whether the operation goes to the front of the queue.
    public var isUrgent: Bool { admission(during: .shortOperation) == .cancel }
    /// Whether the node repeats the operation all the time, so that the VM does not count as busy.
    public var isPeriodic: Bool { self == .reconcile || self == .replicate || self == .resizeMemory }
    /// Whether the operation begins a migration to another node or site.
    public var beginsMigration: Bool { [.migrate, .moveToSite, .drain, .rescue].contains(self) }
}

/// What is happening to a VM when an operation arrives.
public enum VMActivity: Hashable, Sendable, CaseIterable {
    // Holders of the operation lock.
    /// An operation without a bulk copy, such as a start, a graceful shutdown or a snapshot.
    case shortOperation
    case creation, saving

    // Bulk copies, which hold the lock for hours and can be canceled.
    case backup, scheduledBackup, clone, diskMove, conversion
    /// Zeroing the space of a new or larger thick disk.
    case zeroing

    // Conditions that outlast the lock.
    case migration, siteMove
    /// The VM is arriving from another node or site, or has just left this node.
    case handover
    /// The VM reads parts of its disks from a backup.
    case liveRestore
    /// The VM is a replica, or the other site has taken it over.
    case standby
    /// Only some disks have been reverted to a snapshot.
    case interruptedRevert
    /// An import from another host fills the disks. The source VM may still be running.
    case importing
    /// The VM is a template.
    case template
    /// The running guest has PCI or USB devices of the host, whose state cannot be transferred.
    case passthrough
    /// The guest runs with fault tolerance, whether or not it has a standby at the moment.
    case checkpointing

    /// Whether the activity holds the lock for as long as it takes to read or write whole disks.
    public var isBulkCopy: Bool { isReadOnlyCopy || [.diskMove, .conversion, .zeroing].contains(self) }
    /// Whether the activity is a bulk copy that changes neither the VM's disks nor its definition.
    public var isReadOnlyCopy: Bool { [.backup, .scheduledBackup, .clone].contains(self) }
}

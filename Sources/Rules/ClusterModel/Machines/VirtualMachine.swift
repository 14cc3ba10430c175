import Foundation

/// A machine as the cluster keeps it: its definition, and where its disks and its ownership record lie.
public struct VirtualMachine: Hashable, Sendable, Codable {
    public var definition: VMDefinition
    /// First extent of each disk, by disk name. Most disks have only one extent.
    public var extents: [String: Extent]
    /// Additional extents of disks that have grown.
    public var moreExtents: [String: [Extent]]?
    /// Detached disks, which keep their data.
    public var detached: [VMDisk]?
    /// Extent of the UEFI variables. Only for a UEFI VM.
    public var firmwareVariables: Extent?
    /// True until a change to UEFI has written the initial variables.
    ///
    /// Until then, ``firmwareVariables`` can contain the variables and the TPM state of another VM.
    @OmittedIfFalse public var needsInitialVariables = false
    /// Location of the ownership record, which names the node that is allowed to run the VM.
    public var ownershipSlot: OwnershipSlot
    /// True while the VM is being created or deleted. Otherwise absent.
    ///
    /// The VM's space is allocated, its disk contents are invalid, and it cannot start.
    @OmittedIfFalse public var isIncomplete = false
    /// Snapshot that the disks are being reverted to.
    ///
    /// Some disks may be reverted already.
    public var reverting: SnapshotName?
    /// Snapshot that is being created or deleted and cannot be used.
    ///
    /// Only some disks may have it, and its remains are removed.
    public var partialSnapshot: SnapshotName?
    /// Disks that are being moved to another volume, by disk name.
    public var moves: [String: DiskMove]?
    /// Backup that supplies the data that has not been restored to the disks yet.
    public var origin: BackupOrigin?
    /// Whether the VM has a journal with recovery points of replication.
    ///
    /// True once the extents named ``journalName`` hold a formatted journal.
    @OmittedIfFalse public var hasJournal = false
    /// Devices that the guest was asked to release. They stay in the definition until the guest releases them. Requires configuration level
    /// 22.
    ///
    /// A device leaves the definition when QEMU has removed it.
    public var pendingRemovals: [VMDevice]?
    /// Present if each allocation of the VM is a LUKS container.
    public var encryption: VMEncryption?
    /// Previous disks of an encrypted VM that are being erased.
    public var erasure: PlaintextErasure?

    public init(
        definition: VMDefinition, extents: [String: Extent], moreExtents: [String: [Extent]]? = nil, detached: [VMDisk]? = nil,
        firmwareVariables: Extent?, ownershipSlot: OwnershipSlot, isIncomplete: Bool = false
    ) {
        self.moreExtents = moreExtents
        self.detached = detached
        self.definition = definition
        self.extents = extents
        self.firmwareVariables = firmwareVariables
        self.ownershipSlot = ownershipSlot
        self.isIncomplete = isIncomplete
    }
    public var name: VMName { definition.name }

    /// The room of a disk, from its beginning. There may be more than its definition counts: room that it is about to get.
    /// ``firmwareVariablesName`` selects the UEFI variables.
    public func extents(of disk: String) -> [Extent] {
        let first = disk == Self.firmwareVariablesName ? firmwareVariables : extents[disk]
        return (first.map { [$0] } ?? []) + (moreExtents?[disk] ?? [])
    }

    /// The names of its disks on a volume, including detached disks and the UEFI variables.
    public func diskNames(on volume: DiskID) -> [String] {
        (extents.keys.sorted() + [Self.firmwareVariablesName]).filter { extents(of: $0).first?.disk == volume }
    }

    /// Sets the location of a disk, or of the UEFI variables.
    public mutating func place(_ disk: String, at new: [Extent]) {
        if disk == Self.firmwareVariablesName { firmwareVariables = new.first } else { extents[disk] = new.first }
        var more = moreExtents ?? [:]
        more[disk] = new.count > 1 ? Array(new.dropFirst()) : nil
        moreExtents = more.isEmpty ? nil : more
    }

    /// What a disk has on its volume, in bytes; of a thin one that is less than its size. A LUKS header does not count.
    public func room(of disk: String) -> UInt64 { location(of: disk).payloadByteCount }

    /// All that it has on shared disks, with the names that volumes show: `MACHINE/DISK`. First those of its disks, in their order.
    public var namedExtents: [NamedExtent] {
        let disks = definition.disks.map(\.name)
        let others = extents.count > disks.count ? extents.keys.filter { !disks.contains($0) }.sorted() : []
        return (disks + others + [Self.firmwareVariablesName]).flatMap { disk in
            (extents(of: disk) + (moves?[disk]?.extents ?? [])).map { NamedExtent(name: Self.extentName(name, disk), extent: $0) }
        } + (erasure?.extents ?? [])
    }
    /// Every shared disk that it cannot run without, in order. Room that it is about to get or to give back may lie on others.
    public var neededDisks: [DiskID] {
        Set(extents.values.map(\.disk) + [firmwareVariables?.disk, ownershipSlot.disk].compactMap { $0 }).sorted()
    }
    /// What a disk is called on its volume.
    public static func extentName(_ machine: VMName, _ disk: String) -> String {
        let length = NamedExtent.maximumNameLength - 1 - disk.utf8.count
        // Existing volumes have these names without a hash.
        let isCut = disk.hasPrefix(MemoryImage.extentPrefix) || disk == journalName
        return "\(isCut ? String(machine.rawValue.prefix(max(length, 1))) : NamedExtent.shortened(machine.rawValue, to: length))/\(disk)"
    }
    /// The disk part of the extent that holds UEFI variables; no disk may be called so.
    public static let firmwareVariablesName = "uefi-variables"

    /// The key of the extents with the recovery points of a replica. Disk names cannot contain a period.
    public static let journalName = "replica.journal"

    /// The sizes of the disks that replication transfers, by name. The UEFI variables and the TPM state count as one disk.
    public var replicatedDisks: [String: UInt64] {
        var sizes = Dictionary(definition.disks.map { ($0.name, $0.byteCount) }) { first, _ in first }
        if definition.firmware == .uefi { sizes[Self.firmwareVariablesName] = firmwareVariablesByteCount }
        return sizes
    }
}

/// A disk on its way from one volume to another: besides its own room it has this.
public struct DiskMove: Hashable, Sendable, Codable {
    /// Destination extents, or the source extents when the copy is complete.
    public var extents: [Extent]
    /// Whether all data is on the new volume.
    ///
    /// If true, ``VirtualMachine/extents(of:)`` returns the new extents, and ``extents`` are to be freed.
    public var isDone: Bool
    /// Encryption of the data in the extents. Absent if it is not encrypted.
    public var encryption: VMEncryption?
    public init(extents: [Extent], isDone: Bool = false, encryption: VMEncryption? = nil) {
        self.encryption = encryption
        self.extents = extents
        self.isDone = isDone
    }
}

extension VirtualMachine {
    /// The same once disks have arrived on their new volume. A change of ``encryption`` must include all ``allocationNames``.
    public func completing(_ disks: some Sequence<String>) -> VirtualMachine {
        var copy = self
        for disk in disks {
            guard let move = moves?[disk], !move.isDone, !move.extents.isEmpty else { continue }
            copy.moves?[disk] = DiskMove(extents: extents(of: disk), isDone: true, encryption: encryption)
            copy.place(disk, at: move.extents)
            (copy.encryption, copy.definition) = (move.encryption, copy.definition.matching(move.encryption))
        }
        return copy
    }
}

/// What a machine is doing, as its owner sees it.
public enum VMRunState: String, Hashable, Sendable, Codable, CaseIterable {
    case stopped
    case starting
    case running
    case paused
    /// A disk refused a write or read; QEMU holds the request and the guest waits (`werror=stop`).
    case ioError = "io-error"
    /// Being moved away; runs here until ownership is committed.
    case migrating
    /// Being received; does not run here yet.
    case incoming
    /// Its QEMU ended unexpectedly and the crash policy says to leave it.
    case crashed
    /// Its memory was lost on the way (post-copy); the disk is intact.
    case lost
    /// The owner does not answer, or the shared disk cannot be read.
    case unknown
}

/// A line of `apus vm list`.
public struct VMStatus: Hashable, Sendable, Codable {
    public var machine: VirtualMachine
    public var state: VMRunState
    /// Node that is allowed to run the VM, according to the ownership record.
    public var owner: NodeName?
    /// `isolated` or `down` if the owner is not in the cluster; otherwise nil. VMs keep running on an isolated node.
    public var ownerState: NodeState?
    /// Failed node from which the VM is failing over. Absent once the guest runs.
    public var failoverSource: NodeName?
    /// Counter of ownership changes.
    public var epoch: UInt64
    public var processID: Int32?
    /// Time of the saved state that the next start continues from. The state of a saved VM is `stopped`.
    public var savedAt: Date?
    /// True if a user has paused the VM. Otherwise absent.
    public var isPausedByUser: Bool?
    /// What the running guest reports. The guest controls these values, so treat them as untrusted.
    public var guest: GuestInfo?
    /// Shutdown and thaw requests that the guest has not completed.
    public var guestRequests: GuestRequests?
    /// Memory of a running VM that has a minimum. Otherwise absent.
    public var dynamicMemory: DynamicMemoryStatus?
    /// Smallest memory size with which the next start or failover can run a VM that has a minimum. Otherwise absent.
    public var startupMemoryMiB: Int?
    /// PCI and USB devices that the running VM holds. Absent for none.
    public var devices: [AssignedDevice]?
    /// Standby and checkpoints of a running VM that is fault-tolerant. Otherwise absent.
    public var faultTolerance: FaultToleranceStatus?
    /// Reason for the current state.
    public var note: String?
    /// High availability policy. Absent for the default policy, or if unknown.
    public var policy: MachinePolicy?
    /// The revision of the policy.
    public var policyRevision: Revision?
    /// Definition that takes effect at the next start.
    public var planned: VMDefinition?
    /// Point in time of the newest backup that a backup plan created.
    public var backedUpAt: Date?
    /// When the VM got its name. Earlier events and tasks with that name are about another VM. Absent if unknown.
    public var namedAt: Date?
    /// Role in replication. Absent if the VM has no counterpart at another site.
    public var replication: ReplicationSummary?
    /// Set until the failover to this site is committed.
    public var uncommittedFailover: UncommittedFailover?
    /// VM generation ID. It changes when the VM is rolled back or copied. Absent if the guest has no such device.
    public var generationID: UUID?
    /// True if the running VM cannot migrate to QEMU 11.1 or later without a restart. Otherwise absent.
    ///
    /// See ``VirtioQueues``.
    public var hasEnlargedQueues: Bool?
    /// True if the definition has Secure Boot and the firmware does not enforce it. Otherwise absent.
    ///
    /// This ends when the VM is stopped, or at its next boot.
    @OmittedIfFalse public var isSecureBootInactive = false
    /// The QEMU process of the VM. Absent if the VM has none.
    public var qemu: QEMUStatus?
    /// When the running VM was started, restarted or reset. A migration does not change it. Absent if unknown.
    public var startedAt: Date?
    /// Space of the VM on all volumes.
    public var space: SpaceUsage?
    /// For how many seconds, at least, the owner has not responded. Absent unless the state is unknown for that reason.
    public var ageSeconds: Int?

    public init(
        machine: VirtualMachine, state: VMRunState, owner: NodeName?, epoch: UInt64, processID: Int32? = nil, note: String? = nil,
        policy: MachinePolicy? = nil, planned: VMDefinition? = nil
    ) {
        self.planned = planned
        self.policy = policy
        self.machine = machine
        self.state = state
        self.owner = owner
        self.epoch = epoch
        self.processID = processID
        self.note = note
    }
}

import Foundation

/// A machine as the cluster keeps it: its definition, and where its disks and its ownership record lie.
public struct VirtualMachine: Hashable, Sendable, Codable {
    public var definition: VMDefinition
    /// Where each disk begins, by ``VMDisk/name``; of most it is all.
    public var extents: [String: Extent]
    /// Where disks go on that have grown. nil for none.
    public var moreExtents: [String: [Extent]]?
    /// Disks that were taken out of the machine, with what is on them. nil for none.
    public var detached: [VMDisk]?
    /// UEFI variables; only with ``Firmware/uefi``.
    public var firmwareVariables: Extent?
    /// Where on the shared disks it is written which node may run this machine.
    public var ownershipSlot: OwnershipSlot
    /// True while it is being made or deleted: its room is taken, what is on it counts for nothing, and it cannot be started. Nil, and
    /// absent in JSON, for every other machine.
    public var isIncomplete: Bool?
    /// Its disks are being made what they were in this snapshot; some may be so already. nil for no revert under way.
    public var reverting: SnapshotName?
    /// A snapshot that is being taken or deleted, so that some of its disks may have it and others not. It counts for nothing, and what is
    /// there of it is removed. nil for none. From level 6 on.
    public var partialSnapshot: SnapshotName?
    /// Disks that are being moved to another volume, by their names. nil for none.
    public var moves: [String: DiskMove]?
    /// What was never written on its disks, which are thin, is read from this backup until all of that is here. nil for none. From level 8 on.
    public var origin: BackupOrigin?
    /// True once the extents named ``journalName`` hold a formatted journal of recovery points; otherwise nil. From level 15 on.
    public var hasJournal: Bool?
    /// The devices that the guest was asked to release. They stay in the definition until QEMU has removed them. From level 22 on.
    public var pendingRemovals: [VMDevice]?

    public init(
        definition: VMDefinition, extents: [String: Extent], moreExtents: [String: [Extent]]? = nil, detached: [VMDisk]? = nil,
        firmwareVariables: Extent?, ownershipSlot: OwnershipSlot, isIncomplete: Bool? = nil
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

    /// What a disk has on its volume, in bytes; of a thin one that is less than its size.
    public func room(of disk: String) -> UInt64 { extents(of: disk).reduce(0) { $0 + $1.byteCount } }

    /// All that it has on shared disks, with the names that volumes show: `MACHINE/DISK`. First those of its disks, in their order.
    public var namedExtents: [NamedExtent] {
        let disks = definition.disks.map(\.name)
        let others = extents.count > disks.count ? extents.keys.filter { !disks.contains($0) }.sorted() : []
        return (disks + others + [Self.firmwareVariablesName]).flatMap { disk in
            (extents(of: disk) + (moves?[disk]?.extents ?? [])).map { NamedExtent(name: Self.extentName(name, disk), extent: $0) }
        }
    }
    /// Every shared disk that it cannot run without, in order. Room that it is about to get or to give back may lie on others.
    public var neededDisks: [DiskID] {
        Set(extents.values.map(\.disk) + [firmwareVariables?.disk, ownershipSlot.disk].compactMap { $0 }).sorted()
    }
    /// What a disk is called on its volume.
    public static func extentName(_ machine: VMName, _ disk: String) -> String {
        // A partition name has at most 36 characters. The definition rules ensure that only for disks.
        disk.hasPrefix(MemoryImage.extentPrefix) || disk == journalName
            ? "\(machine.rawValue.prefix(max(35 - disk.count, 1)))/\(disk)" : "\(machine)/\(disk)"
    }
    /// The disk part of the extent that holds UEFI variables; no disk may be called so.
    public static let firmwareVariablesName = "uefi-variables"

    /// The key of the extents with the recovery points of a replica. Disk names cannot contain a period.
    public static let journalName = "replica.journal"

    /// The sizes of the disks that replication transfers, by name. The UEFI variables and the TPM state count as one disk.
    public var replicatedDisks: [String: UInt64] {
        var sizes = Dictionary(definition.disks.map { ($0.name, $0.byteCount) }) { first, _ in first }
        if definition.firmware == .uefi { sizes[Self.firmwareVariablesName] = firmwareVariables?.byteCount }
        return sizes
    }
}

/// A disk on its way from one volume to another: besides its own room it has this.
public struct DiskMove: Hashable, Sendable, Codable {
    /// Where it goes, or came from.
    public var extents: [Extent]
    /// All of it is there: ``VirtualMachine/extents(of:)`` are the new ones, and these go back.
    public var isDone: Bool
    public init(extents: [Extent], isDone: Bool = false) {
        self.extents = extents
        self.isDone = isDone
    }
}

extension VirtualMachine {
    /// The same once disks have arrived on their new volume.
    public func completing(_ disks: some Sequence<String>) -> VirtualMachine {
        var copy = self
        for disk in disks {
            guard let move = moves?[disk], !move.isDone, !move.extents.isEmpty else { continue }
            copy.moves?[disk] = DiskMove(extents: extents(of: disk), isDone: true)
            copy.place(disk, at: move.extents)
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
    /// The node that may run it, from the ownership record.
    public var owner: NodeName?
    /// `isolated` or `down` if the owner is not in the cluster; otherwise nil. VMs keep running on an isolated node.
    public var ownerState: NodeState?
    /// The failed node from which the VM is failing over; nil once the guest runs.
    public var failoverSource: NodeName?
    /// Counts changes of ownership.
    public var epoch: UInt64
    public var processID: Int32?
    /// The time of the saved state that the next start continues from; nil if there is none.
    public var savedAt: Date?
    /// True if a user has paused the VM; otherwise nil.
    public var isPausedByUser: Bool?
    /// What the guest reports; nil if the VM is not running.
    public var guest: GuestInfo?
    /// The shutdown and thaw requests that the guest has not completed; nil for none.
    public var guestRequests: GuestRequests?
    /// Why the state is what it is, when that is not obvious; a sentence.
    public var note: String?
    /// Where and when the cluster runs it by itself; nil where that is not known, or as it is by default.
    public var policy: MachinePolicy?
    /// The revision of the policy.
    public var policyRevision: Revision?
    /// What it becomes when it is started the next time; nil where nothing waits for that.
    public var planned: VMDefinition?
    /// When it was as its newest backup by a plan has it; nil for none.
    public var backedUpAt: Date?
    /// When it got its name. Earlier events and tasks with that name are about another VM. nil if unknown.
    public var namedAt: Date?
    /// nil if the VM has no counterpart at another site.
    public var replication: ReplicationSummary?
    /// Set until the failover to this site is committed.
    public var uncommittedFailover: UncommittedFailover?
    /// The VM generation ID that the guest sees, or will see when it starts; nil if the guest has no such device.
    public var generationID: UUID?
    /// True if the running guest is known to have enlarged ``VirtioQueues``; otherwise nil.
    public var hasEnlargedQueues: Bool?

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

import ClusterModel
import Foundation

public struct ChangeMachineRequest: Hashable, Described {
    /// The new definition. An omitted disk is detached: it stays on its volume, and you can attach it again by its name.
    public var definition: VMDefinition
    /// The definition that your change is based on. If the VM has changed since then, the request changes nothing. Absent to skip this
    /// check. A setting that differs from the basis can lower its protection. Without a basis, an omitted setting cannot.
    public var basis: VMDefinition?
    /// A high availability policy. The request applies both the definition and the policy, or neither. Absent to keep the policy.
    public var policy: MachinePolicy?
    /// The revision that the policy is based on. If the policy has changed since then, the request changes nothing.
    public var policyRevision: Revision?
    public init(definition: VMDefinition, basis: VMDefinition?) {
        self.definition = basis.map { definition.resolvingMACFilters(to: false, existing: $0.interfaces) } ?? definition
        self.basis = basis
    }

    /// The losses that the request names: those that it accepts, and those whose settings it sets.
    public func consent(adding accepted: LossConsent) -> LossConsent {
        var consent = accepted
        consent.settings = definition.settings(changedFrom: basis) + (policy == nil ? [] : ["start", "owners"])
        return consent
    }
}

/// A deleted machine that can be had back.
public struct DeletedMachineStatus: Hashable, Described {
    public var definition: VMDefinition
    public var deletedAt: Date
    /// User who deleted the VM.
    public var deletedBy: String?
    /// Total size of the VM's disks.
    public var byteCount: UInt64
    /// True if these are the previous disks of a VM that was restored in place.
    @OmittedIfFalse public var isReplacedByRestore = false
    /// End of the retention period. Until then, only a request that names the VM purges it.
    public var keptUntil: Date?
    /// True if the retention period has ended. Apus then purges the VM when it needs the space.
    public var isExpired: Bool?
    public init(definition: VMDefinition, deletedAt: Date, deletedBy: String?, byteCount: UInt64) {
        self.definition = definition
        self.deletedAt = deletedAt
        self.deletedBy = deletedBy
        self.byteCount = byteCount
    }
}

public struct RestoreMachineRequest: Hashable, Described {
    /// Absent for the VM's previous name. Under a different name, network adapters whose MAC address is in use get a new address.
    public var name: VMName?
    /// The name as typed. You can also send it in name.
    public var displayName: DisplayName?
    public init(name: VMName? = nil) { self.name = name }
}

public struct BackupRequest: Hashable, Described {
    /// Absolute path of a directory on the owner node. It is created if it does not exist.
    public var folder: String
    /// Confirms that the files of an encrypted VM are written unencrypted.
    public var allowsPlaintext: Bool?
    public init(folder: String) { self.folder = folder }
}

/// A machine as files.
public struct MachineBackup: Hashable, Described {
    /// Node that stores the files.
    public var node: NodeName
    /// Path of the VM definition file.
    public var definition: String
    /// Path of the raw image of each disk, by disk name.
    public var images: [String: String]
    public init(node: NodeName, definition: String, images: [String: String]) {
        self.node = node
        self.definition = definition
        self.images = images
    }
}

public struct MoveDisksRequest: Hashable, Described {
    /// Label of the destination volume.
    public var volume: String
    /// Names of the disks to move. Absent for all disks.
    public var disks: [String]?
    /// Compact thin disks to the space that they currently need. Also works within the same volume. The VM must be stopped.
    public var isCompacted: Bool?
    public init(volume: String, disks: [String]? = nil, isCompacted: Bool? = nil) {
        self.volume = volume
        self.disks = disks
        self.isCompacted = isCompacted
    }
}

public struct SnapshotRequest: Hashable, Described {
    public var name: SnapshotName
    /// The name as typed. You can also send it in name.
    public var displayName: DisplayName?
    /// One line of at most 500 characters.
    public var description: String?
    /// Whether the snapshot also stores the VM's memory.
    public var includesMemory: Bool?
    /// Creates a request for a snapshot.
    public init(name: SnapshotName, description: String? = nil, includesMemory: Bool? = nil) {
        (self.name, self.description, self.includesMemory) = (name, description, includesMemory)
    }
}

/// What a machine's disks were at an earlier time.
public struct MachineSnapshot: Hashable, Described {
    public var name: SnapshotName
    /// The name as typed, if it differs from the identifier in name.
    public var displayName: DisplayName?
    public var takenAt: Date
    /// The user's description; nil for none.
    public var description: String?
    /// Size of the stored memory. Absent if the snapshot has only disks.
    public var memoryByteCount: UInt64?
    /// Hardware that has changed since the snapshot. If present, a revert restores only the disks.
    public var changedHardware: [String]?
    /// Names of the disks in the snapshot, including disks that were detached later. Absent from older versions.
    public var disks: [String]?
    public init(name: SnapshotName, takenAt: Date, disks: [String]? = nil) {
        self.name = name
        self.takenAt = takenAt
        self.disks = disks
    }

    /// What a revert leaves as it is.
    ///
    /// - Returns: A sentence for each kind of disk; nil when all disks of the machine are reverted, and no others.
    public func remark(for machine: VirtualMachine) -> String? {
        guard let disks else { return nil }
        let present = machine.definition.disks.map(\.name)
        let newer = present.filter { !disks.contains($0) }
        let absent = disks.filter { !present.contains($0) }
        let sentences = [
            newer.isEmpty ? nil : "Disks that are not in snapshot \(name) are not reverted: \(newer.joined(separator: ", ")).",
            absent.isEmpty ? nil : "Disks that were detached from \(machine.name) are not reverted: \(absent.joined(separator: ", ")).",
            changedHardware.map { "The memory is not restored because this hardware has changed: \($0.joined(separator: ", "))." },
        ]
        let all = sentences.compactMap(\.self)
        return all.isEmpty ? nil : all.joined(separator: " ")
    }
}

// MARK: Images

public struct AddImageRequest: Hashable, Described {
    public var name: ImageName
    /// The name as typed. You can also send it in name.
    public var displayName: DisplayName?
    /// Path of a disk image on the node that handles the request, or an http(s):// URL that the node downloads.
    public var path: String
    /// Volume label. Absent for the volume with the most free space.
    public var volume: String?
    public init(name: ImageName, path: String, volume: String? = nil) {
        self.name = name
        self.path = path
        self.volume = volume
    }
}

/// A line of `apus image list`.
public struct ImageStatus: Hashable, Described {
    public var name: ImageName
    /// The name as typed, if it differs from the identifier in name.
    public var displayName: DisplayName?
    /// Label of the volume that stores the image.
    public var volume: String
    /// Size of the disk in the image.
    public var byteCount: UInt64
    /// SHA-256 of the disk contents, in hexadecimal. For a sparse image from a file that was not raw, it covers only the data and its
    /// positions. Absent while the image is incomplete.
    public var digest: String?
    public var addedAt: Date
    /// VMs that have the image in a CD-ROM drive.
    public var usedBy: [VMName]
    /// Progress, while the image is incomplete.
    public var note: String?
    /// Space that the image occupies on its volume. Absent during a download.
    public var allocatedByteCount: UInt64?
    /// True if only the data of the image is stored. Such an image cannot be in a CD-ROM drive. Otherwise absent.
    public var isSparse: Bool?
    /// True for the image of a CD or DVD. Absent for other images, and for those that version 0.5.0 or earlier has added.
    public var isISO: Bool?
    public init(
        name: ImageName, volume: String, byteCount: UInt64, digest: String?, addedAt: Date, usedBy: [VMName], note: String? = nil
    ) {
        self.name = name
        self.volume = volume
        self.byteCount = byteCount
        self.digest = digest
        self.addedAt = addedAt
        self.usedBy = usedBy
        self.note = note
    }
}

// MARK: Room

/// What the coordinator changes of who has which room.
public enum RoomOrder: Hashable, Sendable, Codable {
    /// More room for disks of a machine, in bytes and by name; new ones begin with it.
    ///
    /// `reserve` is nil for ``ReserveUse/ifDepleted``.
    case extend(machine: VMName, disks: [String: UInt64], reserve: ReserveUse? = nil)
    /// Room on another volume for disks of a machine, as much as they have; for those that are there already none. Of disks in `sizes` so many bytes, also
    /// on the same volume.
    case move(machine: VMName, disks: [String], volume: String, sizes: [String: UInt64]? = nil)
    /// Room of a machine that nothing counts on goes back, and volumes show the rest under its name.
    case tidy(machine: VMName)
    /// Allocates a destination in another format for each allocation of a VM, on the same volume. nil selects unencrypted data.
    case convert(machine: VMName, encryption: VMEncryption?)
    case makeImage(name: ImageName, byteCount: UInt64, volume: String?, maker: NodeName)
    case removeImage(name: ImageName)
    /// A deleted machine's.
    case discard(machine: UUID)
    /// Extends a volume to the size of its disk.
    case grow(disk: DiskID)
    /// Moves the ownership record of a VM or a deleted VM to the volume with this label.
    case moveOwnership(machine: UUID, volume: String)
    /// Allocates the destination of a transfer on the volume with this label.
    case beginTransfer(id: UUID, node: NodeID, subject: ExtentTransfer.Subject, volume: String)
    /// Releases the extents of a transfer.
    case endTransfer(id: UUID)
}

/// What is so afterwards.
public struct RoomGrant: Hashable, Described {
    public var machine: VirtualMachine?
    public var image: LibraryImage?
    public init(machine: VirtualMachine? = nil, image: LibraryImage? = nil) {
        self.machine = machine
        self.image = image
    }
}

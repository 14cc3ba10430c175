import ClusterModel
import Foundation

public struct ChangeMachineRequest: Hashable, Sendable, Codable {
    /// What the machine is to be. A disk that is left out stays on its volume, and comes back when it is named again.
    public var definition: VMDefinition
    /// What it was when whoever asks looked at it: if somebody changed it since, nothing is changed. Nil: whatever it was.
    public var basis: VMDefinition?
    /// A policy that is applied together with the definition; nil keeps the policy.
    public var policy: MachinePolicy?
    /// The revision that ``policy`` is based on.
    public var policyRevision: Revision?
    public init(definition: VMDefinition, basis: VMDefinition?) {
        self.definition = definition
        self.basis = basis
    }
}

/// A deleted machine that can be had back.
public struct DeletedMachineStatus: Hashable, Sendable, Codable {
    public var definition: VMDefinition
    public var deletedAt: Date
    /// Who asked for it.
    public var deletedBy: String?
    /// Of all its disks.
    public var byteCount: UInt64
    public init(definition: VMDefinition, deletedAt: Date, deletedBy: String?, byteCount: UInt64) {
        self.definition = definition
        self.deletedAt = deletedAt
        self.deletedBy = deletedBy
        self.byteCount = byteCount
    }
}

public struct RestoreMachineRequest: Hashable, Sendable, Codable {
    /// nil for the name that it had. Under a different name, network adapters whose MAC address is in use get a new one.
    public var name: VMName?
    public init(name: VMName? = nil) { self.name = name }
}

public struct BackupRequest: Hashable, Sendable, Codable {
    /// Made if it is not there; the full path of a folder on the node that owns the machine.
    public var folder: String
    public init(folder: String) { self.folder = folder }
}

/// A machine as files.
public struct MachineBackup: Hashable, Sendable, Codable {
    /// Where they are.
    public var node: NodeName
    /// Path of a definition file, which says how to have the machine back.
    public var definition: String
    /// Path of a raw image of each disk, by its name.
    public var images: [String: String]
    public init(node: NodeName, definition: String, images: [String: String]) {
        self.node = node
        self.definition = definition
        self.images = images
    }
}

public struct MoveDisksRequest: Hashable, Sendable, Codable {
    /// Label of the Cluster Shared Volume that they go to.
    public var volume: String
    /// By their names; nil for all.
    public var disks: [String]?
    /// Thin disks get only as much room there as they need now, on the same volume, too. Only while the machine is off. nil for false.
    public var isCompacted: Bool?
    public init(volume: String, disks: [String]? = nil, isCompacted: Bool? = nil) {
        self.volume = volume
        self.disks = disks
        self.isCompacted = isCompacted
    }
}

public struct SnapshotRequest: Hashable, Sendable, Codable {
    public var name: SnapshotName
    /// One line of text; nil for none.
    public var description: String?
    /// Whether the snapshot also stores the memory; nil for false.
    public var includesMemory: Bool?
    /// Creates a request for a snapshot.
    public init(name: SnapshotName, description: String? = nil, includesMemory: Bool? = nil) {
        (self.name, self.description, self.includesMemory) = (name, description, includesMemory)
    }
}

/// What a machine's disks were at an earlier time.
public struct MachineSnapshot: Hashable, Sendable, Codable {
    public var name: SnapshotName
    public var takenAt: Date
    /// The user's description; nil for none.
    public var description: String?
    /// The size of the stored memory; nil if the snapshot has only disks.
    public var memoryByteCount: UInt64?
    /// The hardware that has changed since the snapshot, which prevents restoring its memory; nil for none.
    public var changedHardware: [String]?
    /// The disks that it has, by their names: those that there were then, also if they were taken out of the machine since. Older versions do
    /// not say it.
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

public struct AddImageRequest: Hashable, Sendable, Codable {
    public var name: ImageName
    /// Of a disk image on the node that is asked; or the address where a web server has one, which the node then loads.
    public var path: String
    /// A Cluster Shared Volume by its label; nil picks the one with the most room.
    public var volume: String?
    public init(name: ImageName, path: String, volume: String? = nil) {
        self.name = name
        self.path = path
        self.volume = volume
    }
}

/// A line of `apus image list`.
public struct ImageStatus: Hashable, Sendable, Codable {
    public var name: ImageName
    /// Label of the volume that it lies on.
    public var volume: String
    /// Of the disk that the image holds.
    public var byteCount: UInt64
    /// SHA-256 of these bytes, in hexadecimal digits; nil while it is not whole.
    public var digest: String?
    public var addedAt: Date
    /// Machines that have it in a drive.
    public var usedBy: [VMName]
    /// How far it is, while it is not whole.
    public var note: String?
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
    case extend(machine: VMName, disks: [String: UInt64])
    /// Room on another volume for disks of a machine, as much as they have; for those that are there already none. Of disks in `sizes` so many bytes, also
    /// on the same volume; an older version gives them what they have.
    case move(machine: VMName, disks: [String], volume: String, sizes: [String: UInt64]? = nil)
    /// Room of a machine that nothing counts on goes back, and volumes show the rest under its name.
    case tidy(machine: VMName)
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
public struct RoomGrant: Hashable, Sendable, Codable {
    public var machine: VirtualMachine?
    public var image: LibraryImage?
    public init(machine: VirtualMachine? = nil, image: LibraryImage? = nil) {
        self.machine = machine
        self.image = image
    }
}

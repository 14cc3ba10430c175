import ClusterModel
import Foundation

/// All that a node answers, whoever asks, but for validations: ``ValidationOperations``.
public typealias NodeOperations = MachineOperations & VolumeOperations & TaskOperations & MonitoringOperations & HostOperations
    & SupportOperations & ReplicatedOperations

/// What a node answers about machines, and the disks and images that they have.
public typealias MachineOperations = OperatorOperations & PeerOperations
/// Requests about membership, quorum, fencing and maintenance.
public typealias ClusterOperations = FormingOperations & JoinOperations & MemberOperations & ClusterStatusOperations & FencingOperations
    & MaintenanceOperations
/// Requests about backup plans, repositories, restores and configuration backups.
public typealias AllBackupOperations = BackupOperations & BackupPlanOperations & RepositoryOperations
/// All requests that need a replicated configuration.
public typealias ReplicatedOperations = ClusterOperations & UserOperations & AllBackupOperations & NetworkOperations
    & NotificationOperations

/// Everything an operator can ask of a cluster, at any of its nodes: a node that is not the owner passes the request on.
///
/// `apusd` carries it out, `NodeServer` offers it over HTTP, `NodeClient` is the same protocol from the other side.
public protocol OperatorOperations: UploadOperations {
    /// Every configured node; one that does not answer within two seconds is listed with the reason.
    func nodes() async throws(APIError) -> [NodeStatus]

    /// Every machine of the cluster, sorted by name.
    func machines() async throws(APIError) -> [VMStatus]
    func machine(_ name: VMName) async throws(APIError) -> VMStatus
    /// Allocates extents and an ownership record, writes the image, if any, into the first disk. The machine is left stopped.
    func createMachine(_ request: CreateMachineRequest) async throws(APIError) -> VMStatus
    /// Changes what a machine is, its name too. What cannot change while it runs waits until it is started the next time.
    func changeMachine(_ name: VMName, _ request: ChangeMachineRequest) async throws(APIError) -> VMStatus
    /// Refused unless it is stopped. Its disks are kept until somebody needs their room.
    func deleteMachine(_ name: VMName) async throws(APIError)
    func startMachine(_ name: VMName) async throws(APIError) -> VMStatus
    /// Asks the guest to shut down (ACPI) and waits; with `force` ends it at once.
    func stopMachine(_ name: VMName, force: Bool) async throws(APIError) -> VMStatus

    /// Copies a machine into files on the node that owns it. It may run meanwhile.
    func backUpMachine(_ name: VMName, _ request: BackupRequest) async throws(APIError) -> MachineBackup
    /// Ends a backup that goes on, whoever ordered it, and removes what there is of it.
    func cancelBackup(of name: VMName) async throws(APIError)

    /// Moves disks to another volume. The machine may run meanwhile.
    func moveDisks(of name: VMName, _ request: MoveDisksRequest) async throws(APIError) -> VMStatus

    /// What a machine's thin disks keep of earlier times, the oldest first.
    func snapshots(of name: VMName) async throws(APIError) -> [MachineSnapshot]
    func takeSnapshot(of name: VMName, _ request: SnapshotRequest) async throws(APIError) -> MachineSnapshot
    func deleteSnapshot(_ snapshot: SnapshotName, of name: VMName) async throws(APIError)
    /// Has the disks of a stopped machine hold again what they held then.
    func revertMachine(_ name: VMName, to snapshot: SnapshotName) async throws(APIError) -> VMStatus

    /// Deleted machines that can be had back, the newest first.
    func deletedMachines() async throws(APIError) -> [DeletedMachineStatus]
    /// Makes a deleted machine one again; it is left stopped.
    func restoreMachine(_ id: UUID, _ request: RestoreMachineRequest) async throws(APIError) -> VMStatus
    /// Takes back the room of a deleted machine: it cannot be restored any more.
    func discardMachine(_ id: UUID) async throws(APIError)

    /// Where and when the cluster runs a machine by itself. It may run meanwhile.
    func setPolicy(of name: VMName, _ policy: MachinePolicy) async throws(APIError) -> VMStatus

    /// Moves that would use the nodes more evenly; nothing is moved.
    func balance() async throws(APIError) -> [BalanceMove]

    func planMigration(_ order: MigrationOrder) async throws(APIError) -> MigrationPlan
    /// The same for every node that could take the machine, sorted by name.
    func planMigrations(of name: VMName, _ request: PlanMigrationsRequest) async throws(APIError) -> [DestinationPlan]
    /// Accepts the order and returns at once; pre-flight refusals come back as ``APIError`` with ``APIError/Code/refused``.
    func startMigration(_ order: MigrationOrder) async throws(APIError) -> MigrationStatus
    /// The same migration again and again while it changes, ending with one that has a record. Ends after `id` ended.
    func followMigration(_ id: UUID) async throws(APIError) -> AsyncThrowingStream<MigrationStatus, any Error>
    /// Refused once switchover has begun.
    func cancelMigration(of vm: VMName) async throws(APIError) -> MigrationStatus
    /// Newest first; those under way and the last hundred that ended, over all nodes.
    func migrations() async throws(APIError) -> [MigrationStatus]

    /// Opens a machine's screen or serial port. Refused when it does not run or has no such thing.
    ///
    /// - Parameter isPassedOn: Another node asks because it takes this one for the owner.
    func openChannel(_ kind: MachineChannelKind, of name: VMName, isPassedOn: Bool) async throws(APIError) -> any MachineChannel

    /// The images that the cluster keeps, by name.
    func images() async throws(APIError) -> [ImageStatus]
    /// Puts a disk image from the node that is asked onto a volume.
    func addImage(_ request: AddImageRequest) async throws(APIError) -> ImageStatus
    /// Refused while a machine has it in a drive.
    func removeImage(_ name: ImageName) async throws(APIError)

    func disks() async throws(APIError) -> [SharedDiskStatus]
    /// Makes an empty disk a Cluster Shared Volume. A disk with foreign content is refused unless `force` is set.
    func initializeDisk(_ request: InitializeDiskRequest) async throws(APIError) -> SharedDiskStatus
}

/// What nodes ask of each other; offered only over mutual TLS to holders of a node certificate.
public protocol PeerOperations: Sendable {
    /// Facts of this node alone.
    func facts() async throws(APIError) -> NodeFacts
    /// Machines that this node owns or receives.
    func ownMachines() async throws(APIError) -> [VMStatus]
    /// Migrations that this node sends or has sent.
    func ownMigrations() async throws(APIError) -> [MigrationStatus]
    /// Backs up a machine that this node owns into the repository of a plan, and writes down what came of it. Whoever asks again meanwhile waits
    /// for the same backup.
    func backUp(_ machine: VMName, by plan: BackupPlanName) async throws(APIError)

    /// Coordinator only: gives room on a Cluster Shared Volume and an ownership record that names `owner`.
    func allocate(_ request: AllocationRequest) async throws(APIError) -> VirtualMachine
    /// Coordinator only: takes back what ``allocate(_:)`` gave.
    func release(_ machine: VirtualMachine) async throws(APIError)
    /// Coordinator only: gives and takes room of what is there.
    func changeRoom(_ order: RoomOrder) async throws(APIError) -> RoomGrant

    /// Says what stands in the way of receiving a machine. Nothing is built.
    func checkIncoming(_ offer: IncomingOffer) async throws(APIError) -> IncomingCheck
    /// Builds the machine ready to receive memory. Idempotent for the same migration.
    func prepareIncoming(_ offer: IncomingOffer) async throws(APIError) -> IncomingReady
    /// Told after ownership was committed: run it, and hand it the frames. Idempotent.
    func resumeIncoming(_ request: ResumeRequest) async throws(APIError) -> ResumeReply
    /// Frames that still reached the source after the machine resumed.
    func deliverFrames(_ request: FrameDelivery) async throws(APIError) -> FrameReply
    /// Post-copy whose link broke: opens a new port to go on through.
    func recoverIncoming(_ migration: UUID) async throws(APIError) -> IncomingReady
    /// The source keeps the machine: throw the half-received one away. Idempotent; refused if this node owns the machine.
    func discardIncoming(_ migration: UUID, reason: String) async throws(APIError)
    func incomingState(_ migration: UUID) async throws(APIError) -> IncomingState
    /// Takes a node's right to write to volumes, for a leader that does not reach them itself. Returns when nothing that it sent can land any more.
    func fence(_ order: FenceOrder) async throws(APIError) -> FenceReply
    /// Opens a TCP port on the migration address that swallows what comes, for up to two seconds.
    func openLinkTest() async throws(APIError) -> LinkTestReady
}

/// Whose right to write is taken, and what was known of that node. A node that knows something else of it refuses.
public struct FenceOrder: Hashable, Sendable, Codable {
    public var node: NodeID
    public var isUp: Bool
    /// ``ClusterNode/lossIndex``
    public var loss: UInt64?
    /// Volumes; nil for all of them.
    public var disks: [DiskID]?
    public init(node: NodeID, isUp: Bool, loss: UInt64?, disks: [DiskID]? = nil) {
        self.node = node
        self.isUp = isUp
        self.loss = loss
        self.disks = disks
    }
}

public struct FenceReply: Hashable, Sendable, Codable {
    /// What was done, for the history.
    public var proof: String
    public init(proof: String) { self.proof = proof }
}

public struct CreateMachineRequest: Hashable, Sendable, Codable {
    public var definition: VMDefinition
    /// A Cluster Shared Volume by its label; nil picks the one with the most room.
    public var volume: String?
    /// What the first disk begins with: the path of a disk image on the node that is asked, or the name of one that the cluster keeps.
    public var image: String?
    /// The same for any disk, by its name.
    public var images: [String: String]?
    /// What is known of the disks that the images were made of, by the disk's name: an image that is not one of them is refused.
    public var originals: [String: OriginalDisk]?
    /// Its disks begin as those of this machine, which must be stopped.
    public var copyOf: VMName?
    public init(
        definition: VMDefinition, volume: String? = nil, image: String? = nil, images: [String: String]? = nil,
        originals: [String: OriginalDisk]? = nil, copyOf: VMName? = nil
    ) {
        self.originals = originals
        self.copyOf = copyOf
        self.definition = definition
        self.volume = volume
        self.image = image
        self.images = images
    }
}

public struct InitializeDiskRequest: Hashable, Sendable, Codable {
    public var disk: DiskID
    /// How operators will call the volume.
    public var label: String
    /// Destroy foreign content.
    public var force: Bool
    public init(disk: DiskID, label: String, force: Bool = false) {
        self.disk = disk
        self.label = label
        self.force = force
    }
}

public struct AllocationRequest: Hashable, Sendable, Codable {
    public var definition: VMDefinition
    public var volume: String?
    public var owner: NodeName
    /// What thin disks are to have, in bytes and by name; nil, and for others, as much as an empty one begins with.
    public var thinRoom: [String: UInt64]?
    public init(definition: VMDefinition, volume: String?, owner: NodeName, thinRoom: [String: UInt64]? = nil) {
        self.thinRoom = thinRoom
        self.definition = definition
        self.volume = volume
        self.owner = owner
    }
}

/// The source's question to the destination.
public struct IncomingOffer: Hashable, Sendable, Codable {
    public var migration: UUID
    public var machine: VirtualMachine
    public var source: NodeName
    /// The ownership epoch while the source owns it; the destination runs the machine only under a higher one that names it.
    public var epoch: UInt64
    public var acceleration: Acceleration
    public var qemuVersion: String
    public var postCopy: Bool
    /// What the machine's QEMU was built with (``HardwareLayout``); nil for 1.
    public var layout: Int?
    /// What the guest last reported on the source; nil from older versions.
    public var guest: GuestInfo?
    /// Whether the source can send by a relay; nil from a version before there were any.
    public var hasRelay: Bool?
    public init(
        migration: UUID, machine: VirtualMachine, source: NodeName, epoch: UInt64, acceleration: Acceleration, qemuVersion: String,
        postCopy: Bool, layout: Int? = nil, hasRelay: Bool? = nil, guest: GuestInfo? = nil
    ) {
        self.guest = guest
        self.migration = migration
        self.machine = machine
        self.source = source
        self.epoch = epoch
        self.acceleration = acceleration
        self.qemuVersion = qemuVersion
        self.postCopy = postCopy
        self.layout = layout
        self.hasRelay = hasRelay
    }
}

public struct IncomingReady: Hashable, Sendable, Codable {
    /// `ADDRESS` on the migration network.
    public var address: String
    public var port: Int
    /// Whether a relay listens there, and takes nothing but what a relay sends; nil for QEMU itself.
    public var isRelay: Bool?
    public init(address: String, port: Int, isRelay: Bool? = nil) {
        self.address = address
        self.port = port
        self.isRelay = isRelay
    }
}

public struct IncomingCheck: Hashable, Sendable, Codable {
    /// Each a sentence; empty when the machine may come.
    public var refusals: [String]
    public init(refusals: [String]) { self.refusals = refusals }
}

public struct ResumeRequest: Hashable, Sendable, Codable {
    public var migration: UUID
    /// The epoch that was committed for the destination.
    public var epoch: UInt64
    /// The first frames of the switchover. A repeated request starts with the same frames.
    public var frames: [CapturedFrame]
    /// Not to run it: the source's QEMU writes what it has of its disks by way of the destination, which owns them meanwhile. nil for running it.
    public var loan: Loan?
    public enum Loan: String, Hashable, Sendable, Codable {
        /// The destination shows the source its way to the disks.
        case begin
        /// It ends that, and gives the machine back.
        case end
    }
    public init(migration: UUID, epoch: UInt64, frames: [CapturedFrame], loan: Loan? = nil) {
        self.migration = migration
        self.epoch = epoch
        self.frames = frames
        self.loan = loan
    }
}

/// A frame on its way to the guest, as the packet socket of its adapter delivered it.
public struct CapturedFrame: Hashable, Sendable, Codable {
    /// ``VMInterface/name``.
    public var interface: String
    /// `virtio_net_hdr` (10 bytes, linux/virtio_net.h) followed by the Ethernet frame.
    public var bytes: Data
    public init(interface: String, bytes: Data) {
        self.interface = interface
        self.bytes = bytes
    }
}

public struct ResumeReply: Hashable, Sendable, Codable {
    /// From asking QEMU to run the machine to its RESUME event.
    public var resumeMilliseconds: Double
    /// Set when the destination could not run it, because its copy is gone: it handed ownership back under this epoch.
    public var returnedEpoch: UInt64?
    /// Where the destination shows the disks that it lends.
    public var way: IncomingReady?
    /// See ``FrameReply/deliveredFrames``.
    public var deliveredFrames: Int?
    /// See ``FrameReply/queuedFrames``.
    public var queuedFrames: Int?
    public init(
        resumeMilliseconds: Double, returnedEpoch: UInt64? = nil, way: IncomingReady? = nil, deliveredFrames: Int? = nil,
        queuedFrames: Int? = nil
    ) {
        self.deliveredFrames = deliveredFrames
        self.queuedFrames = queuedFrames
        self.resumeMilliseconds = resumeMilliseconds
        self.returnedEpoch = returnedEpoch
        self.way = way
    }
}

public struct FrameDelivery: Hashable, Sendable, Codable {
    public var migration: UUID
    public var frames: [CapturedFrame]
    /// The number of frames of this migration that precede ``frames``, so that a repeated request delivers nothing twice.
    /// Older versions omit it.
    public var offset: Int?
    /// True in the source's last request.
    public var isLast: Bool?
    public init(migration: UUID, frames: [CapturedFrame], offset: Int? = nil, isLast: Bool? = nil) {
        self.offset = offset
        self.isLast = isLast
        self.migration = migration
        self.frames = frames
    }
}

public struct FrameReply: Hashable, Sendable, Codable {
    /// From the machine's resumption here to the first frame the guest sent here; nil while it sent none.
    public var firstFrameMilliseconds: Double?
    /// The number of this migration's frames that were written to the guest's taps so far. Older versions omit it.
    public var deliveredFrames: Int?
    /// The number of frames that the destination has accepted and not written yet. Older versions omit it.
    public var queuedFrames: Int?
    public init(firstFrameMilliseconds: Double?, deliveredFrames: Int? = nil, queuedFrames: Int? = nil) {
        self.firstFrameMilliseconds = firstFrameMilliseconds
        self.deliveredFrames = deliveredFrames
        self.queuedFrames = queuedFrames
    }
}

public struct IncomingState: Hashable, Sendable, Codable {
    public enum Phase: String, Hashable, Sendable, Codable {
        case waiting
        case receiving
        /// All of the machine is here; it waits for ownership.
        case received
        case running
        case failed
        case unknown
    }
    public var phase: Phase
    public var note: String?
    public init(phase: Phase, note: String? = nil) {
        self.phase = phase
        self.note = note
    }
}

public struct LinkTestReady: Hashable, Sendable, Codable {
    public var address: String
    public var port: Int
    public init(address: String, port: Int) {
        self.address = address
        self.port = port
    }
}

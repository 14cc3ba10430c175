import ClusterModel
import Foundation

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
    /// If true, the first start moves the VM to a node that is clearly better than the one that created it.
    public var startsOnBestNode: Bool?
    /// If true, the request fails if another VM on the network was deployed with one of the static IP addresses.
    public var requiresUniqueIPAddresses: Bool?
    public init(
        definition: VMDefinition, volume: String? = nil, image: String? = nil, images: [String: String]? = nil,
        originals: [String: OriginalDisk]? = nil, copyOf: VMName? = nil, startsOnBestNode: Bool? = nil
    ) {
        self.startsOnBestNode = startsOnBestNode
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
    /// See ``CreateMachineRequest/requiresUniqueIPAddresses``.
    public var requiresUniqueIPAddresses: Bool?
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
    /// The VM generation ID that the guest sees; nil if the layout has no such device.
    public var generationID: UUID?
    /// What the guest last reported on the source; nil from older versions.
    public var guest: GuestInfo?
    /// The requests that the guest has not completed on the source; nil for none, and from older versions.
    public var guestRequests: GuestRequests?
    /// Whether the source can send by a relay; nil from a version before there were any.
    public var hasRelay: Bool?
    /// The disks whose dirty bitmaps the source can send after the switchover; nil from older versions.
    public var trackedDisks: [String]?
    /// The number of multifd channels that the source proposes; nil for a single stream.
    public var multifdChannels: Int?
    /// How many migrations the source runs at a time; nil from older versions.
    public var concurrency: Int?
    public init(
        migration: UUID, machine: VirtualMachine, source: NodeName, epoch: UInt64, acceleration: Acceleration, qemuVersion: String,
        postCopy: Bool, layout: Int? = nil, hasRelay: Bool? = nil, guest: GuestInfo? = nil, trackedDisks: [String]? = nil,
        multifdChannels: Int? = nil, concurrency: Int? = nil, generationID: UUID? = nil, guestRequests: GuestRequests? = nil
    ) {
        self.guestRequests = guestRequests
        self.generationID = generationID
        self.concurrency = concurrency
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
        self.trackedDisks = trackedDisks
        self.multifdChannels = multifdChannels
    }
}

public struct IncomingReady: Hashable, Sendable, Codable {
    /// `ADDRESS` on the migration network.
    public var address: String
    public var port: Int
    /// Whether a relay listens there, and takes nothing but what a relay sends; nil for QEMU itself.
    public var isRelay: Bool?
    /// The disks whose dirty bitmaps the destination expects; nil from older versions.
    public var trackedDisks: [String]?
    /// The number of multifd channels that the destination expects; nil for a single stream.
    public var multifdChannels: Int?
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

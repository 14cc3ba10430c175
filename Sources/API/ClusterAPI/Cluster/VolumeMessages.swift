import ClusterModel
import Foundation

/// Selects a volume.
public struct VolumeRequest: Hashable, Sendable, Codable {
    /// The volume's label or its disk ID.
    public var volume: String
    /// Creates a request for a label or disk ID.
    public init(volume: String) { self.volume = volume }
}

/// The body of ``Endpoints/drainVolume``.
public struct DrainVolumeRequest: Hashable, Sendable, Codable {
    /// The volume's label or its disk ID.
    public var volume: String
    /// The destination volume; nil selects the one with the most free space for each object.
    public var destination: String?
    /// Creates a request to drain `volume`.
    public init(volume: String, destination: String? = nil) { (self.volume, self.destination) = (volume, destination) }
}

/// One node's part of a volume operation.
public enum VolumeStep: Hashable, Sendable, Codable {
    /// Adopt the new size of a LUN. Fails unless the node can then access `byteCount` bytes.
    case rescan(disk: DiskID, byteCount: UInt64)
    /// Move everything that a VM of this node has on `disk` to the volume with the label `destination`.
    case evacuate(machine: UUID, disk: DiskID, destination: String)
    /// Switch the CD-ROM drives of a VM of this node to the current location of their images.
    case reopenImages(machine: UUID)
    /// Unregister from a disk that has left the cluster, and close it.
    case release(disk: DiskID)
}

/// The body of ``Endpoints/performVolumeStep``.
public struct VolumeStepRequest: Hashable, Sendable, Codable {
    /// The work to do.
    public var step: VolumeStep
    /// The log entry that the node must have applied first.
    public var index: UInt64
    /// Creates a request that is based on the configuration at `index`.
    public init(step: VolumeStep, index: UInt64) { (self.step, self.index) = (step, index) }
}

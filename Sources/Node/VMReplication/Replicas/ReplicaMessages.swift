import ClusterModel
import Foundation

/// The first message of the replication service. It describes the primary, with the names that the sending site uses.
struct ReplicaOffer: Sendable, Codable {
    var definition: VMDefinition
    var policy: MachinePolicy?
    var generation: UInt64
    var settings: ReplicationSettings
    /// The label of the volume of the first disk.
    var volume: String
    /// The digests of the images in the CD-ROM drives.
    var images: [ImageName: String]
    /// Whether the upload belongs to a planned move.
    var isMoving: Bool
    /// The node that must own the replica; nil for any.
    var node: NodeName?
    /// See ``ClusterMachine/awaitsFirstCopy``.
    @OmittedIfFalse var isFirstCopy = false
    /// The firewall rule sets that select the VM by a tag.
    var ruleSets: [RuleSetName]
    /// True if the VM is stopped on purpose, and not by a failure or a shutdown of its node or cluster.
    var isStopped: Bool?
    /// True if the VM is not encrypted yet, and the offer only requests the encryption of its replica.
    var isBeforeEncryption: Bool?
}

/// A message from the sender after its offer was accepted. Only `dataRanges`, `hashes`, `checkpoint` and `commit` have a
/// reply. The receiver processes the requests in order.
enum ReplicaRequest: Sendable, Codable {
    /// The maximum size of one write before compression.
    static let writeLimit = 1 << 20
    /// The maximum range of one request for hashes.
    static let hashLimit: UInt64 = 256 << 20

    /// Starts a cycle that keeps the blocks of an interrupted one.
    case resume
    /// Asks which parts of a range can contain data.
    case dataRanges(disk: String, range: Range<UInt64>)
    case hashes(disk: String, range: Range<UInt64>)
    /// A binary message with a ``BlockPayload`` follows.
    case write(disk: String, offset: UInt64, count: Int)
    case zero(disk: String, range: Range<UInt64>)
    /// Makes the blocks of the cycle durable.
    case checkpoint(progress: CycleCheckpoint)
    /// A checkpoint that the receiver stores only if the upload is interrupted.
    case mark(progress: CycleCheckpoint)
    case commit(id: UUID, capturedAt: WallTime, isApplicationConsistent: Bool? = nil)
    case finish
}

/// A message from the receiver.
enum ReplicaReply: Sendable, Codable {
    /// The reply is still being prepared.
    case working
    /// Another node stores the replica.
    case redirect(node: NodeName)
    /// The replica accepts changes against this point. Without a point, the sender must compare hashes.
    ///
    /// `checkpoint` belongs to an interrupted cycle. A sender of release 0.5.0 uses checkpoints only if it gets `level` and `revision`.
    case ready(base: UUID?, checkpoint: CycleCheckpoint?, isEncrypted: Bool, level: Int = ClusterCoding.version, revision: Int = 1)
    /// All other requested bytes before `end` are zero.
    case dataRanges(ranges: [Range<UInt64>], end: UInt64)
    /// A ``BlockPayload`` with the concatenated hashes.
    case hashes(payload: Data)
    /// The point or checkpoint is durable.
    case committed
}

import ClusterModel
import Foundation
import MigrationRules
import SiteLink

/// A request on the `.move` service. Cases and labels are a wire format: add, never rename.
enum SiteMoveMessage: Codable, Sendable {
    /// Asks whether the site can store and run the VM. The reply is a ``SiteMoveVerdict``.
    case check(
        definition: VMDefinition, volume: String, site: SiteName, node: NodeName?, guest: RunningGuest?, starts: Bool,
        ruleSets: [RuleSetName])
    /// Announces one frame of bytes that the receiver drops, to measure the link.
    case padding
    /// Asks for a reply when all earlier messages have arrived.
    case echo
    /// Asks for the ``SiteMoveRecovery/PeerState`` of a VM.
    case state(vm: UUID)
    case keepAlive
    /// The replica has almost caught up. The destination prepares to take the VM.
    case offer(offer: SiteMoveOffer)
    /// The guest is stopped, and this recovery point has its last write.
    case disksSent(point: UUID)
    /// QEMU has sent the device state.
    case memorySent
    /// The source's log has the release.
    case released(starts: Bool)
    /// The source is ready for replication in reverse.
    case done

    /// How long the destination waits for the next message. The source sends one every two seconds.
    static let silenceLimit = Duration.seconds(20)
}

/// The destination's response to a check.
struct SiteMoveVerdict: Codable, Sendable {
    var node: NodeName
    var refusals: [String]
    /// Whether the refusals apply only to a live move.
    var allowsRestart: Bool
    /// Whether a backup plan of the destination includes the VM.
    var isBackedUp: Bool
    /// Whether the destination has more than one node.
    var hasFailover: Bool
    /// See ``PointRetention/history(among:keepHours:)``; nil from release 0.5.0.
    var history: [RecoveryPoint]?
}

/// What the destination needs to receive a VM. It also identifies the move on the `.moveStream` service.
struct SiteMoveOffer: Codable, Sendable {
    var id: UUID
    var vm: UUID
    var generation: UInt64
    /// nil if no memory is sent.
    var guest: RunningGuest?
    /// The ``VMDefinition/hardware`` that the memory needs.
    var hardware: [String: String]
    var startedAt: Date?
    /// See ``SiteHandover/generationID``.
    var generationID: UUID?
    /// On the `.moveStream` service: whether each message is a block with a header; nil from release 0.5.0.
    var sendsBlocks: Bool?
}

/// The reply to a request that succeeded and has no result.
struct SiteMoveAcknowledgement: Codable, Sendable {
    /// Whether the node can receive compressed memory; nil from release 0.5.0.
    var acceptsBlocks: Bool? = true
}

extension SiteMoveMessage {
    /// Sends the request and waits until the destination has executed it.
    @discardableResult
    func perform(on channel: SiteChannel, within timeout: Duration = .seconds(20)) async throws -> SiteMoveAcknowledgement {
        try await channel.send(self)
        return try await channel.receive(SiteMoveAcknowledgement.self, within: timeout)
    }
}

import ClusterModel
import Foundation

/// Decides how a node ends its part in a planned move, whether the move succeeded or was interrupted (decision 0058).
public enum SiteMoveRecovery {
    /// What the other site reports about a VM.
    public enum PeerState: Hashable, Sendable, Codable {
        /// It owns the VM and is not moving it.
        case owner
        /// It has begun this move.
        case moving(id: UUID)
        /// It has released the VM, and waits for this site to acquire it.
        case released(handover: SiteHandover)
        /// It has a replica, or no such VM.
        case notOwner

        /// The report for a VM that exists, with its replication state.
        public init(_ state: ReplicationState?) {
            if let handover = state?.handover {
                self = .released(handover: handover)
            } else if let id = state?.move {
                self = .moving(id: id)
            } else {
                self = state == nil || state?.role == .primary ? .owner : .notOwner
            }
        }
    }

    /// What the source node does.
    public enum SourceStep: Hashable, Sendable {
        /// Log `cancelMove`, and decide again. A release that is still in transit may win.
        case cancel
        /// The VM stays, and its guest may resume.
        case keep
        /// The VM was released: end QEMU, and make the disks the newest recovery point.
        case becomeReplica
        /// The VM may have run elsewhere: end QEMU.
        case discard
    }

    /// - Parameters:
    ///   - generation: The generation when the move began.
    ///   - mayHaveReleased: Whether the node got as far as proposing the release.
    ///   - isOwner: Whether this node has owned the VM in its cluster since the move began.
    public static func source(move: UUID, generation: UInt64, mayHaveReleased: Bool, isOwner: Bool, state: ReplicationState?) -> SourceStep
    {
        guard isOwner else { return .discard }
        guard let state else { return .keep }
        if state.move == move { return .cancel }
        if state.role == .primary { return state.generation == generation || !mayHaveReleased ? .keep : .discard }
        return mayHaveReleased && state.role == .replica && state.generation == generation + 1 ? .becomeReplica : .discard
    }

    /// What the destination node does.
    public enum DestinationStep: Hashable, Sendable {
        /// Keep the incoming QEMU, because the source may have released the VM.
        case wait
        /// Log `acquire`, and decide again.
        case acquire(SiteHandover)
        /// Resume the incoming QEMU.
        case resume
        /// The VM has arrived without its memory. Start it from its disks if its desired state is running.
        case boot
        /// End the incoming QEMU.
        case discard
    }

    /// - Parameters:
    ///   - hasMemory: Whether the incoming QEMU has the complete guest.
    ///   - state: Must be read after `peer`, because the source forgets a move once this site has acquired the VM.
    ///   - peer: nil if the source was not asked or did not respond.
    public static func destination(
        move: UUID, generation: UInt64, hasMemory: Bool, isOwner: Bool, state: ReplicationState?, peer: PeerState?
    ) -> DestinationStep {
        guard isOwner, let state else { return .discard }
        // After a failover the disks may be at another recovery point, so only this move's handover makes the memory valid.
        if state.role == .primary, state.isAcquired, state.generation == generation + 1 { return hasMemory ? .resume : .boot }
        guard state.role == .replica, state.generation == generation else { return .discard }
        if case .released(let handover) = peer, handover.move == move { return .acquire(handover) }
        return hasMemory && (peer == nil || peer == .moving(id: move)) ? .wait : .discard
    }

    /// What the owner does about replication that existed only for a move.
    public enum CleanupStep: Hashable, Sendable {
        /// Make the VM an ordinary VM.
        case disable
        /// Delete the source's copy so that it can be undeleted.
        case deleteSource
        /// Delete the copy of a move that failed.
        case deleteCopy
    }

    /// The next step for a VM that no move is working on; nil to wait.
    public static func cleanup(_ state: ReplicationState, peer: PeerState?) -> CleanupStep? {
        guard state.settings.isTemporary == true, state.move == nil else { return nil }
        switch state.role {
        // If the copy was started in a failover, both entries must stay until one primary has superseded the other.
        case .primary: return state.isAcquired || peer == .notOwner ? .disable : nil
        // Temporary replication begins at generation 1.
        case .replica: return peer != .owner ? nil : state.generation > 1 ? .deleteSource : .deleteCopy
        case .superseded, .test: return nil
        }
    }
}

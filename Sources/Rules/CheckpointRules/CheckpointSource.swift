/// Decides when the relay of a protected VM may release the guest's output (decision 0128). One value serves one standby.
///
/// Checkpoints are numbered from 1, and the relay may capture the first one at once. Each passes these steps in order:
///
///     capture -> send -> acknowledgment -> write and flush -> release of the frames
///
/// The next checkpoint can be captured meanwhile, but is sent only after the last step. The standby therefore needs only one set of writes.
public struct CheckpointSource: Hashable, Sendable {
    /// A fact that the relay has observed.
    public enum Event: Hashable, Sendable {
        /// The relay has the memory and the device state of a checkpoint, and has sealed its writes and frames. The guest is paused.
        case captured(UInt64)
        /// The standby has stored the complete checkpoint.
        case acknowledged(UInt64)
        /// The writes of the checkpoint are durable on the volumes.
        case flushed(UInt64)
        /// The link is closed, silent or too slow, or the standby has violated the protocol.
        case linkLost
        /// The log has committed the drop of the standby.
        case dropped
    }

    /// A step that the relay must perform.
    public enum Effect: Hashable, Sendable {
        /// Send the checkpoint, and resume the guest.
        case send(UInt64)
        /// Capture the next checkpoint when the interval ends.
        case capture
        /// Write the writes of the checkpoint to the volumes in their order, and flush them.
        case write(UInt64)
        /// Release the frames of the checkpoint.
        case releaseFrames(UInt64)
        /// Report that the standby must be dropped. All output stays held.
        case requestDrop
        /// Write and flush all held writes in their order, release all held frames, and stop holding output.
        case passThrough
    }

    private enum Phase { case protecting, awaitingDrop, dropped }

    /// The last checkpoint whose output is released; 0 before the first.
    public private(set) var released: UInt64 = 0
    private var acknowledged: UInt64 = 0
    private var sent: UInt64 = 0
    private var captured: UInt64 = 0
    private var phase = Phase.protecting

    /// Begins the protection by a new standby.
    public init() {}

    /// Whether the standby has a checkpoint, and receives new ones.
    public var isSynchronized: Bool { phase == .protecting && acknowledged > 0 }
    /// Whether the output stays held until the log has dropped the standby.
    public var isAwaitingDrop: Bool { phase == .awaitingDrop }

    private var isWriting: Bool { released < acknowledged }

    /// Returns the steps that follow from an event, in the order in which the relay must begin them.
    public mutating func handle(_ event: Event) -> [Effect] {
        switch event {
        case .captured(let number):
            guard phase == .protecting else { return [] }
            guard number == captured + 1, captured == sent else { return handle(.linkLost) }
            captured = number
            return sendIfDue()
        case .acknowledged(let number):
            guard phase == .protecting else { return [] }
            guard number == sent, number == acknowledged + 1 else { return handle(.linkLost) }
            acknowledged = number
            return [.write(number)]
        case .flushed(let number):
            guard isWriting, number == acknowledged else { return [] }
            // The standby has this checkpoint, so its frames are safe even if the link has failed since.
            released = number
            return [.releaseFrames(number)] + (phase == .dropped ? [.passThrough] : sendIfDue())
        case .linkLost:
            guard phase == .protecting else { return [] }
            phase = .awaitingDrop
            return [.requestDrop]
        case .dropped:
            guard phase != .dropped else { return [] }
            phase = .dropped
            // Later writes must not overtake those in flight.
            return isWriting ? [] : [.passThrough]
        }
    }

    private mutating func sendIfDue() -> [Effect] {
        guard phase == .protecting, captured > sent, released == sent else { return [] }
        sent = captured
        return [.send(sent), .capture]
    }
}

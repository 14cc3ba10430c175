/// Decides what the relay of a standby does with checkpoints, and from which one the guest continues (decision 0128).
///
/// QEMU cannot undo a page that it has loaded. It therefore gets only the memory of complete checkpoints, and the device state only at the
/// takeover. The relay stores at most two checkpoints: the current one, and its successor while QEMU still loads the current one.
public struct CheckpointReceiver: Hashable, Sendable {
    /// A fact that the relay has observed.
    public enum Event: Hashable, Sendable {
        /// The complete message of a checkpoint has arrived.
        case received(UInt64)
        /// QEMU has the memory of the checkpoint.
        case loaded(UInt64)
        /// The link is closed.
        case linkLost
        /// The log has made this node the owner, and names this standby.
        case takeOver
        /// The writes of the current checkpoint are durable on the volumes.
        case replayed
    }

    /// A step that the relay must perform.
    public enum Effect: Hashable, Sendable {
        /// Replace the stored device state and writes with those of the checkpoint, and acknowledge it.
        case acknowledge(UInt64)
        /// Pass the memory of the checkpoint to QEMU.
        case load(UInt64)
        /// Close the link, and discard every checkpoint that is not acknowledged.
        case closeLink
        /// Write the writes of the checkpoint to the volumes, and flush them.
        case replay(UInt64)
        /// Pass the device state of the checkpoint to QEMU, so that the guest can continue.
        case resume(UInt64)
        /// Report that no checkpoint exists. The VM must boot.
        case failTakeover
    }

    private enum Phase { case receiving, disconnected, awaitingLoad, replaying, finished }

    /// The last acknowledged checkpoint, from which a takeover continues; nil before the first.
    public private(set) var current: UInt64?
    private var isLoading = false
    private var hasSuccessor = false
    private var phase = Phase.receiving

    /// Creates a standby without a checkpoint.
    public init() {}

    /// Returns the steps that follow from an event, in the order in which the relay must begin them.
    public mutating func handle(_ event: Event) -> [Effect] {
        switch event {
        case .received(let number):
            guard phase == .receiving else { return [] }
            guard number == (current ?? 0) + 1, !hasSuccessor else { return handle(.linkLost) }
            hasSuccessor = true
            return advance()
        case .loaded(let number):
            guard isLoading, number == current else { return [] }
            isLoading = false
            return advance()
        case .linkLost:
            guard phase == .receiving else { return [] }
            // The current checkpoint stays, because the source can be dead.
            phase = .disconnected
            return [.closeLink]
        case .takeOver:
            guard phase == .receiving || phase == .disconnected else { return [] }
            let closing = handle(.linkLost)
            phase = current == nil ? .finished : .awaitingLoad
            return closing + (current == nil ? [.failTakeover] : advance())
        case .replayed:
            guard phase == .replaying, let current else { return [] }
            phase = .finished
            return [.resume(current)]
        }
    }

    private mutating func advance() -> [Effect] {
        guard !isLoading else { return [] }
        if phase == .awaitingLoad, let current {
            phase = .replaying
            return [.replay(current)]
        }
        guard phase == .receiving, hasSuccessor else { return [] }
        let number = (current ?? 0) + 1
        (current, isLoading, hasSuccessor) = (number, true, false)
        return [.acknowledge(number), .load(number)]
    }
}

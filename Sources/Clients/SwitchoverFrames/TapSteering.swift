import CPacketSocket

/// How a multiqueue tap selects the queue for a frame to the guest.
///
/// ``FrameRecorder`` and ``FrameInjector`` need one frame order per tap, so both nodes use ``firstQueue`` around a switchover.
/// The setting belongs to the tap and outlives the process that applied it.
public enum TapSteering: Sendable {
    /// The kernel's default: each flow has its own queue.
    case byFlow
    /// All frames go to queue 0.
    case firstQueue

    /// Applies the setting. Frames that are already queued stay in their queues.
    ///
    /// - Parameters:
    ///   - interface: The name of the tap.
    ///   - processID: A process that has the tap open, normally QEMU.
    /// - Throws: ``FrameError/cannotPrepare(interface:step:reason:)``.
    public func apply(to interface: String, openIn processID: Int32) throws(FrameError) {
        let result = cpacket_steer(processID, interface, self == .firstQueue ? 1 : 0)
        guard result == 0 else { throw .cannotPrepare(interface: interface, step: "set the queue steering of", reason: reason(result)) }
    }
}

/// Which recorded frames the guest has not seen because it was stopped.
///
/// QEMU takes frames from the tap in order, and stops reading when the network layer refuses one. So all frames that are left in the tap
/// after the stop are the guest's, however long they waited, and the number of frames taken tells which they are.
///
/// Of those taken the guest missed the last **two** at most (QEMU 7.2: `do_vm_stop`, `net_vm_change_state_handler`, `tap_send`; measured):
/// - The thread that migrates declares the machine stopped, and then waits for the vCPUs while the main loop still runs. The main loop takes one
///   frame, which is refused and put aside; reading ends. The same happens before the stop when the guest has no receive buffer free.
/// - When the vCPUs have halted, what was put aside is thrown away **and reading begins again**: one more frame is taken and put aside,
///   and stays behind on the source.
///
/// Nothing shows whether the guest has received these two, because a busy host can delay the stop for any time. They are always
/// forwarded. A repeated frame is harmless, and a lost one is not.
struct Selection: Hashable, Sendable {
    /// The moment of QEMU's STOP event, CLOCK_REALTIME in microseconds.
    var cut: Int64
    /// The ordinal of the last frame that QEMU took; nil when that could not be found out, and then times decide alone.
    var lastTaken: UInt64?
    /// The arrival time of the oldest frame that is known to be left in the tap; nil if there is none.
    var oldestLeft: Int64?

    /// How many of the last frames taken are in doubt.
    static let doubtful: UInt64 = 2
    /// Without a count: how long before STOP a frame may have arrived and yet not have reached the guest. There is no limit to what is
    /// repeated then. On a machine with four busy programs the vCPUs were waited for up to 7 ms.
    static let margin: Int64 = 20_000

    func wants(ordinal: UInt64, microseconds: Int64) -> Bool {
        if microseconds >= cut { return true }
        guard let lastTaken else { return microseconds >= min(cut, oldestLeft ?? cut) - Self.margin }
        return ordinal + Self.doubtful > lastTaken
    }
}

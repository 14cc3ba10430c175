/// Compares the captured frames with the tap's `tx_packets` to find the last frame that QEMU or vhost-net has read.
///
/// The two counts differ by a constant offset while the tap is empty. A frame that the capture misses or the tap drops changes that
/// offset, so it is learned again. The previous offset stays valid for the frames before the gap.
struct TapQueue: Hashable, Sendable {
    /// Frames handed to the tap since recording began.
    private(set) var handed: UInt64 = 0
    private var current = Calibration()
    private var previous: Calibration?
    private var lastCounters: Counters?

    private struct Counters: Hashable, Sendable {
        var taken: UInt64
        var dropped: UInt64
    }

    /// The offset for one run of frames without a gap.
    private struct Calibration: Hashable, Sendable {
        /// The smallest `handed - taken` seen, modulo 2^64. It is never below the true offset.
        var offset: Int64?
        /// How often that value was seen while the reader was idle.
        var sightings = 0
        var confirmedAt: Int64?
        /// The last frame that is known to belong to this run.
        var lastOrdinal: UInt64 = 0

        func ordinal(taken: UInt64) -> UInt64? { offset.flatMap { UInt64(exactly: Int64(bitPattern: taken) &+ $0) } }
        func covers(taken: UInt64) -> Bool { ordinal(taken: taken).map { $0 <= lastOrdinal } ?? false }
    }

    /// A tap is empty most of the time, so the true offset is seen often. A rare value may come from a tap that was never empty.
    private static let enoughSightings = 3

    mutating func hand() { handed += 1 }

    /// Records a gap in the capture.
    mutating func missed() {
        // A stopped guest's tap can overflow many times. Keep the run that contains the last frame read.
        let isPreviousNeeded = previous?.covers(taken: lastCounters?.taken ?? 0) ?? false
        if current.confirmedAt != nil, !isPreviousNeeded { previous = current }
        current = Calibration()
    }

    /// Adds a reading of the tap's counters.
    ///
    /// - Parameters:
    ///   - before: `tx_packets` before the latest frames were counted with ``hand()``.
    ///   - after: `tx_packets` afterwards.
    ///   - dropped: `tx_dropped` afterwards.
    ///   - microseconds: The time of the reading.
    mutating func observe(before: UInt64, after: UInt64, dropped: UInt64, at microseconds: Int64) {
        if let lastCounters, lastCounters.dropped != dropped { missed() }
        lastCounters = Counters(taken: after, dropped: dropped)
        current.lastOrdinal = handed
        let difference = Int64(bitPattern: handed &- before)
        if let offset = current.offset, difference > offset { return }
        if difference != current.offset { current = Calibration(offset: difference, lastOrdinal: handed) }
        guard before == after else { return }
        current.sightings += 1
        if current.sightings == Self.enoughSightings { current.confirmedAt = microseconds }
    }

    /// Returns the ordinal of the last frame read, or nil if it is not certain.
    ///
    /// - Parameters:
    ///   - taken: The current `tx_packets`.
    ///   - microseconds: A time at which the guest was still running. An offset learned later is ignored, because the full tap of a
    ///     stopped guest has counters as steady as those of an empty tap.
    func lastTaken(taken: UInt64, learnedBy microseconds: Int64) -> UInt64? {
        var current = current
        current.lastOrdinal = handed
        let run = previous.flatMap { $0.covers(taken: taken) ? $0 : nil } ?? current
        guard let confirmedAt = run.confirmedAt, confirmedAt <= microseconds, run.covers(taken: taken) else { return nil }
        return run.ordinal(taken: taken)
    }

    /// Returns an upper bound for the last frame read: all later frames are still in the tap.
    func lastTakenAtMost(taken: UInt64) -> UInt64? { current.ordinal(taken: taken) }
}

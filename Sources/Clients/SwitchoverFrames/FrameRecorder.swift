import CPacketSocket
import Foundation

/// What ``FrameRecorder/frames(from:after:)`` found.
public struct RecordedFrames: Hashable, Sendable {
    /// In the order in which they were handed to the tap.
    public var frames: [RecordedFrame]
    /// Give this as `after` to get the next ones.
    public var lastSequence: UInt64
    /// A lower bound for the frames that are missing from this result because the recorder overflowed.
    public var missed: Int
}

/// Source side of a lossless switchover: keeps the frames that were handed to the guest's tap, so that those which came too late
/// for the guest here can be handed to it on its new node.
///
/// Start it before the switchover (the last pass of memory is early enough; some 50 ms are needed to learn the tap's count), ask
/// with the time of QEMU's STOP event, and go on asking until the network has learned the guest's new place.
///
/// Rules:
/// - Frames to the guest's address, broadcast and multicast are kept; frames that carry its own address as source are not.
/// - Broadcast and multicast also reach the destination by themselves. All of them are reported here; ``FrameInjector`` leaves out
///   those that it saw arrive there.
/// - Which frames the guest has seen already is decided by counting, see ``Selection``. A multiqueue tap needs
///   ``TapSteering/firstQueue`` for that.
public final class FrameRecorder: Sendable {
    /// A guest that has left more frames from before the recording in its tap does not read the adapter, and gets none of them.
    private static let earlierFrameLimit = 1_024
    /// How often the tap is emptied until no frame arrives meanwhile.
    private static let readingLimit = 100

    private let capture: PacketCapture<Sink>

    /// - Parameters:
    ///   - interface: The guest's tap, in the network namespace of the calling thread.
    ///   - mac: The guest's Ethernet address, six bytes.
    ///   - frameLimit: Frames kept at most; the oldest make room.
    ///   - byteLimit: Bytes kept at most.
    /// - Throws: ``FrameError/invalidAddress(_:)``, ``FrameError/cannotOpen(interface:reason:)``.
    public init(interface: String, mac: [UInt8], frameLimit: Int = 32_768, byteLimit: Int = 64 << 20) throws(FrameError) {
        capture = try PacketCapture(
            interface: interface, guest: mac, filter: .toGuest,
            sink: Sink(guest: mac, store: FrameStore(frameLimit: max(1, frameLimit), byteLimit: max(65_536, byteLimit))))
    }

    deinit { stop() }

    /// The frames that the guest has not seen because it was stopped at `cut`, those first that it must get first.
    ///
    /// - Parameters:
    ///   - cut: Time of the STOP event of this machine's QEMU: CLOCK_REALTIME in microseconds. Call this after the event, and with the
    ///     same value as long as it is the same stop.
    ///   - sequence: 0 at first, then what the last answer said; so each frame is given out once.
    public func frames(from cut: Int64, after sequence: UInt64) -> RecordedFrames {
        capture.withSink { (sink, socket) in
            sink.frames(from: cut, after: sequence, counters: socket.readCounters())
        } ended: { sink in
            sink.frames(from: cut, after: sequence, counters: nil)
        }
    }

    /// Returns the frames that the guest has missed, but that ``frames(from:after:)`` has left out.
    ///
    /// That method assumes that the tap was empty at some time during the recording, which a busy host or guest can prevent. This one
    /// reads the tap to its end, and so finds its exact length at the stop. Call it once, when the guest runs elsewhere.
    ///
    /// - Parameter processID: The stopped QEMU, which still has the tap open.
    /// - Throws: ``FrameError/cannotOpen(interface:reason:)``.
    public func overlookedFrames(openIn processID: Int32) throws(FrameError) -> [[UInt8]] {
        let reader = try TapReader(interface: capture.interface, openIn: processID)
        var (oldest, frames): ([[UInt8]]?, [[UInt8]]) = (nil, [])
        var handed: UInt64?
        // A frame that arrives during the reading is read but not counted yet, and adds one frame too many to the result.
        for _ in 0..<Self.readingLimit {
            let isExact = try capture.withSink { (sink, socket) throws(FrameError) in
                guard sink.queue.handed != handed else { return true }
                handed = sink.queue.handed
                let read = try reader.readAll(keeping: Self.earlierFrameLimit)
                oldest = oldest ?? read
                frames = socket.readCounters().map { sink.overlookedFrames(oldestInTap: oldest ?? [], counters: $0) } ?? []
                return false
            } ended: { _ throws(FrameError) in
                true
            }
            if isExact { break }
        }
        return frames
    }

    /// When the guest last sent a frame of its own: CLOCK_REALTIME in microseconds; nil when it sent none while recording.
    public var lastFrameFromGuest: Int64? {
        capture.withSink { (sink, _) in
            sink.lastFromGuest
        } ended: { sink in
            sink.lastFromGuest
        }
    }

    /// Whether a frame with the guest's own source address reached the tap from the network at or after `cut`.
    ///
    /// Such a frame is the destination's announcement. The switches on its path have learned the guest's new port.
    public func hasSeenAnnouncement(since cut: Int64) -> Bool {
        capture.withSink { (sink, _) in
            sink.lastAnnouncement >= cut
        } ended: { sink in
            sink.lastAnnouncement >= cut
        }
    }

    /// Ends recording; what was recorded stays readable.
    public func stop() { capture.stop() }

    private struct Sink: FrameSink {
        let guest: [UInt8]
        var store: FrameStore
        var queue = TapQueue()
        var lastFromGuest: Int64?
        var lastAnnouncement = Int64.min
        /// Decided once for each stop: while the guest is paused the count of frames taken stands still.
        var selection: Selection?
        /// The number of frames handed to the tap, and its ``level(_:)``, when the selection was made.
        var atSelection: (handed: Int64, level: Int64)?
        var losses: [(microseconds: Int64, frames: Int)] = []
        var missedTotal: Int64 = 0

        /// Returns the number of frames in the tap, plus a constant.
        func level(_ counters: cpacket_counters) -> Int64 {
            Int64(bitPattern: queue.handed &- counters.taken &- counters.dropped) &+ missedTotal
        }

        mutating func accept(_ frame: cpacket_frame, _ bytes: UnsafeRawBufferPointer) {
            let microseconds = frame.nanoseconds / 1_000
            guard frame.to_guest != 0 else {
                if !EthernetFrame.isAnnouncement(bytes) { lastFromGuest = microseconds }
                return
            }
            queue.hand()
            guard EthernetFrame.concerns(guest, bytes) else {
                if EthernetFrame.isSent(by: guest, bytes) { lastAnnouncement = microseconds }
                return
            }
            store.append(frame.content(bytes), microseconds: microseconds, ordinal: queue.handed)
        }

        mutating func missed(_ frames: Int) {
            queue.missed()
            missedTotal += Int64(frames)
            losses.append((currentMicroseconds(), frames))
            if losses.count > 64 { losses.removeFirst() }
        }

        mutating func observe(before: cpacket_counters, after: cpacket_counters) {
            queue.observe(before: before.taken, after: after.taken, dropped: after.dropped, at: currentMicroseconds())
        }

        mutating func frames(from cut: Int64, after sequence: UInt64, counters: cpacket_counters?) -> RecordedFrames {
            let selection: Selection
            if let known = self.selection, known.cut == cut {
                selection = known
            } else {
                let taken = counters?.taken
                let lastTaken = taken.flatMap { queue.lastTaken(taken: $0, learnedBy: cut - Selection.margin) }
                let bound = lastTaken ?? taken.flatMap { queue.lastTakenAtMost(taken: $0) }
                selection = Selection(cut: cut, lastTaken: lastTaken, oldestLeft: bound.flatMap { store.oldest(after: $0) })
                self.selection = selection
                atSelection = counters.map { (Int64(queue.handed), level($0)) }
            }
            let (kept, evicted) = store.frames(after: sequence, where: selection)
            let uncounted = losses.reduce(0) { $1.microseconds >= cut ? $0 + $1.frames : $0 }
            losses = []
            return RecordedFrames(frames: kept, lastSequence: store.lastSequence, missed: evicted + uncounted)
        }

        /// - Parameter counters: Those of the empty tap.
        func overlookedFrames(oldestInTap: [[UInt8]], counters: cpacket_counters) -> [[UInt8]] {
            guard let selection, let atSelection else { return [] }
            // It is negative if frames from before the recording were still unread.
            let lastTaken = atSelection.handed - (atSelection.level &- level(counters))
            let earlier = -lastTaken <= oldestInTap.count ? oldestInTap.prefix(max(Int(-lastTaken), 0)) : []
            let recorded = store.frames(omittedBy: selection, after: lastTaken - Int64(Selection.doubtful))
            return earlier.filter { EthernetFrame.concerns(guest, $0) } + recorded.map(\.bytes)
        }
    }
}

extension cpacket_frame {
    /// The frame as it was on the wire, behind its `virtio_net_hdr`.
    func content(_ bytes: UnsafeRawBufferPointer) -> [UInt8] {
        var content = [UInt8](bytes)
        if has_vlan != 0 { EthernetFrame.insertTag(identifier: vlan_tpid, control: vlan_tci, into: &content) }
        return content
    }
}

/// CLOCK_REALTIME in microseconds, the clock of QEMU's events and of the kernel's packet times.
func currentMicroseconds() -> Int64 {
    var now = timespec()
    clock_gettime(CLOCK_REALTIME, &now)
    return Int64(now.tv_sec) * 1_000_000 + Int64(now.tv_nsec) / 1_000
}

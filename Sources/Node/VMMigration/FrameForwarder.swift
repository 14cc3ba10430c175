import ClusterAPI
import ClusterModel
import Executors
import Foundation
import Logging
import MigrationRules
import NodeHost
import QEMU
import SwitchoverFrames
import VMProcess

/// Records the frames that reach the guest's adapters on the source after it has stopped there, and sends them to the destination.
actor FrameForwarder {
    /// Forwarding ends when no unicast frame has arrived for this long after the guest's announcement reached this node.
    private static let quietTime = Duration.milliseconds(300)
    /// The same without an announcement. Isolated networks filter it, and a slow destination sends it late.
    private static let quietTimeWithoutAnnouncement = Duration.seconds(5)
    /// Forwarding ends this long after the resume, even if the network has not learned the new port or the destination is down.
    private static let timeLimit = Duration.seconds(60)
    /// How long the record of a migration waits for the guest's first frame on the destination.
    private static let firstFrameWait = Duration.milliseconds(40)
    /// How long the guest's first frame is asked for when there is nothing to deliver.
    private static let firstFramePatience = Duration.seconds(1)
    /// Between two deliveries, and after one that failed.
    private static let pace = Duration.milliseconds(3)
    private static let paceAfterFailure = Duration.milliseconds(50)
    /// Between two requests without frames. They compete for the destination's CPU with a guest that has just resumed.
    private static let pollInterval = Duration.milliseconds(20)
    /// A guest that was silent for longer before the switchover gives nothing to measure a gap with.
    private static let measurableSilence: Int64 = 1_000_000
    /// While the outbox holds this much, further frames stay in the recorders, which are bounded.
    private static let outboxByteLimit = 64 << 20

    private let local: LocalMachine
    private let migration: UUID
    private let peer: any PeerOperations
    private let logger: Logger
    private var recorders: [(interface: String, recorder: FrameRecorder)] = []
    private var taken: [String: UInt64] = [:]
    private var outbox = FrameOutbox<CapturedFrame>()
    /// The frames that the destination has written to the guest's taps.
    private(set) var delivered = 0
    /// The frames that the destination has accepted and not written yet.
    private var queued = 0
    private var firstFrame: Double?
    private var missed = 0
    private var failure: String?
    private var lastUnicast = ContinuousClock.now
    private var lastRequest = ContinuousClock.now
    private var pump: Task<Void, Never>?
    private var isForwarding = false { didSet { progress.signal() } }
    /// Signaled after each reply of the destination, and when forwarding ends.
    private let progress = Broadcast()

    init(local: LocalMachine, migration: UUID, peer: any PeerOperations, logger: Logger) {
        self.local = local
        self.migration = migration
        self.peer = peer
        self.logger = logger
    }

    /// Steers each adapter's frames to one queue and starts recording them. If that fails, the migration continues and may lose frames.
    func startRecording() async {
        await local.steerFrames(.firstQueue)
        do {
            recorders = try local.machine.definition.onEveryAdapter({ try FrameRecorder(interface: $0, mac: $1) }, undo: { $0.stop() })
        } catch {
            logger.warning("failed to record frames for a switchover", metadata: ["migration": "\(migration)", "error": "\(error)"])
        }
    }

    /// Discards the recorded frames and restores the adapters' queues.
    func stopRecording() async {
        for (_, recorder) in recorders { recorder.stop() }
        recorders = []
        await local.steerFrames(.byFlow)
    }

    /// Moves new frames that the guest has missed from the recorders to the outbox.
    ///
    /// - Parameter cut: The guest's stop in microseconds since 1970; nil if it was already paused, and then no frame is forwarded.
    private func collect(from cut: Int64?) {
        guard let cut, outbox.byteCount < Self.outboxByteLimit else { return }
        for (interface, recorder) in recorders {
            let found = recorder.frames(from: cut, after: taken[interface] ?? 0)
            taken[interface] = found.lastSequence
            missed += found.missed
            if found.frames.contains(where: { !$0.isGroup }) { lastUnicast = .now }
            for frame in found.frames {
                outbox.append(CapturedFrame(interface: interface, bytes: Data(frame.bytes)), byteCount: frame.bytes.count)
            }
        }
    }

    /// Adds the frames that the recorders have left out because a tap was never empty. They arrive late, but are not lost.
    private func collectOverlookedFrames() {
        guard !local.process.hasEnded else { return }
        for (interface, recorder) in recorders {
            do {
                for bytes in try recorder.overlookedFrames(openIn: local.process.processID) {
                    outbox.append(CapturedFrame(interface: interface, bytes: Data(bytes)), byteCount: bytes.count)
                }
            } catch { logger.warning("failed to read the frames in a tap", metadata: ["migration": "\(migration)", "error": "\(error)"]) }
        }
    }

    /// Returns the frames for the request to resume. The batch is small, because the guest is paused while it is encoded and sent.
    func firstBatch(cut: Int64?) -> [CapturedFrame] {
        collect(from: cut)
        return outbox.batch(frameLimit: 256, byteLimit: 256 << 10)
    }

    /// Starts forwarding in the background: the guest runs on the destination.
    ///
    /// - Parameters:
    ///   - count: The number of frames in the request to resume.
    ///   - reply: The reply to it; nil if the destination rejected the request because it had resumed the guest long before.
    func begin(cut: Int64?, sent count: Int, reply: ResumeReply?) {
        guard pump == nil else { return }
        if let delivered = reply?.deliveredFrames { acknowledge(count, delivered: delivered, queued: reply?.queuedFrames ?? 0) }
        isForwarding = true
        lastRequest = .now
        pump = Task { await self.forward(cut: cut) }
    }

    private func acknowledge(_ count: Int, delivered: Int, queued: Int) {
        outbox.acknowledge(count)
        // The destination counts from 0 again if its service restarts.
        self.delivered = max(self.delivered, delivered)
        self.queued = queued
    }

    private func forward(cut: Int64?) async {
        defer { isForwarding = false }
        let began = ContinuousClock.now
        var announcedAt: ContinuousClock.Instant?
        var isQuiet = false
        var interval = Self.pace
        let hasEnded = await poll(within: Self.timeLimit, every: interval) {
            // The time is read first, so that a thread that was not scheduled does not mistake its own delay for silence.
            let now = ContinuousClock.now
            if !isQuiet {
                if announcedAt == nil, isAnnounced(since: cut) { announcedAt = now }
                collect(from: cut)
                let quietTime = announcedAt == nil ? Self.quietTimeWithoutAnnouncement : Self.quietTime
                isQuiet = now - max(announcedAt ?? began, lastUnicast) > quietTime
                if isQuiet { collectOverlookedFrames() }
            }
            let isLast = isQuiet && outbox.count == 0 && queued == 0
            let isPolling = queued > 0 || firstFrame == nil && now - began < Self.firstFramePatience
            interval = Self.pace
            if isLast || outbox.count > 0 || isPolling && now - lastRequest >= Self.pollInterval {
                do throws(APIError) { try await sendBatch(isLast: isLast) } catch {
                    failure = error.message
                    if error.code == .notFound { return true }
                    interval = Self.paceAfterFailure
                }
            }
            // The last request has no frames and is not repeated. It only lets the destination clean up sooner.
            return isLast
        }
        guard !hasEnded, !Task.isCancelled else { return }
        let reason = failure ?? "frames still arrive at the source, or the guest does not read them"
        logger.warning("frame forwarding timed out", metadata: ["migration": "\(migration)", "reason": "\(reason)"])
    }

    private func isAnnounced(since cut: Int64?) -> Bool {
        guard let cut else { return true }
        return recorders.allSatisfy { $0.recorder.hasSeenAnnouncement(since: cut) }
    }

    /// Sends the oldest frames. They stay in the outbox if the request fails.
    private func sendBatch(isLast: Bool) async throws(APIError) {
        let frames = outbox.batch(frameLimit: 1_024, byteLimit: 4 << 20)
        defer { lastRequest = .now }
        let reply = try await peer.deliverFrames(
            FrameDelivery(migration: migration, frames: frames, offset: outbox.offset, isLast: isLast ? true : nil))
        acknowledge(frames.count, delivered: reply.deliveredFrames, queued: reply.queuedFrames)
        firstFrame = firstFrame ?? reply.firstFrameMilliseconds
        progress.signal()
    }

    /// Waits until the destination has written the frames recorded so far, or has written none for a second.
    func awaitDelivery(cut: Int64?) async {
        guard isForwarding else { return }
        collect(from: cut)
        let target = outbox.offset + outbox.count
        while isForwarding, case let done = outbox.offset - queued, done < target {
            guard await progress.wait(within: .seconds(1), until: { !isForwarding || outbox.offset - queued != done }) else { return }
        }
    }

    /// The longest silence a peer of the guest saw: its last frame here, the blackout, its first frame there.
    func visibleGap(cut: Int64?, blackout: Duration?) async -> Duration? {
        guard let cut, let blackout else { return nil }
        guard let last = recorders.compactMap(\.recorder.lastFrameFromGuest).max(), cut - last < Self.measurableSilence else { return nil }
        await progress.wait(within: Self.firstFrameWait) { firstFrame != nil }
        return firstFrame.map { .microseconds(max(cut - last, 0)) + blackout + .milliseconds(Int64($0)) }
    }

    /// Stops recording.
    ///
    /// - Parameter hasMoved: Whether the guest runs on the destination. If so, this first waits until forwarding has finished.
    func close(hasMoved: Bool) async {
        if let pump {
            if !hasMoved { pump.cancel() }
            await withTaskCancellationHandler {
                await pump.value
            } onCancel: {
                pump.cancel()
            }
            let lost = missed + outbox.count
            if lost > 0 {
                logger.warning(
                    "frames were lost at a switchover",
                    metadata: ["migration": "\(migration)", "frames": "\(lost)", "reason": "\(failure ?? "the recorder overflowed")"])
            }
        }
        pump = nil
        await stopRecording()
    }
}

extension VMDefinition {
    /// Makes something for the tap of every adapter, by ``VMInterface/name``; if one cannot be made, those before it are undone.
    func onEveryAdapter<Made>(
        _ make: (_ tap: String, _ mac: [UInt8]) throws -> Made, undo: (Made) -> Void
    ) throws -> [(String, Made)] {
        var all: [(String, Made)] = []
        do {
            for (index, interface) in interfaces.enumerated() {
                all.append((interface.name, try make(tap(index).name, interface.mac.bytes)))
            }
        } catch {
            for (_, made) in all { undo(made) }
            throw error
        }
        return all
    }
}

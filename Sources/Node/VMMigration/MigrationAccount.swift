import ClusterAPI
import ClusterModel
import Foundation
import MigrationRules

/// What a source tells of its migration: to those who follow it, and at the end for the history.
struct MigrationAccount {
    private let began = ContinuousClock.now
    private let startedAt = Date()
    /// The user who started the migration.
    let requestedBy = Requester.name ?? Requester.root
    private let followers = Followers<MigrationStatus>()
    /// A sentence for the operator about what goes on now.
    var note: String?
    /// Whether the node has canceled the migration because it lost quorum.
    var hasLostQuorum = false
    private(set) var record: MigrationRecord?

    /// Since the order.
    var elapsed: Duration { ContinuousClock.now - began }

    func status(_ id: UUID, _ rules: SourceMigration) -> MigrationStatus {
        let statistics = rules.statistics
        let sent = statistics?.sentSoFar(in: rules.phase)
        return MigrationStatus(
            id: id, order: rules.order, source: rules.source,
            progress: MigrationProgress(
                phase: rules.phase, pass: statistics?.pass ?? 0, totalBytes: statistics?.totalBytes ?? 0,
                transferredBytes: sent?.sent ?? 0, remainingBytes: statistics?.remainingBytes ?? 0,
                bytesPerSecond: rules.bytesPerSecond, dirtyBytesPerSecond: statistics?.dirtyBytesPerSecond ?? 0,
                predictedBlackoutMilliseconds: rules.predictedBlackout?.milliseconds,
                throttlePercent: statistics?.throttlePercent ?? 0, elapsedMilliseconds: elapsed.milliseconds, note: note,
                uncompressedBytes: sent?.uncompressed),
            record: record)
    }

    func follow(from status: MigrationStatus) -> AsyncThrowingStream<MigrationStatus, any Error> {
        record == nil ? followers.follow(from: status) : Followers.over(status)
    }
    func tell(_ status: MigrationStatus) { followers.tell(status) }
    func end() { followers.end() }

    /// Makes the record, which is the last that is told.
    ///
    /// - Parameter last: What QEMU counted.
    mutating func close(
        _ id: UUID, _ rules: SourceMigration, _ ending: EndingReport, last: TransferStatistics?, blackout: Duration?, visibleGap: Duration?,
        forwardedFrames: Int
    ) {
        // QEMU counts how often it looked for changed pages, which is more than once for a guest that stands still.
        let passes = min(last?.pass ?? 0, rules.order.kind == .quick ? 1 : .max)
        let cause = hasLostQuorum && ending.outcome == .cancelled ? "\(rules.source) lost quorum. " : ""
        record = MigrationRecord(
            id: id, order: rules.order, source: rules.source, outcome: ending.outcome, owner: ending.owner, isRunning: ending.isRunning,
            startedAt: startedAt, totalMilliseconds: elapsed.milliseconds, blackoutMilliseconds: blackout?.milliseconds,
            visibleGapMilliseconds: visibleGap?.milliseconds, transferredBytes: last?.linkBytes ?? 0, passes: passes,
            forwardedFrames: forwardedFrames, message: cause + ending.message)
        let user = requestedBy
        record?.requestedBy = user
        record?.uncompressedBytes = last?.transferredBytes
    }
}

/// What the guest and its peers notice of the switchover.
struct Switchover {
    /// Frames that reach the machine here and belong there.
    let frames: FrameForwarder
    var isRecording = false
    /// When the guest stopped, in microseconds since 1970. QEMU tells it.
    var cut: Int64?
    private(set) var blackout: Duration?
    /// When each phase of the pause began, in milliseconds after the guest stopped.
    private(set) var timeline: [MigrationPhase: Int64] = [:]

    init(frames: FrameForwarder) { self.frames = frames }

    mutating func record(_ phase: MigrationPhase) {
        if let cut, timeline[phase] == nil { timeline[phase] = (Int64(Date().timeIntervalSince1970 * 1e6) - cut) / 1_000 }
    }

    mutating func noteResumed() {
        if let cut { blackout = .microseconds(Int64(Date().timeIntervalSince1970 * 1e6) - cut) }
    }
    var visibleGap: Duration? {
        get async { await frames.visibleGap(cut: cut, blackout: blackout) }
    }
}

/// The machine as it was here before it was to be moved, and what has become of it here since.
struct StayingMachine {
    var before = VMRunState.running
    var note: String?
    /// Why one that is kept does not run yet.
    var standstill: String?
    /// The epoch under which it goes on here, once that is certain.
    var keptUnder: UInt64?
}

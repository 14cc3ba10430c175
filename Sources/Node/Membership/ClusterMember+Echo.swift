import ClusterModel
import ClusterRules
import Logging

/// Whether Corosync on this node is alive, told by messages that this node sends to itself through the group.
///
/// A Corosync that is stopped or starved says nothing: no ring ends here, while the others form one without this node and go on. What it
/// said last must not be believed for longer than they need for that.
extension ClusterMember {
    /// How long this ring waits for its token. More nodes are given more time, and ask less often: each message turns the token for all.
    private var token: Duration { configuration.ringToken }
    private var echoInterval: Duration { token / 2 }
    /// Less than what ends the old ring everywhere: the token's time and 1.2 times as much for consensus, counted from the last message that
    /// came through.
    private var echoLimit: Duration { token * 2 }
    /// While a new ring is decided about Corosync holds back all messages, for as long as votequorum waits for its device (`sync_timeout`, 5 s), and
    /// rings may follow one another. Nothing is believed in that time anyway.
    private static let syncLimit = Duration.seconds(15)

    struct Echo: Sendable {
        var number: UInt64 = 0
        /// When the one under way was sent.
        var sentAt: ContinuousClock.Instant?
        /// When the last one that came back was sent: at that time, or later, Corosync ordered messages in a ring with this node.
        var provenAt = ContinuousClock.now
        /// When the next echo must be sent to renew that proof in time. A higher token timeout does not extend an existing proof.
        var dueAt = ContinuousClock.now
        /// When votequorum last decided. What was sent before may not have come back yet.
        var decidedAt = ContinuousClock.now
        /// Whether the witness was told that this node is in no ring.
        var isRingGone = false
    }

    /// When the next echo is due, if the one in flight returns. A time in the past means that Corosync is late.
    var nextEcho: ContinuousClock.Instant { echo.sentAt.map { $0 + echoInterval } ?? min(echo.dueAt, echo.provenAt + echoInterval) }

    /// Called at each beat.
    ///
    /// - Parameter isRound: Whether the beat starts a round. Echoes that are at least as frequent as the rounds share their wakeups.
    func listenToCorosync(isRound: Bool = false) {
        let now = ContinuousClock.now
        if !standing.members.isEmpty, echo.sentAt == nil, now >= nextEcho || isRound && echoInterval <= BeatSchedule.roundInterval {
            echo.number += 1
            echo.sentAt = now
            send(.echo(number: echo.number))
        }
        let limit = standing.isRingDecided ? echoLimit : Self.syncLimit
        let isSilent = !standing.members.isEmpty && now - echo.provenAt > limit
        tellWitness(isRingGone: isSilent && now - echo.decidedAt > limit)
        guard isSilent != standing.isCorosyncSilent else { return }
        standing.isCorosyncSilent = isSilent
        if isSilent {
            logger.warning("Corosync does not deliver messages on this node", metadata: ["seconds": "\(limit.components.seconds)"])
        } else {
            logger.notice("Corosync delivers messages again")
        }
        publish()
    }

    /// A holder that hangs must let the witness go; one whose new ring was decided about a moment ago does not hang.
    private func tellWitness(isRingGone: Bool) {
        guard isRingGone != echo.isRingGone else { return }
        echo.isRingGone = isRingGone
        if isRingGone {
            witnessPort?.ringGone()
        } else if let arbitrationRing {
            witnessPort?.newRing(arbitrationRing)
        }
    }

    func heardEcho(_ number: UInt64, from member: ClusterRules.GroupMember) {
        guard member == ownMember, number == echo.number, let sentAt = echo.sentAt else { return }
        recordProof(at: sentAt)
        listenToCorosync()
    }

    /// The group has changed, so Corosync is alive; what was under way may have gone with the group before.
    func groupIsAlive() { recordProof(at: .now) }

    private func recordProof(at time: ContinuousClock.Instant) {
        echo.sentAt = nil
        echo.provenAt = time
        echo.dueAt = time + echoInterval
        provenAlive(until: time + echoLimit)
    }
}

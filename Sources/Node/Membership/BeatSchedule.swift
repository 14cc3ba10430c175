/// Decides when a ``ClusterMember`` next checks its deadlines.
///
/// The member beats ten times a second while a deadline can be near. At rest, it beats only for its rounds and its echoes.
struct BeatSchedule {
    static let shortInterval = Duration.milliseconds(100)
    /// The interval of the periodic work, which includes the witness vote and the leader's pulse.
    static let roundInterval = Duration.milliseconds(500)
    /// How long the short interval applies after a change, and how long the leader may be silent at rest. The log's deadlines are longer.
    static let restDelay = Duration.milliseconds(1_500)

    /// When the last message from the leader of the open epoch arrived.
    var leaderHeardAt: ContinuousClock.Instant
    private var changedAt: ContinuousClock.Instant
    private var nextRound: ContinuousClock.Instant
    /// The last beat and the next one, if they are more than the short interval apart.
    private var rest: Range<ContinuousClock.Instant>?

    init(now: ContinuousClock.Instant) { (leaderHeardAt, changedAt, nextRound) = (now, now, now + Self.roundInterval) }

    /// - Returns: Whether this beat starts a round.
    mutating func beginRoundIfDue(at now: ContinuousClock.Instant) -> Bool {
        guard now >= nextRound else { return false }
        nextRound = now + Self.roundInterval
        return true
    }

    /// The time of the next beat.
    ///
    /// - Parameter isAtRest: Whether the member waits for nothing.
    mutating func next(after now: ContinuousClock.Instant, isAtRest: Bool, echoDue: ContinuousClock.Instant) -> ContinuousClock.Instant {
        let soon = now + Self.shortInterval
        rest = nil
        guard isAtRest, now - changedAt >= Self.restDelay, now - leaderHeardAt < Self.restDelay else { return min(soon, nextRound) }
        let next = min(max(echoDue, soon), nextRound)
        if next > soon { rest = now..<next }
        return next
    }

    /// Ends the rest.
    ///
    /// - Returns: The new time of the next beat, at which it would be without the rest; nil if the scheduled beat remains.
    mutating func noteChange(at now: ContinuousClock.Instant) -> ContinuousClock.Instant? {
        changedAt = now
        guard let rest else { return nil }
        self.rest = nil
        let beats = ((now - rest.lowerBound) / Self.shortInterval).rounded(.down) + 1
        return min(rest.lowerBound + Self.shortInterval * beats, rest.upperBound)
    }
}

/// Decides when a node polls a guest, and which queries it sends. Times are offsets on a monotonic clock.
public struct GuestPollSchedule: Sendable {
    /// The time between two polls.
    public static let interval = Duration.seconds(30)
    /// The time between two polls while a guest boots. No guest can cause more frequent polls.
    public static let shortInterval = Duration.seconds(3)
    /// How long the short interval applies if the guest reports no address.
    public static let bootPeriod = Duration.seconds(120)

    private var bootEndsAt = Self.bootPeriod
    private var lastPollAt: Duration?
    private var suspensions: [GuestQuery: (until: Duration, length: Duration)] = [:]

    /// Creates the schedule of a guest that is first seen at time zero.
    public init() {}

    /// Whether a poll should start.
    public func isDue(at now: Duration) -> Bool {
        lastPollAt.map { now - $0 >= (now < bootEndsAt ? Self.shortInterval : Self.interval) } ?? true
    }

    /// Returns the queries that are not suspended.
    public func queries(at now: Duration) -> [GuestQuery] { GuestQuery.allCases.filter { now >= suspensions[$0]?.until ?? .zero } }

    /// Records that the guest was reset, or that its agent started or stopped.
    public mutating func guestChanged(at now: Duration) { (bootEndsAt, suspensions) = (now + Self.bootPeriod, [:]) }

    /// Records the end of a poll.
    public mutating func polled(at now: Duration, hasAddress: Bool) {
        // The first poll only enables the balloon statistics, so a second one follows soon.
        if hasAddress, lastPollAt != nil { bootEndsAt = .zero }
        lastPollAt = now
    }

    /// Records a response in time.
    public mutating func responded(to query: GuestQuery) { suspensions[query] = nil }

    /// Suspends a slow query for 15 seconds, and four times as long each further time, up to an hour. It blocks the agent for commands.
    public mutating func timedOut(_ query: GuestQuery, at now: Duration) {
        let length = suspensions[query].map { min($0.length * 4, .seconds(3_600)) } ?? .seconds(15)
        suspensions[query] = (now + length, length)
    }
}

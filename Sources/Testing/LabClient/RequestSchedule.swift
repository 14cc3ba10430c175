import ArgumentParser

/// Sends the requests of a probe at a constant rate, and then waits for the last responses.
///
/// While the guest is behind, the probe slows down, so that the requests do not overflow a queue. It continues at a low rate.
/// It therefore recovers if all pending requests were lost, and still reports them as lost.
struct RequestSchedule: ParsableArguments {
    private static let slowIntervalNanoseconds: UInt64 = 100_000_000

    @Option(help: "The duration in seconds. (default: until SIGTERM)") var seconds: Double?
    @Option(help: "The time between two requests.") var intervalMs: Double = 2
    @Option(help: "After the last request, stop waiting when no response has arrived for this time.") var lingerMs: Double = 8_000
    @Option(help: "Send only ten requests per second while this many wait for a response. (default: no limit)")
    var maxUnanswered: Int?

    func validate() throws {
        if let seconds, !(seconds > 0 && seconds <= 86_400) { throw ValidationError("--seconds must be greater than 0 and at most 86400") }
        guard intervalMs >= 0.01, intervalMs <= 60_000 else { throw ValidationError("--interval-ms must be 0.01 to 60000") }
        guard lingerMs >= 0, lingerMs <= 3_600_000 else { throw ValidationError("--linger-ms must be 0 to 3600000") }
        if let maxUnanswered, maxUnanswered < 1 { throw ValidationError("--max-unanswered must be at least 1") }
    }

    /// Runs a probe, and returns the time at which it stopped sending. Times are in nanoseconds.
    ///
    /// - Parameters:
    ///   - pending: See ``Tally/pending``.
    ///   - unanswered: The number of requests without a response.
    ///   - receive: Reads the responses that arrive within a time.
    func run(pending: () -> Int, unanswered: () -> Int, send: (_ now: UInt64) -> Void, receive: (_ timeout: UInt64) -> Void) -> UInt64 {
        let deadline = Deadline(seconds: seconds)
        var due = Clock.monotonic()
        var lastRequest = due
        while !deadline.isReached {
            let now = Clock.monotonic()
            if now >= due {
                if pending() < (maxUnanswered ?? Int.max) || now - lastRequest >= Self.slowIntervalNanoseconds {
                    send(now)
                    lastRequest = now
                }
                due = max(due + UInt64(intervalMs * 1e6), now)
            }
            receive(deadline.remaining(until: due))
        }
        let end = Clock.monotonic()
        // A slow guest can need longer for its queue than any fixed time. The wait ends, because each extension needs a shorter queue.
        // Responses to old requests count too, because new frames overtake those that a migration forwards.
        var lastProgress = end
        while unanswered() > 0, Clock.monotonic() < lastProgress + UInt64(lingerMs * 1e6) {
            let before = unanswered()
            receive(10_000_000)
            if unanswered() < before { lastProgress = Clock.monotonic() }
        }
        return end
    }
}

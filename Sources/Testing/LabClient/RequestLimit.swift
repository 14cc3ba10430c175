import ArgumentParser

/// Slows a probe down while the guest is behind, so that the requests do not overflow a queue.
///
/// The probe continues at a low rate. It therefore recovers if all pending requests were lost, and still reports them as lost.
struct RequestLimit: ParsableArguments {
    private static let slowIntervalNanoseconds: UInt64 = 100_000_000

    @Option(help: "Send only ten requests per second while this many wait for a response. (default: no limit)")
    var maxUnanswered: Int?

    func validate() throws {
        if let maxUnanswered, maxUnanswered < 1 { throw ValidationError("--max-unanswered must be at least 1") }
    }

    /// Returns whether the probe may send its next request.
    ///
    /// - Parameters:
    ///   - pending: See ``Tally/pending``.
    ///   - idleNanoseconds: The time since the last request.
    func allowsRequest(pending: Int, idleNanoseconds: UInt64) -> Bool {
        pending < (maxUnanswered ?? Int.max) || idleNanoseconds >= Self.slowIntervalNanoseconds
    }
}

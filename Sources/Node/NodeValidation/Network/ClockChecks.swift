import ClusterModel
import Foundation
import Validation

/// Whether the nodes' clocks agree.
enum ClockTests: TestFamily {
    static let questions: [any ProbeQuestion.Type] = [ClockQuestion.self]
    static let tests = [
        NodeTest(
            NetworkCatalogue.clockOffset,
            .eachPair { pair in
                let first = try await clock(of: pair.one, pair.context)
                return judge(pair.one, pair.other, ahead: try await clock(of: pair.other, pair.context) - first)
            })
    ]

    /// Certificates and logs bear a second; a minute means that nothing keeps the clock.
    private static let (apart, tooFarApart) = (1_000.0, 60_000.0)

    /// - Parameter milliseconds: How far the clock of `other` is ahead of that of `one`.
    static func judge(_ one: NodeName, _ other: NodeName, ahead milliseconds: Double) -> TestOutcome {
        let distance = abs(milliseconds)
        let verdict: Verdict = distance > tooFarApart ? .failure : distance > apart ? .warning : .pass
        let words = distance < 1_000 ? PacketTests.text(distance) : "\(Int(min(distance / 1_000, 1e12).rounded())) s"
        let (late, early) = milliseconds > 0 ? (one, other) : (other, one)
        return TestOutcome(
            ValidationFinding(
                verdict, .pair(one, other),
                reason: verdict == .pass
                    ? "The clocks agree within \(words)." : "The clock of \(early) is \(words) ahead of \(late).",
                figures: [Figure("Clock offset", distance, .milliseconds)]),
            headline: verdict == .failure ? "the clocks of \(one) and \(other) differ by \(words)" : nil)
    }

    private static let clockTries = 5
    /// In milliseconds.
    private static let clockExactness = 100.0

    /// Milliseconds that a node's clock is ahead of this node's, right to half the time of asking.
    private static func clock(of node: NodeName, _ context: StepContext) async throws -> Double {
        func now() -> Double { Date().timeIntervalSince1970 * 1_000 }
        var best = (ahead: 0.0, took: Double.infinity)
        // The quickest answer is the most exact one; a busy node may need several tries for a quick one.
        for _ in 0..<clockTries where best.took > clockExactness {
            let before = now()
            let answer = try await context.ask(ClockQuestion(), of: node)
            let after = now()
            if after - before < best.took { best = (Double(answer.now.rawValue) - (before + after) / 2, after - before) }
        }
        return best.ahead
    }
}

/// What the node's clock says now.
struct ClockQuestion: ProbeQuestion {
    struct Evidence: Codable, Hashable, Sendable {
        var now: WallTime
    }
    static let name = "clock"

    func answer(_ context: ProbeContext) -> Evidence { Evidence(now: WallTime(Date())) }
}

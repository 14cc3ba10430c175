import ClusterModel
import ClusterRules
import Foundation
import SCSI
import Validation

/// Whether an owner keeps its disk.
enum DefenceTests: TestFamily {
    static let tests = [
        NodeTest(
            StorageCatalogue.defence,
            .eachDisk { disk, context in
                try await ReservationStage.with([disk], context) { stage in
                    // Another node on each disk, so that all of them are owners where there are disks enough.
                    let place = context.subject.testableDisks.firstIndex(of: disk) ?? 0
                    return try await carryOut(stage, owner: stage.parties[place % stage.parties.count])
                }
            })
    ]

    private static func carryOut(_ stage: ReservationStage, owner: ReservationParty) async throws -> TestOutcome {
        guard let disk = stage.disks.first else { return TestOutcome() }
        let timings = ArbitrationTimings()
        let limits = Limits(lease: timings.lease / .milliseconds(1), silence: timings.silence / .milliseconds(1))
        let prepared = try await stage.perform(
            ReservationScript([stage.parties.map { .init($0, .register) }, [.init(owner, .borrow)], [.init(owner, .reserve)]]))
        guard prepared.allSatisfy(\.isAsExpected) else { return ScriptJudge.judge(prepared, on: stage.disks, .reserve) }
        // Half a second more than a challenger waits before it takes the disk.
        let milliseconds = Int(limits.silence) + 500
        let deadline = .milliseconds(milliseconds) + ProbePatience.answer
        // It holds on until all have watched it, also those that a busy node keeps from beginning in time.
        async let holding = stage.single(
            .beat(milliseconds: milliseconds + 8_000, interval: Int(timings.interval / .milliseconds(1))), by: owner, within: deadline)
        let challengers = try await stage.parties.filter { $0 != owner }.concurrentMap { party in
            ReservationAttempt(
                party, try await stage.single(.watch(owner: owner.key, milliseconds: milliseconds), by: party, within: deadline))
        }
        try await stage.stop(owner)
        return judge(DefenceEvidence(owner: owner, holding: try await holding, challengers: challengers), on: disk, limits)
    }

    /// Milliseconds, from the timings of the witness (Docs/decisions/0019-witness-arbitration.md).
    struct Limits: Hashable, Sendable {
        /// The owner's vote is no longer cast when no round was finished for so long.
        var lease: Double
        /// A challenger takes the disk when it saw no heartbeat for so long.
        var silence: Double
    }

    static func judge(_ evidence: DefenceEvidence, on disk: DiskID, _ limits: Limits) -> TestOutcome {
        let findings =
            [holding(evidence, disk, limits)]
            + evidence.challengers.map { watching($0, evidence.owner, pause: evidence.holding.longestPause, disk, limits) }
        let fails = findings.contains { $0.verdict == .failure }
        return TestOutcome(findings, headline: fails ? "the owner of disk \(disk) cannot keep its reservation" : nil)
    }

    private static func holding(_ evidence: DefenceEvidence, _ disk: DiskID, _ limits: Limits) -> ValidationFinding {
        let node = evidence.owner.node
        let subject = FindingSubject.disk(disk, node: node)
        let answer = evidence.holding
        guard answer.result == .done, let rounds = Distribution(answer.rounds) else {
            return .failure(subject, "\(node) did not keep the disk while other nodes tried to reserve it. \(answer.words)")
        }
        let figures = [Figure("Heartbeat round", rounds, .milliseconds)]
        let slow = rounds.maximum > limits.lease / 2
        return ValidationFinding(
            slow ? .warning : .pass, subject,
            reason: """
                \(node) kept the disk. It wrote its heartbeat and read the reservation \(counted(rounds.count, "time")), and the \
                slowest round took \(text(rounds.maximum))
                """
                    + (slow ? ". After \(text(limits.lease)), it would have lost the witness vote." : "."),
            cure: slow ? "Check the load on the array and on the path from \(node) to the array." : nil, figures: figures)
    }

    private static func watching(
        _ challenger: ReservationAttempt, _ owner: ReservationParty, pause: Double?, _ disk: DiskID, _ limits: Limits
    ) -> ValidationFinding {
        let node = challenger.party.node
        let subject = FindingSubject.disk(disk, node: node)
        guard challenger.answer.result == .done, let seen = challenger.answer.watching else {
            return .failure(subject, "\(node) could not monitor the heartbeat of \(owner.node). \(challenger.answer.words)")
        }
        let figures = [
            Figure("Longest silence seen", seen.longestSilence, .milliseconds), Figure("Refused", Double(seen.refusals), .count),
        ]
        if seen.wins > 0 || !seen.strangers.isEmpty {
            let strangers = seen.strangers.map(\.description).joined(separator: ", ")
            return .failure(
                subject,
                seen.wins > 0
                    ? "\(node) was able to reserve the disk \(counted(seen.wins, "time")) while \(owner.node) held it."
                    : "\(node) read a reservation holder other than \(owner.node): \(strangers).",
                cure: "The array loses reservations or grants one reservation to two nodes. Do not use it for a cluster.", figures: figures)
        }
        // An owner that wrote late, because it or the array was busy, was silent: nobody read old data.
        let wasLate = pause.map { $0 * 1.25 > seen.longestSilence } ?? false
        guard seen.moves > 0, seen.longestSilence <= limits.silence || wasLate else {
            return .failure(
                subject,
                """
                \(node) saw no heartbeat of \(owner.node) on the disk for \(text(seen.longestSilence)), although the heartbeat was \
                written. It would have taken over the disk.
                """,
                cure: "\(node) reads stale data. Disable any caches between this node and the array that the nodes do not share.",
                figures: figures)
        }
        guard seen.longestSilence <= limits.lease else {
            return .warning(
                subject,
                """
                The disk rejected \(counted(seen.refusals, "reservation attempt")) by \(node), but the node once saw no heartbeat of \
                \(owner.node) for \(text(seen.longestSilence)). After \(text(limits.silence)), it would have taken over the disk.
                """,
                cure: "Check the load on the array and on the storage network.", figures: figures)
        }
        return .pass(
            subject,
            """
            \(node) tried to reserve the disk \(counted(seen.refusals, "time")), was rejected each time, and saw the heartbeat of \
            \(owner.node) throughout.
            """,
            figures: figures)
    }

    private static func text(_ milliseconds: Double) -> String { "\(Int(milliseconds.rounded())) ms" }
}

/// What an owner and those who tried to take its disk saw in the same seconds.
struct DefenceEvidence: Hashable, Sendable {
    var owner: ReservationParty
    var holding: ReservationAnswer
    var challengers: [ReservationAttempt]
}

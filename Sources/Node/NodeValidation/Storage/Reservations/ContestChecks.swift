import ClusterModel
import SCSI
import Validation

/// Whether of several nodes that try to take a disk exactly one gets it.
enum ContestTests: TestFamily {
    static let tests = [
        NodeTest(
            StorageCatalogue.contest,
            .eachDisk { disk, context in try await ReservationStage.with([disk], context, seatsPerNode: 2) { try await carryOut($0) } })
    ]

    /// For what ends as soon as another node has done its part, in milliseconds.
    private static let patience = Int(ProbePatience.probe / .milliseconds(1))
    /// Rounds enough that each of some nodes is an owner.
    private static let contestRounds = 4

    private static func carryOut(_ stage: ReservationStage) async throws -> TestOutcome {
        guard let disk = stage.disks.first else { return TestOutcome() }
        var rounds: [ContestRound] = []
        let all = stage.parties + stage.seconds
        let owners = stage.seconds.isEmpty ? stage.parties : stage.seconds
        for index in 0..<contestRounds {
            let owner = owners[index % owners.count]
            // Two seats are no more than an owner and a challenger: there both try to take the disk from the other.
            let isDuel = all.count == 2
            let challengers = isDuel ? all : all.filter { $0 != owner }
            let prepared = try await stage.perform(
                ReservationScript([all.map { .init($0, .register) }] + (isDuel ? [[.init(owner, .reserve)]] : [])))
            guard prepared.allSatisfy(\.isAsExpected) else { return ScriptJudge.judge(prepared, on: stage.disks, .register) }
            async let start = isDuel ? nil : stage.reserveSoon(owner)
            let challenges = try await challengers.concurrentMap { party in
                let victim = party == owner ? all.first { $0 != owner } ?? owner : owner
                return ReservationAttempt(party, try await stage.single(.challenge(owner: victim.key, milliseconds: patience), by: party))
            }
            if let start = try await start, start.result != .done {
                let line = ReservationScript.Line(owner, .reserve)
                return ScriptJudge.judge([ReservationEntry(line: line, answers: [start], milliseconds: 0)], on: stage.disks, .reserve)
            }
            let readings = try await stage.parties.concurrentMap { ReservationAttempt($0, try await stage.single(.look, by: $0)) }
            rounds.append(ContestRound(owner: owner, challenges: challenges, readings: readings))
            // The disk is free again for the next round.
            if let winner = challenges.first(where: { $0.answer.result == .done })?.party {
                _ = try await stage.single(.release, by: winner)
            }
        }
        return judge(rounds, on: disk)
    }

    static func judge(_ rounds: [ContestRound], on disk: DiskID) -> TestOutcome {
        var problems: [(node: NodeName?, sentence: String)] = []
        var wins: [NodeName: Int] = [:]
        for (index, round) in rounds.enumerated() {
            for attempt in round.challenges where attempt.answer.result == .failed {
                problems.append(
                    (attempt.party.node, "In round \(index + 1), \(attempt.party.name) could not take part. \(attempt.answer.words)"))
            }
            let winners = round.challenges.filter { $0.answer.result == .done }
            guard let winner = winners.first, winners.count == 1 else {
                let names = NodeList.text(winners.map(\.party.name))
                problems.append(
                    (
                        nil,
                        winners.isEmpty
                            ? "In round \(index + 1), none of \(round.challenges.count) challengers won the disk from \(round.owner.name)."
                            : "In round \(index + 1), the disk reported a win to each of \(names)."
                    ))
                continue
            }
            wins[winner.party.node, default: 0] += 1
            for reading in round.readings where reading.answer.holder != winner.party.key {
                let read = reading.answer.result == .done ? reading.answer.holder?.description ?? "none" : reading.answer.words
                problems.append(
                    (
                        reading.party.node,
                        """
                        In round \(index + 1), \(winner.party.name) won with the key \(winner.party.key), but \(reading.party.name) \
                        reads a different reservation holder: \(read).
                        """
                    ))
            }
        }
        guard problems.isEmpty, !rounds.isEmpty else {
            return TestOutcome(
                problems.map { ValidationFinding.failure(.disk(disk, node: $0.node), $0.sentence) },
                headline: "disk \(disk) does not have exactly one winner when several nodes challenge its owner")
        }
        let nodes = rounds.flatMap(\.challenges).map(\.party.node).reduce(into: [NodeName]()) { if !$0.contains($1) { $0.append($1) } }
        let most = rounds.map(\.challenges.count).max() ?? 0
        return TestOutcome(
            nodes.map { node in
                ValidationFinding.pass(
                    .disk(disk, node: node),
                    """
                    In \(rounds.count) rounds with \(most) challengers, exactly one challenger won each round. \(node) won \
                    \(wins[node] ?? 0).
                    """,
                    figures: [Figure("Rounds won", Double(wins[node] ?? 0), .count)])
            })
    }
}

/// One race for a disk: all challengers fence the owner as soon as they read that it holds the disk.
struct ContestRound: Hashable, Sendable {
    var owner: ReservationParty
    var challenges: [ReservationAttempt]
    /// What each node read afterwards.
    var readings: [ReservationAttempt]
}

extension ReservationStage {
    /// All others are to be waiting for it by then; who is not finds the disk taken.
    fileprivate func reserveSoon(_ owner: ReservationParty) async throws -> ReservationAnswer {
        try await Task.sleep(for: .milliseconds(100))
        return try await single(.reserve, by: owner)
    }
}

import ClusterModel
import Executors
import Foundation
import SCSI
import SharedDisks

/// What goes on for some time, while other nodes do something else.
extension ReservationCommands {
    /// The round of a witness's owner (Docs/decisions/0019-witness-arbitration.md): write the heartbeat, then read the reservation.
    func beat(_ time: Duration, _ interval: Duration, _ place: ReservationPlace) async -> ReservationAnswer {
        var answer = ReservationAnswer()
        var counter: UInt64 = 0
        var (last, start) = (ContinuousClock.now, ContinuousClock.now)
        await poll(within: time, every: start + interval - .now) { () -> Bool in
            start = .now
            counter += 1
            do {
                try await place.disk.write(
                    byteOffset: place.offset(of: ReservationPlace.heartbeatBlock),
                    bytes: ScratchStamp.block(run, seat: seat, counter: counter),
                    durable: true)
                answer.longestPause = max(answer.longestPause ?? 0, Self.milliseconds(since: last))
                last = .now
                let holder = try await place.reservations.reservation(until: place.deadline).holder?.key
                guard holder == own else {
                    answer.result = .failed
                    answer.words = "After \(counted(counter, "round")), the reservation holder was \(holder.map { "\($0)" } ?? "not set")."
                    return true
                }
            } catch {
                // Told to stop in the middle of a round.
                guard !Task.isCancelled else { return true }
                answer.result = .failed
                answer.words = "\(error)"
                return true
            }
            answer.rounds.append(Self.milliseconds(since: start))
            return false
        }
        return answer
    }

    func watch(_ owner: ReservationKey, _ time: Duration, _ place: ReservationPlace) async throws -> ReservationAnswer {
        var seen = ReservationAnswer.Watching()
        var last = try await place.read(ReservationPlace.heartbeatBlock)
        var lastMove = ContinuousClock.now
        try await poll(within: time, every: .milliseconds(50)) { () -> Bool in
            do {
                try await place.reservations.reserve(own, until: place.deadline)
                seen.wins += 1
                try await place.reservations.release(own, until: place.deadline)
            } catch ReservationError.conflict { seen.refusals += 1 }
            // Up to the moment when it is asked for: what the answer takes, and this node's own pauses, are no silence of the owner.
            let silence = Self.milliseconds(since: lastMove)
            let beat = try await place.read(ReservationPlace.heartbeatBlock)
            if beat != last {
                seen.moves += 1
                last = beat
                lastMove = .now
            } else {
                seen.longestSilence = max(seen.longestSilence, silence)
            }
            if let holder = try await place.look().holder, holder != owner, !seen.strangers.contains(holder) {
                seen.strangers.append(holder)
            }
            return false
        }
        return ReservationAnswer(watching: seen)
    }

    /// The disk itself gives the signal, so that all start within the time of one command. Who has the disk already keeps it from the other one.
    func challenge(_ owner: ReservationKey, _ time: Duration, _ place: ReservationPlace) async throws -> ReservationAnswer {
        guard let holder = try await poll(within: time, every: .milliseconds(1), for: { try await place.look().holder }) else {
            return ReservationAnswer(.failed, "The owner did not reserve the disk in time.")
        }
        let start = ContinuousClock.now
        guard holder == owner || holder == own else { return ReservationAnswer(.conflict, "Another node was faster.") }
        var answer: ReservationAnswer
        do { answer = try await fence(owner, place) } catch let error as ReservationError {
            switch error {
            case .conflict: answer = ReservationAnswer(.conflict, "\(error)")
            case .interrupted, .preempted:
                // Another challenger's barrier came between: who holds the disk says whether it was done.
                answer = try await place.look().holder == own ? ReservationAnswer() : ReservationAnswer(.conflict, "\(error)")
            default: throw error
            }
        }
        answer.milliseconds = Self.milliseconds(since: start)
        return answer
    }

    /// Several writes at a time, each worker on a block of its own, until the disk refuses one.
    func stream(_ time: Duration, _ place: ReservationPlace) async throws -> ReservationAnswer {
        let end = ContinuousClock.now + time
        let results = await ReservationPlace.streamBlocks.mapAtOnce { block -> (count: Int, answer: ReservationAnswer) in
            var count = 0
            while ContinuousClock.now < end, !Task.isCancelled {
                do {
                    let bytes = ScratchStamp.block(run, seat: seat, counter: UInt64(count + 1))
                    try await place.disk.write(byteOffset: place.offset(of: block), bytes: bytes, durable: false)
                    count += 1
                } catch { return (count, Self.answer(for: error)) }
            }
            return (count, ReservationAnswer())
        }
        let answers = results.values.map(\.answer)
        // One worker that was not refused is what has to be told.
        var answer =
            answers.first { $0.result == .done } ?? answers.first { $0.result == .failed } ?? answers.first
            ?? ReservationAnswer(.failed)
        answer.writing = .init(acknowledged: results.values.reduce(0) { $0 + $1.count })
        return answer
    }

    func fenceAndWatch(_ victim: ReservationKey, _ time: Duration, _ place: ReservationPlace) async throws -> ReservationAnswer {
        var landing = ReservationAnswer.Landing(sawWrites: false, readings: 0, changes: [])
        let first = try await place.readStream()
        landing.sawWrites = try await poll(within: ProbePatience.probe / 2, every: .milliseconds(5)) {
            try await place.readStream() != first
        }
        // The writer is to be in full swing.
        await pause(for: .milliseconds(50))
        let start = ContinuousClock.now
        var answer = try await fence(victim, place)
        answer.milliseconds = Self.milliseconds(since: start)
        let fenced = ContinuousClock.now
        var last = try await place.readStream()
        landing.readings = 1
        try await poll(within: fenced + time - .now, every: .milliseconds(20)) { () -> Bool in
            let now = try await place.readStream()
            landing.readings += 1
            if now != last { landing.changes.append(Self.milliseconds(since: fenced)) }
            last = now
            return false
        }
        answer.landing = landing
        return answer
    }
}

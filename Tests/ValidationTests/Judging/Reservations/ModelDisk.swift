import ClusterModel
import Foundation
import SCSI
import TestSupport

@testable import NodeValidation

/// A disk with persistent reservations, or with one that is broken in one way.
struct ModelDisk {
    enum Fault: CaseIterable {
        case ignoresReservations, takesOneKey, keepsVictim, keepsCleared, reservesForAll, forgetsHolder, hidesHolder, isSlow, fails
    }
    private struct Session: Equatable {
        var party: ReservationParty
        var number: Int
    }
    var fault: Fault?
    private var model = ReservationModel<Session, ReservationKey>()
    private var sessions: [ReservationParty: Int] = [:]

    init(_ fault: Fault? = nil) { self.fault = fault }

    static let run = UUID(uuid: (1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16))
    static func parties(_ count: Int) -> [ReservationParty] {
        (1...count).map { ReservationParty(NodeName(unchecked: "n\($0)"), key: ReservationKey(run: run, node: $0, number: $0)) }
    }

    /// Carries a script out as a stage does: no further than the disk answers as it has to.
    mutating func perform(_ script: ReservationScript) -> [ReservationEntry] {
        var entries: [ReservationEntry] = []
        for phase in script.phases {
            let done = phase.map { line in
                let answer = perform(line.act, line.party)
                return ReservationEntry(line: line, answers: [answer], milliseconds: answer.milliseconds)
            }
            entries += done
            guard done.allSatisfy(\.isAsExpected) else { break }
        }
        return entries
    }

    mutating func perform(_ act: ReservationAct, _ party: ReservationParty) -> ReservationAnswer {
        let session = Session(party: party, number: sessions[party, default: 0])
        let isRegistered = model.key(of: session) != nil
        let milliseconds = fault == .isSlow ? 2_000.0 : 1
        func answer(_ isDone: Bool) -> ReservationAnswer {
            isDone
                ? ReservationAnswer(milliseconds: milliseconds)
                : ReservationAnswer(result: .conflict, words: "It was refused.", milliseconds: milliseconds)
        }
        if fault == .fails, case .reserve = act { return ReservationAnswer(.failed, "There was no answer within 4.0 seconds.") }
        switch act {
        case .look:
            return ReservationAnswer(
                milliseconds: milliseconds, keys: model.keys.sorted(), holder: fault == .hidesHolder ? nil : model.holderKey)
        case .register:
            if fault == .takesOneKey, !model.keys.isEmpty, !isRegistered { return answer(false) }
            model.register(session, party.key)
        case .unregister:
            guard isRegistered else { return answer(false) }
            model.register(session, nil)
        case .reserve:
            if fault == .reservesForAll, isRegistered { model.holder = nil }
            return answer(model.reserve(session))
        case .release: _ = model.release(session)
        case .clear:
            guard isRegistered else { return answer(false) }
            if fault == .keepsCleared { model.holder = nil } else { model = ReservationModel() }
        case .preempt(let victim), .fence(let victim):
            let before = model
            guard model.preempt(session, victim: victim) else { return answer(false) }
            if fault == .keepsVictim { for kept in before.registrations { model.register(kept.session, kept.key) } }
            if fault == .forgetsHolder, before.holderKey == victim { model.holder = nil }
            var done = answer(true)
            if case .fence = act { done.barrier = .reset }
            return done
        case .write: return answer(model.permitsWrites(from: session) || fault == .ignoresReservations)
        case .drop: sessions[party] = session.number + 1
        default: break
        }
        return answer(true)
    }
}

import ClusterModel
import SCSI

/// A seat at disks, as the tests of reservations know it.
struct ReservationParty: Hashable, Sendable {
    var node: NodeName
    /// From 0; where several must try at once a node has a second seat.
    var number: Int
    var key: ReservationKey
    /// One that may be dropped; else the host's, which all that is done on the node shares.
    var hasOwnSession: Bool
    init(_ node: NodeName, number: Int = 0, key: ReservationKey, hasOwnSession: Bool = true) {
        self.node = node
        self.number = number
        self.key = key
        self.hasOwnSession = hasOwnSession
    }
    /// `n1`, `n1's second session`.
    var name: String { number == 0 ? node.rawValue : "\(node)'s second session" }
}

/// What is done at the disks, in order, and what they have to answer.
struct ReservationScript: Hashable, Sendable {
    enum Expectation: Hashable, Sendable {
        case done
        /// A conflict, or the news of having been fenced. The clause tells why: "it is not registered".
        case refused(because: String)
        case state(keys: Set<ReservationKey>, holder: ReservationKey?)
    }
    struct Line: Hashable, Sendable {
        var party: ReservationParty
        var act: ReservationAct
        var expected: Expectation
        /// The time it took belongs into the report, under this name.
        var figure: String?
        init(_ party: ReservationParty, _ act: ReservationAct, _ expected: Expectation = .done, figure: String? = nil) {
            self.party = party
            self.act = act
            self.expected = expected
            self.figure = figure
        }
    }
    /// The lines of a phase are carried out at the same time.
    var phases: [[Line]]
    init(_ phases: [[Line]]) { self.phases = phases }
}

/// What came of a line, on each disk.
struct ReservationEntry: Hashable, Sendable {
    var line: ReservationScript.Line
    var answers: [ReservationAnswer]
    /// For all disks together.
    var milliseconds: Double
    /// Whether every disk answered as it had to. If not, what follows in the script would tell nothing new.
    var isAsExpected: Bool { answers.allSatisfy { line.deviation(of: $0) == nil } }
}

/// What one seat did besides a script, and what the disk answered.
struct ReservationAttempt: Hashable, Sendable {
    var party: ReservationParty
    var answer: ReservationAnswer
    init(_ party: ReservationParty, _ answer: ReservationAnswer) {
        self.party = party
        self.answer = answer
    }
}

extension ReservationScript.Line {
    /// What is wrong with the answer, in sentences; nil when nothing is.
    func deviation(of answer: ReservationAnswer) -> String? {
        let words = answer.words.isEmpty ? "" : " " + answer.words
        switch (expected, answer.result) {
        case (.done, .done): return nil
        case (.done, _): return "\(party.name) could not \(act.phrase).\(words)"
        case (.refused, .conflict), (.refused, .preempted): return nil
        case (.refused(let reason), .done): return "\(party.name) was able to \(act.phrase) although \(reason)."
        case (.refused, .failed): return "\(party.name) could not \(act.phrase), but not because of a reservation.\(words)"
        case (.state(let keys, let holder), .done):
            let found = Set(answer.keys)
            guard found != keys || answer.holder != holder else { return nil }
            var parts: [String] = []
            if found != keys { parts.append("the keys \(Self.list(found)) instead of \(Self.list(keys))") }
            if answer.holder != holder {
                parts.append("\(answer.holder?.description ?? "no node") as the holder instead of \(holder?.description ?? "no node")")
            }
            return "\(party.name) reads \(parts.joined(separator: ", and ")). Its own key is \(party.key)."
        case (.state, _): return "\(party.name) could not \(act.phrase).\(words)"
        }
    }

    private static func list(_ keys: Set<ReservationKey>) -> String {
        keys.isEmpty ? "none" : keys.sorted().map(\.description).joined(separator: ", ")
    }
}

extension ReservationAct {
    /// After "could" or "could not".
    var phrase: String {
        switch self {
        case .look: "read the keys and the reservation"
        case .capabilities: "read the reservation capabilities of the disk"
        case .register: "register its key"
        case .unregister: "unregister its key"
        case .reserve: "reserve the disk"
        case .release: "release the disk"
        case .clear: "clear all keys"
        case .preempt: "preempt the holder"
        case .fence: "fence the holder"
        case .write: "write to the disk"
        case .read: "read from the disk"
        case .drop: "drop its session"
        case .login: "log in again"
        case .adopt: "take over the registration of its previous session"
        case .expel: "remove the keys of another session"
        case .borrow: "read the scratch area"
        case .beat: "hold the disk"
        case .watch: "monitor the owner of the disk"
        case .challenge: "challenge the owner of the disk"
        case .stream: "write to the disk continuously"
        case .fenceAndWatch: "fence a writer"
        }
    }
}

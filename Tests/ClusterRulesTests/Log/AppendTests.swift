import ClusterModel
import Testing

@testable import ClusterRules

private typealias One = ConfigurationLogTests

@Suite("Appending entries")
struct AppendTests {
    private static let start = Duration.seconds(1)

    private static func proposal(_ number: UInt64, by member: GroupMember = One.m1) -> Proposal {
        Proposal(request: RequestID(node: member.node, incarnation: 1, number: number), payload: [UInt8(number)])
    }

    private static func fetches(_ effects: [ReplicationOutput]) -> Bool {
        One.sent(by: effects).contains { if case .fetch = $0.body { true } else { false } }
    }

    /// Appends of node 2 as the leader, with one entry each.
    private static func entries(_ indices: ClosedRange<UInt64>) -> [Append] {
        var chain = One.founding.position.chain
        return indices.map { index in
            let proposal = proposal(index, by: One.m2)
            defer {
                chain =
                    LogEntry.chained(after: chain, index: index, epoch: 2, request: proposal.request, payload: proposal.payload).chain
            }
            return Append(epoch: 2, firstIndex: index, previousChain: chain, items: [.proposal(proposal)])
        }
    }

    /// Otherwise a leader that holds the witness could commit alone until Corosync notices a partition.
    @Test("the leader commits an entry with the witness only after Corosync has delivered it")
    func notAlone() throws {
        var leader = try One.leader()
        let reads = leader.log.handle(.witnessHeld(id: 77), at: Self.start).compactMap { effect -> UInt64? in
            if case .readWitness(let token) = effect { token } else { nil }
        }
        let read = try #require(reads.first)
        var effects = leader.log.handle(.witnessRead(token: read, nil), at: Self.start)
        for message in One.sent(by: effects) { effects += leader.hear(message.body, from: One.m1) }
        effects += leader.log.handle(.propose(Self.proposal(1)), at: Self.start)
        // Everything is performed, except that Corosync holds back the entry.
        var now = Self.start
        var rounds: [Append] = []
        func run() {
            for _ in 0..<40 {
                now += .milliseconds(100)
                var next: [ReplicationOutput] = []
                for effect in effects {
                    switch effect {
                    case .persist(_, let token): next += leader.log.handle(.persisted(token: token), at: now)
                    case .writeWitness(_, let token): next += leader.log.handle(.witnessWritten(token: token), at: now)
                    case .send(let message):
                        if case .append(let append) = message.body {
                            rounds.append(append)
                        } else {
                            next += leader.hear(message.body, from: One.m1)
                        }
                    default: break
                    }
                }
                effects = next + leader.log.handle(.tick, at: now)
            }
        }
        run()
        #expect(leader.log.committed == 1, "alone with the witness")
        let append = try #require(rounds.first)
        #expect(append.firstIndex == 2)
        effects += leader.hear(.append(append), from: One.m1)
        run()
        #expect(leader.log.committed == 2)
    }

    @Test("a duplicate entry is added once")
    func duplicates() throws {
        var follower = try One.follower()
        let entries = Self.entries(2...3)
        for place in [0, 0, 1, 0, 1] { #expect(!Self.fetches(follower.hear(.append(entries[place])))) }
        #expect(follower.log.position.lastIndex == 3)
    }

    @Test("a replica that misses an entry fetches the log")
    func lost() throws {
        var follower = try One.follower()
        #expect(Self.fetches(follower.hear(.append(Self.entries(2...3)[1]))))
        #expect(follower.log.position.lastIndex == 1)
    }

    @Test("an entry of another epoch, of another chain or from a follower is not added")
    func foreign() throws {
        var follower = try One.follower()
        var append = Self.entries(2...2)[0]
        append.epoch = 3
        _ = follower.hear(.append(append))
        #expect(follower.log.position.lastIndex == 1)
        var leader = try One.leader()
        _ = leader.hear(.append(Self.entries(2...2)[0]), from: One.m2)
        #expect(leader.log.position.lastIndex == 1)
        append = Self.entries(2...2)[0]
        append.previousChain += 1
        #expect(Self.fetches(follower.hear(.append(append))))
        #expect(follower.log.position.lastIndex == 1)
    }
}

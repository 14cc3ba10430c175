import ClusterModel
import ClusterRules
import Foundation
import ISCSI
import Membership
import SCSI
import SharedDisks
import TestSupport
import Testing

/// Real tgt, several nodes as sessions of one process: who gets the witness and who keeps it.
///
/// `WitnessArbitrationTests` checks the timing with a simulated clock.
@Suite("Nodes at one witness", .serialized, .timeLimit(.minutes(5)))
struct WitnessArbiterTests {
    private let cluster = UUID()
    private func id(_ number: UInt16) throws -> NodeID { try #require(NodeID(rawValue: number)) }

    private func node(_ number: UInt16, of count: UInt16, _ san: TestSAN, epoch: UInt16 = 1) throws -> ArbiterNode {
        let ids = (1...count).compactMap(NodeID.init(rawValue:))
        let target = san.target(initiator: number % 2 == 1 ? TestSAN.initiator : TestSAN.otherInitiator)
        let disk = WitnessArbiter(
            node: try id(number), cluster: cluster, epoch: epoch,
            votes: VoteTable(nodes: Dictionary(uniqueKeysWithValues: ids.map { ($0, 1) }), witness: 1), lun: lunOne
        ) { limit in
            let session = try await ISCSISession.open(
                target, identity: ISCSISessionIdentity(stableFor: "witness \(number)"), silenceLimit: .seconds(2), within: limit)
            return WitnessSession(transport: session) { await session.close() }
        }
        return ArbiterNode(disk)
    }

    private func prepare(_ san: TestSAN) async throws {
        let session = try await ISCSISession.open(san.target())
        let disk = try await SharedDisk.attach(lunOne, of: session)
        _ = try await WitnessVolume.initialize(disk, cluster: cluster, clusterName: "lab")
        await session.close()
    }

    private let together = ring(1, 1, 2)

    /// Runs a test with two nodes that both vote in the ring ``together``.
    private func withVotingPair(serial: String, _ body: (TestSAN, ArbiterNode, ArbiterNode) async throws -> Void) async throws {
        try await TestSAN.with([.init(mebibytes: 32, serial: serial)]) { san in
            try await prepare(san)
            let (one, two) = (try node(1, of: 2, san), try node(2, of: 2, san))
            for node in [one, two] { await node.arbiter.ringChanged(together) }
            try await wait("both vote") { counts(one, together) && counts(two, together) }
            try await body(san, one, two)
        }
    }

    private func wait(_ what: String, _ condition: () async -> Bool) async throws {
        try await expectEventually(within: 60, every: 10, "\(what)", condition)
    }

    @Test("The holder renews its vote while other work occupies all shared threads")
    func busyThreadPool() async throws {
        try await TestSAN.with([.init(mebibytes: 32, serial: "W1")]) { san in
            try await prepare(san)
            let (holder, alone) = (try node(1, of: 1, san), ring(1, 1))
            await holder.arbiter.ringChanged(alone)
            try await wait("the node votes") { counts(holder, alone) }
            let renewed = ContinuousClock.now + ArbitrationTimings().lease + .seconds(1)
            let (arbiter, deadline) = (holder.arbiter, renewed + .seconds(10))
            let wasRenewed = await withTaskGroup(of: Bool.self) { group in
                for _ in 0..<256 {
                    group.addTask {
                        // This never suspends, so it keeps its thread.
                        while ContinuousClock.now < deadline {
                            if let vote = arbiter.currentVote, vote.isYes, vote.validUntil > renewed { return true }
                            usleep(1_000)
                        }
                        return false
                    }
                }
                return await group.allSatisfy { $0 }
            }
            #expect(wasRenewed)
            await holder.stop()
        }
    }

    @Test("Two nodes: one holds it, both vote; after a cut the holder keeps it; when it dies the other one takes it")
    func twoNodes() async throws {
        try await withVotingPair(serial: "W1") { san, lower, higher in
            // The lower one as a rule; on a slow machine it may have been the later one.
            let (one, two) = await lower.arbiter.isHolder ? (lower, higher) : (higher, lower)
            #expect(await one.arbiter.isHolder)
            #expect(await !two.arbiter.isHolder)
            #expect(await two.arbiter.holder == one.arbiter.node)

            // The link between the nodes is cut: both tie, the holder keeps voting, the other one never votes.
            let (left, right) = (ring(2, one.arbiter.node.rawValue), ring(2, two.arbiter.node.rawValue))
            await one.arbiter.ringChanged(left)
            await two.arbiter.ringChanged(right)
            try await wait("the holder goes on") { counts(one, left) }
            for _ in 0..<80 {
                try await Task.sleep(for: .milliseconds(100))
                #expect(!counts(two, right))
            }
            #expect(counts(one, left))
            await #expect(throws: WitnessDiskError.self) { try await two.arbiter.readConfiguration() }

            let content = WitnessContent(position: ReplicaPosition(lastIndex: 7), committed: 7, payload: [1, 2, 3])
            try await one.arbiter.writeConfiguration(content)
            await one.stop()
            try await wait("the other one takes it") { counts(two, right) }
            #expect(try await two.arbiter.readConfiguration().content == content)
            await two.stop()
        }
    }

    @Test("A node that is gone gives no sign of life, and what it registered is removed; a holder has to lose the witness first")
    func expulsion() async throws {
        try await withVotingPair(serial: "W8") { san, one, two in
            let (holder, other) = await one.arbiter.isHolder ? (one, two) : (two, one)
            let before = try await holder.arbiter.heartbeat(of: other.arbiter.node)
            try await wait("it lives") { (try? await holder.arbiter.heartbeat(of: other.arbiter.node)) != before }
            await #expect(throws: WitnessDiskError.self) { try await other.arbiter.expel(holder.arbiter.node) }

            await other.stop()
            let last = try #require(try await holder.arbiter.heartbeat(of: other.arbiter.node))
            try await Task.sleep(for: .seconds(2))
            #expect(try await holder.arbiter.heartbeat(of: other.arbiter.node) == last)
            let session = try await ISCSISession.open(san.target())
            let reservations = PersistentReservations(lunOne, of: session, disk: "the witness")
            func nodes() async throws -> Set<NodeID?> {
                Set(try await reservations.keys(until: .now + .seconds(5)).keys.map { NodeReservationKey(rawValue: $0.rawValue).node })
            }
            #expect(try await nodes() == [one.arbiter.node, two.arbiter.node], "tgt keeps what a session registered")
            #expect(try await holder.arbiter.expel(other.arbiter.node))
            #expect(try await nodes() == [holder.arbiter.node])
            #expect(await holder.arbiter.isHolder)
            await session.close()
            await holder.stop()
        }
    }

    @Test("The holder starts again and takes over what it left; a restart of the target is mended before anybody else takes the witness")
    func restarts() async throws {
        try await withVotingPair(serial: "W2") { san, one, two in
            await one.stop()
            let again = try node(1, of: 2, san, epoch: 2)
            await again.arbiter.ringChanged(together)
            try await wait("it holds the witness again") { await again.arbiter.isHolder }
            try await wait("both vote again") { counts(again, together) && counts(two, together) }
            let (left, right) = (ring(2, 1), ring(2, 2))
            await again.arbiter.ringChanged(left)
            await two.arbiter.ringChanged(right)
            try await wait("the holder goes on") { counts(again, left) }
            try await san.restartTarget()
            try await wait("the holder has restored its reservation") { await again.arbiter.isHolder }
            for _ in 0..<60 {
                #expect(!counts(two, right))
                try await Task.sleep(for: .milliseconds(100))
            }
            #expect(counts(again, left))
            try await again.arbiter.writeConfiguration(WitnessContent(position: ReplicaPosition(lastIndex: 8), committed: 8, payload: [9]))
            await again.stop()
            await two.stop()
        }
    }

    @Test("Three nodes and no holder: exactly one takes it; a majority without the holder takes it over and the holder stops voting")
    func threeNodes() async throws {
        try await TestSAN.with([.init(mebibytes: 32, serial: "W3")]) { san in
            try await prepare(san)
            let nodes = try (1...3 as ClosedRange<UInt16>).map { try node($0, of: 3, san) }
            let together = ring(1, 1, 2, 3)
            for node in nodes { await node.arbiter.ringChanged(together) }
            try await wait("all vote") { nodes.allSatisfy { counts($0, together) } }
            var holders = 0
            for node in nodes { holders += await node.arbiter.isHolder ? 1 : 0 }
            #expect(holders == 1)
            let (left, right) = (ring(2, 1), ring(2, 2, 3))
            await nodes[0].arbiter.ringChanged(left)
            for node in nodes.dropFirst() { await node.arbiter.ringChanged(right) }
            try await wait("the larger part has it") { counts(nodes[1], right) && counts(nodes[2], right) }
            #expect(!counts(nodes[0], left))
            #expect(await !nodes[0].arbiter.isHolder)
            for node in nodes { await node.stop() }
        }
    }
}

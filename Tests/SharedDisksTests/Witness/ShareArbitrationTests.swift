import ClusterModel
import ClusterRules
import Foundation
import Membership
import SharedDisks
import TestSupport
import Testing

/// The same arbitration as on a disk, over a folder: who holds it, who keeps it, who gets it when the holder is silent.
@Suite("Nodes at one share", .serialized, .timeLimit(.minutes(2)))
struct ShareArbitrationTests {
    private let cluster = UUID()
    private func id(_ number: UInt16) throws -> NodeID { try #require(NodeID(rawValue: number)) }

    private func node(_ number: UInt16, _ path: String, epoch: UInt16 = 1) throws -> ArbiterNode {
        let votes = VoteTable(nodes: [try id(1): 1, try id(2): 1], witness: 1)
        let cluster = cluster
        let witness = WitnessArbiter(node: try id(number), cluster: cluster, epoch: epoch, votes: votes, label: path) {
            try await ShareMedium.open(path, cluster: cluster)
        }
        return ArbiterNode(witness)
    }

    private func wait(_ what: String, _ condition: () async -> Bool) async throws {
        try await requireEventually(within: 20, every: 10, "\(what)", condition)
    }

    @Test("Held, kept after a cut, taken over from a silent holder with what it wrote, and by force from one that lives")
    func story() async throws {
        let path = try TemporaryPath.directory("share")
        _ = try await FileShareWitness.initialize(path.path, cluster: cluster, clusterName: "lab", number: 77)
        let (one, two) = (try node(1, path.path), try node(2, path.path))
        let together = ring(1, 1, 2)
        for node in [one, two] { await node.arbiter.ringChanged(together) }
        try await wait("both vote") { counts(one, together) && counts(two, together) }
        let (holder, other) = await one.arbiter.isHolder ? (one, two) : (two, one)
        #expect(await holder.arbiter.held?.number == 77)
        let content = WitnessContent(
            position: ReplicaPosition(promised: 3, adopted: 3, lastIndex: 9, chain: 5), committed: 9, payload: [1, 2, 3])
        try await holder.arbiter.writeConfiguration(content)
        await #expect(throws: WitnessDiskError.self) { try await other.arbiter.writeConfiguration(content) }

        // The cluster network is cut: who holds it and lives keeps it.
        let (ringOfHolder, ringOfOther) = (ring(2, holder.arbiter.node.rawValue), ring(3, other.arbiter.node.rawValue))
        await holder.arbiter.ringChanged(ringOfHolder)
        await other.arbiter.ringChanged(ringOfOther)
        try await wait("the holder votes") { counts(holder, ringOfHolder) }
        try await Task.sleep(for: .seconds(6))
        #expect(counts(holder, ringOfHolder) && !counts(other, ringOfOther))

        await other.arbiter.forceTakeover()
        try await wait("it is taken by force") { counts(other, ringOfOther) }
        #expect(await !holder.arbiter.isHolder)
        #expect(try await other.arbiter.readConfiguration().content == content)
        await #expect(throws: WitnessDiskError.self) { try await holder.arbiter.writeConfiguration(WitnessContent()) }

        // The new holder dies; the old one takes it back by the rules.
        await other.stop()
        try await wait("it is taken from the silent one") { counts(holder, ringOfHolder) }
        #expect(try await holder.arbiter.readConfiguration().content == content)
        await holder.stop()
    }
}

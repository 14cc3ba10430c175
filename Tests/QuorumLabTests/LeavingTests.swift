import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Two nodes without a witness: one of them has the only vote, and hands it over before it goes.
@Suite(.serialized, .cluster(nodes: 2, hasWitness: false), .enabled(if: geteuid() == 0, "The lab needs root."), .tags(.failureDetection))
struct LeavingTests {
    @Test("The node with the only vote is stopped, comes back, and is removed: the other one goes on each time")
    func onlyVote() async throws {
        let stage = try ClusterStage.get()
        let (leaver, other) = (ClusterStage.n1, ClusterStage.n2)
        let client = try stage.client(of: other).waiting(.seconds(30))
        try await waitForTheVote(of: leaver, seenBy: other)

        try await stage.follow(try await client.call(Endpoints.stopNode, leaver, body: ForceRequest(force: false)), at: other)
        try await stage.decided(open: [other], "stopped")
        #expect(await stage.status(other)?.votesTotal == 1)
        #expect(try await stage.client(of: leaver).membership().state == .stopped)

        try await stage.follow(try await client.call(Endpoints.startNode, leaver), at: other)
        // Of two nodes the first one has the vote.
        try await waitForTheVote(of: leaver, seenBy: other)

        try await stage.follow(try await client.call(Endpoints.evictNode, leaver, body: ForceRequest(force: false)), at: other)
        let left = try #require(await stage.status(other))
        #expect(left.isOpen && left.nodes.map(\.name) == [other] && left.votesPresent == 1)
        try await stage.decided(open: [other], "removed")
    }

    private func waitForTheVote(of node: NodeName, seenBy other: NodeName) async throws {
        try await ClusterStage.get().wait(until: "\(node) has the only vote", of: [node, other]) { seen in
            seen.count == 2
                && seen.values.allSatisfy { report in
                    report.isOpen && ClusterStage.sees(report).count == 2
                        && report.nodes.allSatisfy { $0.votes == ($0.name == node ? 1 : 0) }
                }
        }
    }
}

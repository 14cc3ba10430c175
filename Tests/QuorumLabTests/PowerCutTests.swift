import ClusterAPI
import ClusterModel
import Lab
import Testing

@testable import ClusterTesting

extension WitnessFaultTests {
    /// Nobody changes anything meanwhile: the last entry of the log is the one that gave the votes back.
    @Test("Nobody reached the witness for a while, it is back, and both nodes lose power: the one that had no vote meanwhile starts alone")
    func powerCutAfterReturn() async throws {
        let stage = try await ClusterStage.settled()
        try await PartitionWatch.during(stage) {
            try await stage.lab.cutSAN()
            let lost = try await stage.wait(ClusterStage.n1, until: "without the witness's vote") { $0.isOpen && $0.votesTotal == 1 }
            let voter = try #require(lost.nodes.first { $0.votes == 1 }).name
            try await stage.lab.restoreSAN()
            try await stage.settle()
            try await stage.powerOff(ClusterStage.nodes)
            try await stage.node(other(voter)).powerOn()
            _ = try await stage.wait(other(voter), until: "open alone") { $0.isOpen && $0.votesPresent == 2 && $0.votesTotal == 3 }
            try await stage.node(voter).powerOn()
            try await stage.settle()
        }
    }
}

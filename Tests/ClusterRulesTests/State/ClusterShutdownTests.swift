import ClusterModel
import ClusterRules
import Foundation
import SeededRandom
import Testing

@Suite("Cluster shutdown")
struct ClusterShutdownTests {
    @Test("A shutdown drains every node, whatever pauses, drains and updates came before")
    func afterMaintenance() throws {
        for seed in UInt64(1)...200 {
            var random = SeededGenerator(seed: seed)
            var state = try StateFixture.cluster(nodes: 3)
            state.level = ClusterState.concurrencyLevel
            let nodes = state.nodes.keys.sorted()
            if Bool.random(using: &random) {
                state.update = ClusterUpdate(
                    id: UUID(), nodes: nodes, packages: nil, release: nil, beganAt: WallTime(milliseconds: 1))
            }
            let paused = nodes.filter { _ in Bool.random(using: &random) }
            for node in paused {
                try apply(.pauseNode(node: node, drain: .random(using: &random), reason: "Repair."), at: StateFixture.place(), to: &state)
            }
            #expect(!ClusterShutdown.isInProgress(in: state))
            for command in ClusterShutdown.commands(in: state, savesVMs: true) {
                if case .pauseNode(_, true, _, _, _) = command { #expect(state.nodes.values.allSatisfy { $0.service != .active }) }
                try apply(command, at: StateFixture.place(), to: &state)
            }
            #expect(ClusterShutdown.isInProgress(in: state) && state.update?.isUnderWay != true, "seed \(seed)")
            #expect(state.nodes.values.allSatisfy { $0.service == .draining && $0.savesVMs == true }, "seed \(seed)")
            #expect(nodes.filter { state.nodes[$0]?.staysPaused == true } == paused, "seed \(seed)")
            #expect(ClusterShutdown.commands(in: state, savesVMs: false).isEmpty, "seed \(seed)")
        }
    }
}

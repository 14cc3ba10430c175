import ClusterModel
import ClusterRules
import Foundation
import SeededRandom
import Testing

@Suite("Rolling updates on Ceph")
final class CephUpdateGateTests {
    private var state: ClusterState
    private let node: ClusterNode
    private var gate = CephUpdateGate()
    private var seconds = 0

    init() throws {
        var state = try CephFixture.cluster()
        node = try #require(state.nodes[StateFixture.id(1)])
        state.update = ClusterUpdate(id: UUID(), nodes: [node.id], packages: nil, beganAt: WallTime(milliseconds: 100_000))
        self.state = state
    }

    private func decide(
        _ step: UpdateStep = .drain, after delay: Int, host: HostUpdate.Phase? = .due, _ change: (inout CephHealth) -> Void = { _ in }
    ) -> CephUpdateGate.Decision {
        seconds += delay
        let recovery = CephRecovery(in: state, readings: [StateFixture.dataDisk: CephFixture.reading(change)])
        return gate.decide(step, for: node, host: host, recovery: recovery, at: .seconds(seconds))
    }

    private func stops(_ decision: CephUpdateGate.Decision) -> Bool { if case .stop = decision { true } else { false } }

    @Test("A cluster without Ceph, and a host without updates, do not wait")
    func unaffected() {
        #expect(decide(.finish, after: 0) { $0.downMonitors = 1 } == .proceed)
        state.backends = nil
        #expect(decide(after: 0) == .proceed)
    }

    @Test("The update ignores noout and retired OSDs, but not unknown facts or an OSD that it has broken")
    func obstacles() {
        func obstacle(_ change: (inout CephHealth) -> Void) -> String? {
            CephRecovery(in: state, readings: [StateFixture.dataDisk: CephFixture.reading(change)]).obstacle
        }
        let (before, after) = (Date(timeIntervalSince1970: 50), Date(timeIntervalSince1970: 150))
        #expect(obstacle { $0.clusterFlags = ["noout"] } == nil)
        #expect(obstacle { $0.downOSDs = [.init(id: 4, isIn: false, since: before)] } == nil)
        #expect(obstacle { $0.downOSDs = [.init(id: 4, isIn: true, since: before)] } == "osd.4 is down.")
        #expect(obstacle { $0.downOSDs = [.init(id: 4, isIn: false, since: after)] } == "osd.4 is down.")
        #expect(obstacle { $0.statistics = nil }?.contains("manager") == true)
        #expect(CephRecovery(in: state, readings: [:]).obstacle != nil)
    }

    @Test("The update waits for hours while Ceph recovers, and stops when the backlog only fluctuates")
    func progress() {
        for count in [1, 900, 800, 700, 600, 500, 550] {
            let decision = decide(after: 1_200) { $0.statistics?.degradedObjects = count }
            #expect(decision != .proceed && !stops(decision))
        }
        #expect(stops(decide(after: 1_200) { $0.statistics?.degradedObjects = 500 }))
    }

    @Test("Statistics that lag by up to 40 seconds never release the next host early", arguments: UInt64(0)..<50)
    func staleStatistics(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        let lag = Int.random(in: 0...40, using: &random)
        let reboot = Int.random(in: 1...120, using: &random)
        let outage = reboot + Int.random(in: 1...600, using: &random)
        _ = decide(after: 0)
        #expect(decide(.order(.restart), after: 45) == .proceed)
        let release = (0..<1_000).first { time in
            let isBack = time >= reboot
            let decision = decide(isBack ? .drain : .wait(for: ""), after: 1, host: isBack ? .due : nil) {
                $0.statistics?.degradedGroups = (0..<outage).contains(time - lag) ? 8 : 0
            }
            return isBack && decision == .proceed
        }
        #expect(release == outage + lag + 45)
    }
}

import ClusterModel
import ClusterRules
import Executors
import Synchronization
import Testing

@testable import Membership

@Suite(.timeLimit(.minutes(1)))
struct ConfigurationSourceTests {
    /// Its log advances by one entry after each read.
    private final class Source: ConfigurationSource {
        let viewChanges: Broadcast?
        private let current = Mutex(ClusterMember.View())
        init(viewChanges: Broadcast?) { self.viewChanges = viewChanges }

        var view: ClusterMember.View? {
            defer {
                current.withLock { $0.state.appliedIndex += 1 }
                viewChanges?.signal()
            }
            return current.withLock { $0 }
        }
    }

    @Test("A wait returns the first configuration that satisfies its condition", arguments: [true, false])
    func firstMatch(isSignaled: Bool) async {
        let source = Source(viewChanges: isSignaled ? Broadcast() : nil)
        #expect(await source.waitForState(within: nil) { $0.appliedIndex >= 3 }?.appliedIndex == 3)
    }

    /// Shows each phase of the log for one read, and stays in the last one.
    private final class ChangingPartition: ConfigurationSource {
        let viewChanges: Broadcast? = nil
        let phases: Mutex<[LogStatus.Phase]>
        private let hasQuorum: Bool
        init(_ phases: [LogStatus.Phase], hasQuorum: Bool = true) {
            self.phases = Mutex(phases)
            self.hasQuorum = hasQuorum
        }

        var view: ClusterMember.View? {
            var view = ClusterMember.View()
            (view.standing.isRingDecided, view.standing.hasQuorum) = (true, hasQuorum)
            view.standing.log = LogStatus(phase: phases.withLock { $0.count > 1 ? $0.removeFirst() : $0[0] })
            return view
        }
    }

    @Test("A read of the current configuration waits for a membership change, but not for lost quorum")
    func settling() async throws {
        let leader = try #require(NodeID(rawValue: 1))
        let (gathering, open) = (
            LogStatus.Phase.gathering(waitingFor: [leader]), LogStatus.Phase.open(epoch: 2, leader: leader, behind: false)
        )
        let minority = LogStatus.Phase.waitingForMajority(present: 1, needed: 2, of: 3, missing: [], witnessMissing: false)
        #expect(await ChangingPartition([gathering, .open(epoch: 2, leader: leader, behind: true), open]).currentConfiguration() != nil)
        #expect(await ChangingPartition([gathering, minority, open]).currentConfiguration() == nil)
        let outvoted = ChangingPartition([gathering, gathering, open], hasQuorum: false)
        #expect(await outvoted.currentConfiguration() == nil)
        #expect(outvoted.phases.withLock(\.count) == 2)
    }

    @Test("A wait evaluates its condition once more at the deadline")
    func lastEvaluation() async {
        var results = [false, true]
        #expect(await Source(viewChanges: Broadcast()).wait(within: .zero) { results.removeFirst() })
    }
}

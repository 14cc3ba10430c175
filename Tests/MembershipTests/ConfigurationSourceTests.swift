import ClusterModel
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

    @Test("A wait evaluates its condition once more at the deadline")
    func lastEvaluation() async {
        var results = [false, true]
        #expect(await Source(viewChanges: Broadcast()).wait(within: .zero) { results.removeFirst() })
    }
}

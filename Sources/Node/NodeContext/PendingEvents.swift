import ClusterModel
import ClusterRules
import Synchronization

/// Events about local VMs that are not in the cluster's log yet.
package final class PendingEvents: Sendable {
    private let findings = Mutex<[ReconciliationFinding]>([])
    private let conditions = Mutex(ConditionFilter())

    /// Notes an observation of a condition, and returns whether it needs an event.
    func admit(_ sentence: String, about vm: VMName) -> Bool {
        let (condition, now) = (ConditionFilter.Condition(vm.rawValue, detail: sentence), SystemClock().now)
        return conditions.withLock { filter in
            defer { filter.markReported(condition, at: now) }
            return filter.isNew(condition, at: now)
        }
    }

    func add(_ finding: ReconciliationFinding) {
        // Whoever is without quorum for a week has not more to tell than the history holds.
        findings.withLock { if $0.count < ClusterState.historyLimit { $0.append(finding) } }
    }
    package var all: [ReconciliationFinding] { findings.withLock { $0 } }
    package func removeFirst(_ count: Int) { findings.withLock { $0.removeFirst(count) } }
}

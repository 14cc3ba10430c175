import ClusterModel
import ClusterRules
import Synchronization

/// What the cluster's history is still to be told of machines here.
package final class UntoldFindings: Sendable {
    private let findings = Mutex<[ReconciliationFinding]>([])

    func add(_ finding: ReconciliationFinding) {
        // Whoever is without quorum for a week has not more to tell than the history holds.
        findings.withLock { if $0.count < ClusterState.historyLimit { $0.append(finding) } }
    }
    package var all: [ReconciliationFinding] { findings.withLock { $0 } }
    package func removeFirst(_ count: Int) { findings.withLock { $0.removeFirst(count) } }
}

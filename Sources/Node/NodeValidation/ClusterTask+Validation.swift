import ClusterAPI
import ClusterModel
import Validation

extension ClusterTask {
    init(_ entry: WorkEntry<ValidationStatus>, on node: NodeName) {
        let run = entry.status
        let (done, all) = run.tests.reduce((0, 0)) { ($0.0 + $1.finishedSteps, $0.1 + $1.steps) }
        let problem = run.problem ?? (run.verdict == .failure ? run.sentence ?? "A test failed. See the validation report." : nil)
        let outcome: Outcome = run.verdict == .cancelled ? .cancelled : problem == nil ? .done : .failed
        self.init(
            id: run.id, kind: .validation, subject: run.nodes.map(\.rawValue).joined(separator: ", "), node: node,
            title: "Validating the configuration", step: run.sentence ?? run.tests.first { $0.state == .running }?.title,
            fraction: all > 0 && entry.endedAt == nil ? Double(done) / Double(all) : nil, startedAt: entry.beganAt, endedAt: entry.endedAt,
            outcome: entry.endedAt == nil ? nil : outcome, problem: problem, requestedBy: entry.requestedBy,
            canCancel: entry.endedAt == nil)
    }
}

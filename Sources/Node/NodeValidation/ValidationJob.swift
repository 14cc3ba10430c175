import ClusterAPI
import ClusterModel
import Validation

/// Runs a validation as a job, whose value is the report.
enum ValidationJob {
    /// - Returns: The first status; nil if another validation is running.
    static func start(_ runner: ValidationRunner, in jobs: JobRegistry) -> ValidationStatus? {
        let first = runner.first()
        let feed = StatusFeed(first)
        let job = Job(
            .validation, id: first.id, kind: .validation, subject: first.nodes.map(\.rawValue).joined(separator: ", "),
            title: "Validating the configuration", operation: Endpoints.startValidation.description, detail: feed)
        job.observe { progress(of: feed.status) }
        let isStarted = jobs.start(job, isExclusive: true) {
            let run = await runner.run { status in feed.update { $0 = status } }
            let last = feed.status
            if last.verdict == .cancelled { job.markCanceled() }
            job.update { ($0.step, $0.problem) = (last.sentence, problem(of: last)) }
            return run as any Sendable
        }
        guard isStarted else { return nil }
        job.onFinish { feed.close { $0.phase = .ended } }
        return first
    }

    private static func progress(of status: ValidationStatus) -> JobProgress {
        let (done, all) = status.tests.reduce((0, 0)) { ($0.0 + $1.finishedSteps, $0.1 + $1.steps) }
        return JobProgress(
            step: status.sentence ?? status.tests.first { $0.state == .running }?.title,
            fraction: all > 0 ? Double(done) / Double(all) : nil)
    }

    private static func problem(of status: ValidationStatus) -> String? {
        if let problem = status.problem { return problem }
        if status.verdict == .cancelled { return status.sentence ?? "The validation was canceled." }
        return status.verdict == .failure ? status.sentence ?? "A test failed. See the validation report." : nil
    }
}

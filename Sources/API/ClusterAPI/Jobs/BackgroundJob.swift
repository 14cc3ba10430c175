import ClusterModel
import Foundation

/// The job of work that the cluster retries until it is complete, such as the first copy of a replica.
///
/// One job covers all attempts on a node. Users cannot cancel it, because the work would start again.
public struct BackgroundJob: Sendable {
    /// Receives the progress.
    public let job: Job
    private let outcome: AsyncStream<String?>.Continuation

    /// Starts the job. The caller must end it with ``complete()`` or ``abandon(_:)``.
    ///
    /// - Parameter cancelRefusal: Tells the user how to stop the work.
    public init(subject: String, title: String, cancelRefusal: String, in jobs: JobRegistry) {
        let job = Job(.background, subject: subject, title: title, operation: nil, isCancelable: false)
        job.update { ($0.requestedBy, $0.cancelRefusal) = (Requester.nobody, cancelRefusal) }
        let (outcomes, outcome) = AsyncStream.makeStream(of: String?.self)
        (self.job, self.outcome) = (job, outcome)
        jobs.start(job) {
            for await reason in outcomes {
                guard let reason else { return NoContent() }
                job.markCanceled()
                throw APIError(.refused, reason)
            }
            throw CancellationError()
        }
    }

    /// Ends the job as done.
    public func complete() { outcome.yield(nil) }

    /// Ends the job as canceled, unless it is complete.
    public func abandon(_ reason: String) { outcome.yield(reason) }
}

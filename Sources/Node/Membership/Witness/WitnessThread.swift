import Executors

/// A thread for witness I/O.
///
/// The SCSI functions belong to no actor, so they would otherwise run on Swift's shared threads. A mass failover can occupy those for longer
/// than the lease of the witness vote.
final class WitnessThread: TaskExecutor {
    private let thread: ThreadExecutor

    init(label: String) { thread = ThreadExecutor(label: label) }

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        thread.run { job.runSynchronously(on: self.asUnownedTaskExecutor()) }
    }
}

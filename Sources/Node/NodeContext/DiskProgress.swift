import ClusterAPI
import Synchronization

/// How much of a machine's disks, or of an image, is as it should be.
package final class DiskProgress: Sendable {
    private struct State {
        var total: UInt64 = 0
        /// Of the steps that have ended, and of the one under way.
        var ended: UInt64 = 0
        var current: UInt64 = 0
        /// Of an image that is unpacked first.
        var unpacked: Double?
    }
    private let state = Mutex(State())

    /// Creates a counter that the current job reports as its progress.
    package init() { Job.current?.observe { self.progress } }

    /// The progress for a job.
    package var progress: JobProgress {
        state.withLock { state in
            guard state.total > 0 else {
                return JobProgress(step: state.unpacked.map { _ in "Unpacking the image" }, fraction: state.unpacked)
            }
            return JobProgress(completedBytes: min(state.ended + state.current, state.total), totalBytes: state.total)
        }
    }

    /// - Parameter total: Bytes of all steps together.
    package func begin(total: UInt64) { state.withLock { $0 = State(total: total) } }
    /// - Parameter fraction: Of an image, from 0 to 1.
    package func note(unpacked fraction: Double) { state.withLock { $0.unpacked = fraction } }
    package func advance(to byteCount: UInt64) { state.withLock { $0.current = byteCount } }
    package func endStep(of byteCount: UInt64) {
        state.withLock { state in
            state.ended += byteCount
            state.current = 0
        }
    }

    /// 0 to 1; nil before it is known how much there is to do.
    package var fraction: Double? { state.withLock { $0.total > 0 ? min(Double($0.ended + $0.current) / Double($0.total), 1) : nil } }

    /// A sentence for the list of machines.
    package var note: String {
        let (done, total, unpacked) = state.withLock { (min($0.ended + $0.current, $0.total), $0.total, $0.unpacked) }
        guard total > 0 else {
            return "Creating the VM" + (unpacked.map { ": \(Int($0 * 100))% of the image unpacked." } ?? ".")
        }
        return "Creating the VM: \(done * 100 / total)% of the disks prepared."
    }
}

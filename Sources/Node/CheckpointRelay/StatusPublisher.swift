import Checkpoints

/// The status of the relay. It logs each change of the state.
final class StatusPublisher: Sendable {
    private let status: Monitor<CheckpointStatus>

    init(phase: CheckpointStatus.Phase) { status = Monitor(CheckpointStatus(phase: phase)) }

    var current: CheckpointStatus { status.read { $0 } }

    func update(_ change: (inout CheckpointStatus) -> Void) {
        status.update { status in
            let old = status
            change(&status)
            let isSameState = status.phase == old.phase && status.generation == old.generation && status.failure == old.failure
            guard !isSameState || status.diskProblem != old.diskProblem || status.isPaused != old.isPaused else { return }
            let details = [status.generation.map { "generation \($0)" }, status.failure?.message, status.diskProblem]
            log(([status.phase.rawValue] + details.compactMap { $0 }).joined(separator: ", "))
        }
    }
}

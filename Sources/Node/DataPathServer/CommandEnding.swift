import SCSI

/// The end of a command that the target does not answer, so that it may be sent again: ABORT TASK, until nothing of it can land any more.
///
/// A target that knows no such command has answered it, or a reset has ended it; or it does not count a write as a command before it has all of its data,
/// as tgt does. So libiscsi lets go of the command then, which gives the target no data for it any more, and the target is asked once more: what it had
/// in full by then it knows.
final class CommandEnding {
    let command: SessionCommand
    private let end: ContinuousClock.Instant
    private var step = Step.begin
    private var refusal: String?

    private enum Step {
        case begin, asked, unknown, askedAgain, ended
    }

    init(of command: SessionCommand, until end: ContinuousClock.Instant) {
        self.command = command
        self.end = end
    }

    /// Why the session has to end: nothing else ends the command.
    func failure(at now: ContinuousClock.Instant) -> String? {
        guard !command.isOver else { return nil }
        return refusal ?? (now >= end ? "the target neither completes nor aborts a command" : nil)
    }

    /// Takes the next step. Only while everything that was sent is on the wire.
    func goOn(over connection: any TargetConnection) {
        guard !command.isOver else { return }
        switch step {
        case .begin: ask(.asked, connection)
        case .unknown:
            connection.forget(command)
            ask(.askedAgain, connection)
        case .ended:
            connection.forget(command)
            command.end(nil)
        case .asked, .askedAgain: break
        }
    }

    private func ask(_ next: Step, _ connection: any TargetConnection) {
        step = next
        _ = connection.abort(command) { [self] response in
            // Without a response the session is over.
            guard let response else { return }
            switch response {
            case .complete: step = .ended
            case .noSuchTask: step = step == .asked ? .unknown : .ended
            default: refusal = "the target failed to abort a command (response \(response.rawValue), RFC 7143 section 11.6.1)"
            }
        }
    }
}

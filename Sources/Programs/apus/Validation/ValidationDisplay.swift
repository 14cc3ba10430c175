import ClusterAPI
import ClusterModel
import NodeClient
import Validation

/// Shows the progress of a validation: a line for each finished test and each cleanup, and a status line on a terminal.
struct ValidationDisplay {
    let output: ProgressOutput
    private var shownTests: Set<ValidationTestID> = []
    private var shownCleanups = 0

    /// Shows a validation until it ends. Ctrl-C cancels it.
    ///
    /// - Returns: The final status.
    /// - Throws: ``CommandFailure`` if the command stops following it.
    static func follow(_ first: ValidationStatus, on client: NodeClient, isQuiet: Bool) async throws -> ValidationStatus {
        let output = ProgressOutput(isQuiet: isQuiet)
        let work = CancelableWork<ValidationStatus>(output: output, notice: "Canceling the validation and cleaning up the nodes.") { _ in
            var state = "The node cancels the validation and cleans up."
            do throws(APIError) { _ = try await client.waiting(.seconds(10)).call(Endpoints.cancelValidation, first.id) } catch {
                if !Task.isCancelled { output.print("Cannot cancel the validation: \(error.message)") }
                state = "The validation may still be running."
            }
            return CommandFailure(message: "Stopped waiting. \(state)", exitCode: 2)
        }
        return try await work.run {
            first
        } follow: { _ in
            var display = ValidationDisplay(output: output)
            display.show(first)
            do throws(APIError) {
                return try await client.follower.stream(else: "The node service stopped reporting the progress of the validation.") {
                    try await client.follow(Endpoints.followValidation, first.id)
                } until: {
                    display.show($0)
                    return $0.isEnded
                }
            } catch {
                let advice = "The nodes release all test resources automatically within a minute."
                throw CommandFailure(message: "\(error.message) \(advice)", exitCode: 2)
            }
        }
    }

    private mutating func show(_ status: ValidationStatus) {
        guard output != .quiet else { return }
        for test in status.tests where test.state == .ended && shownTests.insert(test.id).inserted {
            output.print(ValidationText.line(test))
        }
        for cleanup in status.cleanedUp.dropFirst(shownCleanups) { output.print("Cleaned up: \(cleanup)") }
        shownCleanups = status.cleanedUp.count
        if !status.isEnded { output.setStatus(Self.line(status)) }
    }

    private static func line(_ status: ValidationStatus) -> String {
        switch status.phase {
        case .collecting: return "Collecting inventory from \(status.nodes.map(\.rawValue).joined(separator: ", ")) ..."
        case .cleaningUp: return "Cleaning up the nodes ..."
        case .testing, .ended:
            let ended = status.tests.count { $0.state == .ended }
            let running = status.tests.filter { $0.state == .running }.map(\.title)
            return "\(ended) of \(status.tests.count) tests. \(running.isEmpty ? "" : "Running: \(running.joined(separator: ", "))")"
        }
    }
}

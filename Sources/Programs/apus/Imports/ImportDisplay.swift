import ClusterAPI
import ClusterModel
import NodeClient

/// Waits for an import and shows its progress, also across a restart of the node service.
struct ImportDisplay {
    let name: VMName
    let client: NodeClient
    /// How long the import may report an error without progress.
    var errorTimeout = Duration.seconds(600)

    /// Returns when the import has ended or is ready for the cutover.
    func wait() async throws -> ImportStatus {
        let note = { @Sendable () async throws -> String? in ImportText.progress(try await client.call(Endpoints.importStatus, name)) }
        return try await OrderProgress.showing(note, farewell: ImportText.background(name)) { try await finalStatus() }
    }

    /// Like ``wait()``, but a failed or canceled import is an error.
    func waitForSuccess() async throws -> ImportStatus {
        let status = try await wait()
        guard status.phase == .ready || status.phase == .completed else { throw CommandFailure(message: ImportText.summary(status)) }
        return status
    }

    private func finalStatus() async throws -> ImportStatus {
        var healthyAt = ContinuousClock.now
        var reported: String?
        return try await client.follower.query(every: .milliseconds(250)) { () async throws -> ImportStatus? in
            let status = try await client.call(Endpoints.importStatus, name)
            if status.phase == .ready || status.phase.isFinal { return status }
            if status.problem == nil { healthyAt = .now }
            guard healthyAt.duration(to: .now) < errorTimeout else { throw CommandFailure(message: ImportText.summary(status)) }
            if let problem = status.problem, problem != reported, status.phase != .canceling {
                ProgressOutput().print("Warning: \(ImportPlan.visible(problem))")
                reported = problem
            }
            return nil
        }
    }
}

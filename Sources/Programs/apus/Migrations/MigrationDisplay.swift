import ClusterAPI
import ClusterModel
import NodeClient

/// Shows the progress of a migration: a bar on a terminal, and a line for each phase and pass in a log.
struct MigrationDisplay {
    let output: ProgressOutput
    private var last: MigrationProgress?

    /// Starts a migration and shows it until it ends. Ctrl-C cancels it.
    ///
    /// - Returns: The status that has a record.
    /// - Throws: ``APIError`` if the migration is rejected, and ``CommandFailure`` if the command stops following it.
    static func follow(
        _ vm: VMName, on client: NodeClient, output: ProgressOutput, start: () async throws -> MigrationStatus
    ) async throws -> MigrationStatus {
        let work = CancelableWork<MigrationStatus>(output: output, notice: "Canceling the migration. The VM stays on its current node.") {
            _ in
            var state = "which is being canceled"
            do throws(APIError) { _ = try await client.waiting(.seconds(10)).cancelMigration(of: vm) } catch {
                if !Task.isCancelled { output.print("The migration was not canceled: \(error.message)") }
                state = "which might still be running"
            }
            return CommandFailure(message: "Stopped following the migration of \(vm), \(state). See: apus migration list")
        }
        return try await work.run(start: start) { first in
            guard first.record == nil else { return first }
            var display = MigrationDisplay(output: output)
            do throws(APIError) {
                return try await client.follower.stream(else: "The node service stopped reporting the progress of the migration.") {
                    try await client.followMigration(first.id)
                } until: {
                    if $0.record == nil { display.show($0) }
                    return $0.record != nil
                }
            } catch {
                // After a power failure of the source, only the task history knows the migration.
                let problem = error.code == .notFound ? try? await client.call(Endpoints.task, first.id).task.problem : nil
                throw CommandFailure(
                    message: (problem ?? error.message) + " The migration might still be running. See: apus migration list")
            }
        }
    }

    private mutating func show(_ status: MigrationStatus) {
        let progress = status.progress
        guard output == .terminal || output == .log && !progress.phase.isFinal else { return }
        defer { if output == .log || progress.note != nil { last = progress } }
        if let note = progress.note, note != last?.note { output.print(note) }
        output.setStatus(Self.line(status, width: Console.width - 1))
        if output == .log, (progress.phase, progress.pass, progress.note) != (last?.phase, last?.pass, last?.note) {
            output.print("\(Units.milliseconds(progress.elapsedMilliseconds)): \(MigrationText.line(progress, of: status.order))")
        }
    }

    static func line(_ status: MigrationStatus, width: Int) -> String {
        let head = "\(status.order.vm) \(status.source) > \(status.order.target) "
        let words = MigrationText.line(status.progress, of: status.order)
        guard let fraction = MigrationText.fraction(status.progress) else { return String((head + words).prefix(width)) }
        let cells = 20
        let full = Int((fraction * Double(cells)).rounded(.down))
        let percent = String(Int((fraction * 100).rounded(.down)))
        let bar = "[" + String(repeating: "#", count: full) + String(repeating: "-", count: cells - full) + "] "
        return String("\(head)\(bar)\(String(repeating: " ", count: 3 - percent.count))\(percent) %  \(words)".prefix(width))
    }
}

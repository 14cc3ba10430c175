import ClusterAPI
import ClusterModel
import Executors
import Foundation
import NodeClient

/// Orders a migration and follows it to its end, cancels it at Ctrl-C, and survives a restart of the node service.
struct MigrationFollower {
    typealias Begin = @Sendable () async throws(APIError) -> MigrationStatus

    let client: NodeClient
    let vm: VMName
    let begin: Begin
    var display: any ProgressDisplay
    /// How long to look for a node service that went away.
    var patience = Duration.seconds(60)

    private enum Event: Sendable {
        case started(MigrationStatus)
        case refused(APIError)
        case status(MigrationStatus)
        case interrupted
        case cancelAnswered(APIError?)
        /// The stream ended; nil after its last status.
        case ended(APIError?)
    }

    /// - Returns: The status that has a record.
    /// - Throws: ``APIError`` when the migration is refused, ``CommandFailure`` when the operator leaves or the node service stays away.
    func run() async throws -> MigrationStatus {
        let (events, continuation) = AsyncStream.makeStream(of: Event.self)
        // Before the order: from then on Ctrl-C means the migration, not this command.
        let interrupts = await InterruptSignal { continuation.yield(.interrupted) }
        defer { interrupts.stop() }
        return try await follow(events, continuation)
    }

    private func follow(_ events: AsyncStream<Event>, _ continuation: AsyncStream<Event>.Continuation) async throws -> MigrationStatus {
        var display = display
        defer { display.finish() }
        return try await withThrowingTaskGroup(of: Void.self) { group in
            defer { group.cancelAll() }
            group.addTask { await start(into: continuation) }
            var (isStarted, interruptions) = (false, 0)
            /// Once the order to cancel was answered: how the migration is left by whoever does not want to wait for its end.
            var farewell: CommandFailure?
            for await event in events {
                switch event {
                case .started(let status):
                    if status.record != nil { return status }
                    isStarted = true
                    group.addTask { await watch(status.id, into: continuation) }
                    // Only now: an order on its way is not broken off.
                    group.addTask { await Reader.leaveWhenGone() }
                    if interruptions > 0 { group.addTask { await cancel(into: continuation) } }
                case .refused(let error): throw error
                case .status(let status):
                    if status.record != nil { return status }
                    display.show(status)
                case .interrupted:
                    interruptions += 1
                    if let farewell { throw farewell }
                    // Whoever presses twice at once means the migration to end: leaving now would take the order to cancel back.
                    guard interruptions == 1 else { continue }
                    display.say("Canceling the migration. The VM stays on its current node. Press Ctrl-C again to exit without waiting.")
                    if isStarted { group.addTask { await cancel(into: continuation) } }
                case .cancelAnswered(let error):
                    if let error { display.say("The migration was not canceled: \(error.message)") }
                    let fate = error == nil ? "which is being canceled" : "which might still be running"
                    let left = CommandFailure(message: "Stopped following the migration of \(vm), \(fate). See: apus migration list")
                    if interruptions > 1 { throw left }
                    farewell = left
                case .ended(let error):
                    throw CommandFailure(
                        message: (error?.message ?? "The node service stopped reporting the progress of the migration.")
                            + " The migration might still be running. See: apus migration list")
                }
            }
            throw CommandFailure(message: "Cannot follow the progress of the migration of \(vm). See: apus migration list")
        }
    }

    private func start(into events: AsyncStream<Event>.Continuation) async {
        do throws(APIError) { events.yield(.started(try await begin())) } catch { events.yield(.refused(error)) }
    }

    private func cancel(into events: AsyncStream<Event>.Continuation) async {
        do throws(APIError) {
            _ = try await client.waiting(.seconds(10)).cancelMigration(of: vm)
            events.yield(.cancelAnswered(nil))
        } catch { events.yield(.cancelAnswered(error)) }
    }

    /// Reads the stream of statuses, again when it breaks off, until one has a record.
    private func watch(_ id: UUID, into events: AsyncStream<Event>.Continuation) async {
        var giveUp = ContinuousClock.now + patience
        while !Task.isCancelled {
            var failure: APIError?
            do {
                for try await status in try await client.followMigration(id) {
                    events.yield(.status(status))
                    if status.record != nil { return }
                    giveUp = .now + patience
                }
            } catch {
                failure = error as? APIError ?? APIError(.failed, String(describing: error))
            }
            // After a power failure of the source, only the task history knows the migration.
            if failure?.code == .notFound, let problem = try? await client.call(Endpoints.task, id).task.problem {
                failure = APIError(.failed, problem)
            }
            // The node service is restarting, or the network hiccups; the machine and its migration are not bound to either.
            let isWorthWaiting = failure.map { [.unreachable, .timeout].contains($0.code) } ?? true
            guard isWorthWaiting, ContinuousClock.now < giveUp else {
                events.yield(.ended(failure))
                return
            }
            await pause(for: .milliseconds(300))
        }
    }
}

import ClusterModel
import Foundation
import Logging
import MigrationRules
import Synchronization

/// The migrations that leave this node: so many at a time, in the order in which they were asked for. And what became of the last ones.
package final class Departures: Sendable {
    private struct State {
        var queue: MigrationQueue
        var underWay: [UUID: (runner: SourceRunner, task: Task<Void, Never>)] = [:]
    }
    private let state: Mutex<State>
    package let history: MigrationHistory
    package let pausePoint: MigrationPausePoint
    private let logger: Logger

    package init(configuration: NodeConfiguration, logger: Logger) {
        state = Mutex(State(queue: MigrationQueue(limit: configuration.outgoingMigrations)))
        history = MigrationHistory(stateFolder: configuration.directories.state)
        pausePoint = MigrationPausePoint(runtimeFolder: configuration.directories.runtime)
        self.logger = logger
    }

    package var runners: [SourceRunner] { state.withLock { $0.underWay.values.map(\.runner) } }
    package subscript(id: UUID) -> SourceRunner? { state.withLock { $0.underWay[id]?.runner } }

    /// - Parameter attend: From the order to the last forwarded frame.
    package func begin(_ runner: SourceRunner, _ attend: @escaping @Sendable () async -> Void) {
        state.withLock {
            $0.queue.add(runner.id)
            $0.underWay[runner.id] = (runner, Task(operation: attend))
        }
        admit()
    }

    /// It leaves the link to another one, which may begin: it switches over, or has ended. May be told again.
    package func noteSent(_ migration: UUID) {
        state.withLock { $0.queue.remove(migration) }
        admit()
    }

    /// How many share the link now; those that switch over are among them.
    package var sharers: Int { state.withLock { state in state.underWay.keys.count { state.queue.position(of: $0) == nil } } }

    package func end(_ runner: SourceRunner) { state.withLock { $0.underWay[runner.id] = nil } }

    private func admit() {
        let admitted = state.withLock { state in state.queue.admit().compactMap { state.underWay[$0]?.runner } }
        for runner in admitted { runner.tell(.admitted) }
    }

    package func note(_ record: MigrationRecord) {
        logger.notice(
            "migration finished",
            metadata: ["vm": "\(record.order.vm)", "outcome": "\(record.outcome)", "message": "\(record.message)"])
        do { try history.add(record) } catch { logger.error("failed to write the migration history", metadata: ["error": "\(error)"]) }
    }

    /// The service ends. QEMU and the destination may finish what is under way, and the next service sees to the rest.
    package func close() { for one in state.withLock({ $0.underWay }).values { one.task.cancel() } }
}

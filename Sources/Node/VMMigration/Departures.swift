import ClusterAPI
import ClusterModel
import Executors
import Foundation
import Logging
import MigrationRules
import NodeHost
import Synchronization
import VMProcess

/// The migrations that leave this node: so many at a time, in the order in which they were asked for. And what became of the last ones.
package final class Departures: Sendable {
    private let queue: Mutex<MigrationQueue>
    /// Concurrent link tests would distort each other.
    private let linkTests = SerialGate()
    private let jobs: JobRegistry
    package let history: MigrationHistory
    package let pausePoint: MigrationPausePoint
    private let logger: Logger

    package init(configuration: NodeSettings, jobs: JobRegistry, logger: Logger) {
        queue = Mutex(MigrationQueue(limit: configuration.outgoingMigrations))
        self.jobs = jobs
        history = MigrationHistory(stateFolder: configuration.directories.state)
        pausePoint = MigrationPausePoint(runtimeFolder: configuration.directories.runtime)
        self.logger = logger
    }

    package var runners: [SourceRunner] { jobs.running(.migration).compactMap { $0.detail as? SourceRunner } }
    package subscript(id: UUID) -> SourceRunner? { jobs[id]?.detail as? SourceRunner }

    /// Queues a migration and starts its job.
    ///
    /// - Parameters:
    ///   - cancel: Handles a cancellation by a user.
    ///   - attend: Runs the migration until the last frame is forwarded.
    package func begin(
        _ runner: SourceRunner, cancel: @escaping @Sendable () async throws(APIError) -> Void,
        _ attend: @escaping @Sendable () async -> Void
    ) {
        let job = MigrationTask.job(runner.id, runner.order, detail: runner)
        job.observe { await MigrationTask.progress(runner.status.progress) }
        job.onCancel(cancel)
        queue.withLock { queue in
            queue.add(runner.id)
            jobs.start(job) {
                await withDiscardingTaskGroup { group in
                    group.addTask { await self.observe(runner) }
                    await attend()
                    group.cancelAll()
                }
                guard let record = await runner.record else { throw CancellationError() }
                return record
            }
        }
        admit()
    }

    /// It leaves the link to another one, which may begin: it switches over, or has ended. May be told again.
    package func noteSent(_ migration: UUID) {
        queue.withLock { $0.remove(migration) }
        admit()
    }

    /// How many share the link now; those that switch over are among them.
    package var sharers: Int { queue.withLock { queue in runners.count { queue.position(of: $0.id) == nil } } }

    package func end(_ runner: SourceRunner) { jobs[runner.id]?.detail = nil }

    /// The most migrations that this node runs at the current link speed.
    package var capacity: Int { queue.withLock { $0.capacity } }

    /// Returns the speed of the migration network in bytes per second; nil if it is unknown.
    ///
    /// The link is tested once for a series of migrations, while it is idle, and only for a guest whose transfer outlasts the test.
    package func linkSpeed(to peer: any PeerOperations, usedBytes: UInt64) async -> UInt64? {
        guard usedBytes >= 1 << 30 else { return queue.withLock { $0.linkBytesPerSecond } }
        await linkTests.run {
            guard !Task.isCancelled, queue.withLock({ $0.linkBytesPerSecond == nil && !$0.isTransferring }) else { return }
            do {
                let speed = try await LinkTest.send(to: peer.openLinkTest())
                queue.withLock { $0.recordLinkSpeed(bytesPerSecond: speed) }
            } catch { logger.info("failed to measure the migration network", metadata: ["reason": "\(error)"]) }
        }
        return queue.withLock { $0.linkBytesPerSecond }
    }

    /// Reports the progress of a migration to the queue until the switchover.
    private func observe(_ runner: SourceRunner) async {
        let usedBytes = runner.local.touchedBytes
        for await _ in ticks(every: .milliseconds(100)) {
            let progress = await runner.status.progress
            guard [.queued, .preparing, .transferring].contains(progress.phase) else { return }
            // A long drain must not time out the migrations at the end of its queue.
            if progress.phase == .queued, queue.withLock({ $0.isTransferring }) { runner.tell(.working) }
            queue.withLock { $0.observe(runner.id, progress, usedBytes: usedBytes) }
            admit()
        }
    }

    private func admit() {
        let admitted = queue.withLock { $0.admit() }.compactMap { self[$0] }
        for runner in admitted { runner.tell(.admitted) }
    }

    package func note(_ record: MigrationRecord) {
        logger.notice(
            "migration finished",
            metadata: ["vm": "\(record.order.vm)", "outcome": "\(record.outcome)", "message": "\(record.message)"])
        do { try history.add(record) } catch { logger.error("failed to write the migration history", metadata: ["error": "\(error)"]) }
        jobs[record.id]?.update { $0 = MigrationTask.finished(record) }
    }

    /// The service ends. QEMU and the destination may finish what is under way, and the next service sees to the rest.
    package func close() {
        jobs.interrupt(.migration)
        jobs.interrupt(.siteMove)
    }
}
